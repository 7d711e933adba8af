# SPDX-License-Identifier: Apache-2.0
# The contract of every LockBackend is tried in tests/testing/conformance.
trivet_test(
  NAME memory_lock_backend_test QUICK
  SOURCES memory_lock_backend_test.cc
  DEPS trivet::memory absl::strings)

# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME open_lock_backend_test QUICK
            SOURCES open_lock_backend_test.cc
            DEPS trivet::backends absl::strings)
target_compile_definitions(
  open_lock_backend_test
  PRIVATE $<TARGET_PROPERTY:trivet_backends,COMPILE_DEFINITIONS>)

# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME memory
  SOURCES memory_lock_backend.cc
  PUBLIC_DEPS trivet::lock absl::any_invocable absl::time
  PRIVATE_DEPS absl::status)

# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME quorum
  SOURCES quorum_lock_backend.cc token_counter.cc token_member.cc
  PUBLIC_DEPS trivet::lock absl::statusor absl::time
  PRIVATE_DEPS absl::status absl::strings)

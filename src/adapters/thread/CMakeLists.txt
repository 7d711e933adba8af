# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME thread
  SOURCES thread_executor.cc
  PUBLIC_DEPS trivet::host
  PRIVATE_DEPS absl::cord absl::strings)

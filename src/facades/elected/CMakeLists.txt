# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME elected
  SOURCES elected.cc election.cc home.cc log_memory.cc role_events.cc
          role_log.cc siblings.cc
  HEADERS adapters/elected
  PUBLIC_DEPS trivet::txn trivet::backends trivet::file
  PRIVATE_DEPS absl::cleanup absl::cord)

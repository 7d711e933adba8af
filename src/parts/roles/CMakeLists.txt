# SPDX-License-Identifier: Apache-2.0
# Elected roles without any store, for a program that has a log of its own.
trivet_library(
  NAME roles
  SOURCES coordinator_kind.cc elected.cc election.cc home.cc log_memory.cc
          participant_kind.cc role_events.cc siblings.cc terms.cc
  PUBLIC_DEPS trivet::txn trivet::locks
  PRIVATE_DEPS absl::cleanup absl::cord)

# Elected roles with every store that is built.
trivet_library(
  NAME elected
  SOURCES roles_from_url.cc
  PUBLIC_DEPS trivet::roles trivet::backends trivet::file
  PRIVATE_DEPS absl::cord)

# SPDX-License-Identifier: Apache-2.0
# Transactions and locks on a host's loop, network and key-value store.
trivet_library(
  NAME embed
  SOURCES branches.cc
          core.cc
          edit.cc
          host.cc
          host_locks.cc
          host_problems.cc
          host_stores.cc
          journal.cc
          local_transactions.cc
          lock_lists.cc
          polled_executor.cc
          remote_registers.cc
          repair_access.cc
          router.cc
          row_locks.cc
          row_resource.cc
          row_session.cc
          stopped_host.cc
          storage.cc
          store_check.cc
          stored_log.cc
          stored_markers.cc
          stored_registers.cc
  HEADERS embed
  TOP_HEADERS embed.h
  PUBLIC_DEPS trivet::lock trivet::txn
  PRIVATE_DEPS trivet::quorum trivet::thread absl::cleanup absl::cord
               absl::flat_hash_map absl::strings)

# SPDX-License-Identifier: Apache-2.0
# Transactions and locks on a host's loop, network and key-value store.
trivet_library(
  NAME embed
  SOURCES core.cc
          host.cc
          host_node.cc
          host_problems.cc
          host_stores.cc
          journal/edit.cc
          journal/failed_reads.cc
          journal/journal.cc
          journal/simulated_thread.cc
          journal/store_check.cc
          journal/stored_log.cc
          locks/host_locks.cc
          locks/lock_lists.cc
          locks/remote_registers.cc
          locks/serve_registers.cc
          locks/stored_counter.cc
          locks/stored_registers.cc
          network/router.cc
          polled_executor.cc
          rows/branches.cc
          rows/group_rule.cc
          rows/local_transactions.cc
          rows/one_write.cc
          rows/repair_access.cc
          rows/row_locks.cc
          rows/row_resource.cc
          rows/row_session.cc
          rows/stored_markers.cc
          stopped_host.cc
          storage.cc
  HEADERS embed.h
  PUBLIC_DEPS trivet::lock trivet::txn
  PRIVATE_DEPS trivet::quorum trivet::thread absl::cleanup absl::cord
               absl::flat_hash_map absl::strings)

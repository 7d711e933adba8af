# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME sqlite
  SOURCES connection.cc
          connection_count.cc
          database_locks.cc
          file_checks.cc
          lock_descriptor.cc
          locking_vfs.cc
          machine_clock.cc
          sqlite_fence.cc
          sqlite_leases.cc
          sqlite_lock_backend.cc
          sqlite_notifications.cc
          sqlite_versioned_store.cc
          tables.cc
          wait_file.cc
          waiter_table.cc
          worker.cc
  TXN_SOURCES sqlite_database.cc sqlite_markers.cc sqlite_resource.cc
              sqlite_session.cc
  HEADERS adapters/sqlite
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::cleanup absl::cord absl::strings SQLite3::SQLite3)

# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME sqlite
  SOURCES connection.cc
          connection_count.cc
          database_locks.cc
          file_checks.cc
          lock_descriptor.cc
          locking_vfs.cc
          tables.cc
          worker.cc
          locks/machine_clock.cc
          locks/sqlite_fence.cc
          locks/sqlite_leases.cc
          locks/sqlite_lock_backend.cc
          locks/sqlite_notifications.cc
          locks/sqlite_versioned_store.cc
          locks/wait_file.cc
          locks/waiter_table.cc
  TXN_SOURCES database/sqlite_database.cc
              resource/sqlite_keys.cc
              resource/sqlite_markers.cc
              resource/sqlite_resource.cc
              resource/sqlite_session.cc
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::cleanup absl::cord absl::strings SQLite3::SQLite3)

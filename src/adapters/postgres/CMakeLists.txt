# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME postgres
  SOURCES postgres_blocking_connection.cc
          locks/postgres_client.cc
          postgres_connect.cc
          locks/postgres_connection.cc
          locks/postgres_fence.cc
          locks/postgres_lock_backend.cc
          postgres_log_store.cc
          locks/postgres_name_sweep.cc
          locks/postgres_notifications.cc
          postgres_primary.cc
          postgres_query.cc
          locks/postgres_reservations.cc
          postgres_result.cc
          locks/postgres_sql.cc
          postgres_target.cc
          locks/postgres_versioned_store.cc
          postgres_waits.cc
  TXN_SOURCES database/postgres_branch.cc
              database/postgres_branch_limits.cc
              resource/postgres_resource_statements.cc
              database/postgres_database.cc
              database/postgres_decision_table.cc
              resource/postgres_fenced_connection.cc
              database/postgres_finish.cc
              database/postgres_inventory.cc
              database/postgres_own_connection.cc
              database/postgres_receipt.cc
              database/postgres_result_watch.cc
              database/postgres_statement_status.cc
              resource/postgres_markers.cc
              resource/postgres_resource.cc
              resource/postgres_branch_plans.cc
              resource/postgres_branch_threads.cc
              resource/postgres_row_watch.cc
              resource/postgres_session.cc
  PRIVATE_LIBRARIES io remote_log
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::cleanup absl::cord absl::strings PostgreSQL::PostgreSQL ${tls_deps})
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # clang 19 reports a deprecated call inside libstdc++ 12's std::stable_sort.
  set_source_files_properties(
    locks/postgres_client.cc PROPERTIES COMPILE_OPTIONS -Wno-deprecated-declarations)
endif()

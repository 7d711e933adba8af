# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME postgres
  SOURCES postgres_blocking_connection.cc
          postgres_client.cc
          postgres_connection.cc
          postgres_fence.cc
          postgres_lock_backend.cc
          postgres_log_store.cc
          postgres_notifications.cc
          postgres_query.cc
          postgres_result.cc
          postgres_sql.cc
          postgres_target.cc
          postgres_versioned_store.cc
          postgres_waits.cc
  TXN_SOURCES postgres_branch.cc
              postgres_branches.cc
              postgres_database.cc
              postgres_decision_table.cc
              postgres_fenced_connection.cc
              postgres_inventory.cc
              postgres_own_connection.cc
              postgres_receipt.cc
              postgres_resource.cc
              postgres_session.cc
  PRIVATE_LIBRARIES io remote_log
  HEADERS adapters/postgres
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::cord absl::strings PostgreSQL::PostgreSQL ${tls_deps})
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # clang 19 reports a deprecated call inside libstdc++ 12's std::stable_sort.
  set_source_files_properties(
    postgres_client.cc PROPERTIES COMPILE_OPTIONS -Wno-deprecated-declarations)
endif()

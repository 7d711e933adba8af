# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME mysql
  SOURCES libmariadb.cc
          mysql_connection.cc
          mysql_fence.cc
          mysql_lease_batch.cc
          mysql_lease_queue.cc
          mysql_lease_sql.cc
          mysql_lock_backend.cc
          mysql_name_sweep.cc
          mysql_primary.cc
          mysql_query.cc
          mysql_server_record.cc
          mysql_tables.cc
          mysql_target.cc
          mysql_tls.cc
          mysql_versioned_store.cc
  TXN_SOURCES mysql_branch.cc mysql_branch_statements.cc mysql_database.cc
              mysql_own_connection.cc mysql_prepared.cc
              mysql_statement_status.cc
  PRIVATE_LIBRARIES io
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::cord absl::strings libmariadb::libmariadb ${tls_deps}
               ${CMAKE_DL_LIBS})
if(tls_deps)
  target_compile_definitions(trivet_mysql PRIVATE TRIVET_HAS_OPENSSL)
endif()

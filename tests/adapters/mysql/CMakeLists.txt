# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends trivet_test_servers libmariadb::libmariadb)
trivet_test(NAME mysql_conformance_test SOURCES mysql_conformance_test.cc DEPS ${deps}
            LABELS servers
            TOGETHER MariaDbLockBackend_* MariaDbVersionedStore_* MysqlLockBackend_*
                     MysqlVersionedStore_*)
trivet_test(NAME mysql_nemesis_test SOURCES mysql_nemesis_test.cc DEPS ${deps}
            LABELS servers TIMEOUT 300 LONG *)
# Alone, because it replaces functions of libmariadb.
trivet_test(NAME mysql_rival_test SOURCES mysql_rival_test.cc DEPS ${deps} LABELS servers)

if(NOT (TARGET trivet_cli_txn AND TARGET trivet_postgres AND TARGET trivet_sqlite))
  return()
endif()
trivet_test(NAME mysql_servers_test
            SOURCES mysql_administration_test.cc mysql_application_test.cc
                    mysql_and_postgres.cc mysql_crash_test.cc mysql_database_test.cc
                    mysql_dial_test.cc mysql_failover_test.cc
                    mysql_guide_test.cc mysql_lease_batch_test.cc mysql_replica_test.cc
                    mysql_managed_test.cc mysql_prepare_test.cc
                    mysql_recovery_test.cc mysql_retry_test.cc
                    mysql_store_test.cc mysql_tool_test.cc unusable_connection_test.cc
                    ../../parts/databases/servers/two_servers.cc
            DEPS ${deps} trivet_cli_txn PostgreSQL::PostgreSQL SQLite3::SQLite3
                 ${CMAKE_DL_LIBS}
            LABELS servers TIMEOUT 900
            LONG */MysqlCrashTest.* MysqlGuideTest.* */MysqlAdministrationTest.*/Mysql
                 */MysqlReplicaTest.*/Mysql MysqlMoveTest.* MysqlIdleTest.*
                 */MysqlFailoverTest.*/Mysql */MysqlServerRecordTest.*/Mysql
                 */MysqlRecoveryTest.*/Mysql */MysqlApplicationTest.*/Mysql
                 */MysqlRetryTest.*/Mysql */MysqlPrepareTest.*/Mysql
                 *.TheManualsRebuildKeepsAReplicaRunning/*
                 *.AnIdleBranchsErrorNamesTheLimitOfBegin/*
                 *.APlannedFailOverDuringACommitLosesNothing/Mysql
                 *.APromotedReplicaFinishesItsBranchOrReportsItLost/Mysql)
target_compile_definitions(mysql_servers_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(mysql_servers_test trivet_cli)

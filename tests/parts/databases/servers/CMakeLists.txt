# SPDX-License-Identifier: Apache-2.0
set(example ${PROJECT_SOURCE_DIR}/examples/09_two_databases)
set(deps trivet::postgres trivet::sqlite PostgreSQL::PostgreSQL SQLite3::SQLite3)
trivet_test_objects(two_databases_main SOURCES ${example}/main.cc DEPS ${deps})
target_compile_definitions(two_databases_main PRIVATE main=ExampleMain)
trivet_test(NAME database_servers_test
            SOURCES database_crash_test.cc database_evidence_test.cc
                    database_application_test.cc database_guide_test.cc
                    database_interference_test.cc libpqxx_test.cc
                    database_recovery_test.cc database_runbook_test.cc
                    database_operations_test.cc database_rules_test.cc
                    database_tool_test.cc two_servers.cc database_list_test.cc
                    database_retry_test.cc uncertain_vote_test.cc
                    postgres_container_test.cc postgres_managed_test.cc
            DEPS two_databases_main trivet::testkit trivet_cli_txn
                 trivet::file trivet::inprocess trivet::thread
                 trivet_test_servers ${CMAKE_DL_LIBS}
            LABELS servers TIMEOUT 300 LONG *DatabaseCrashTest.*)
target_compile_definitions(database_servers_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(database_servers_test trivet_cli)
# `dev.sh stage fetch_servers` installs it. Debian 12's is too old.
if(NOT LIBPQXX_ROOT)
  get_filename_component(LIBPQXX_ROOT ${TRIVET_SERVERS}/../libpqxx ABSOLUTE)
endif()
target_include_directories(database_servers_test SYSTEM PRIVATE ${LIBPQXX_ROOT}/include)
target_link_libraries(database_servers_test PRIVATE ${LIBPQXX_ROOT}/lib/libpqxx.so)

add_executable(two_databases ${example}/main.cc)
target_link_libraries(two_databases PRIVATE ${deps})
add_test(NAME DatabaseExample.ReadmeCommandWorks
         COMMAND sh ${example}/with_servers.sh $<TARGET_FILE:two_databases> 30)
set_tests_properties(
  DatabaseExample.ReadmeCommandWorks
  PROPERTIES LABELS servers
             ENVIRONMENT PG_BIN=${TRIVET_SERVERS}/usr/lib/postgresql/15/bin
             PASS_REGULAR_EXPRESSION "^commit\neast 70, west 130\n$")
add_dependencies(short_servers two_databases)

if(NOT TARGET trivet_database_mutants)
  return()
endif()
set(tests ${PROJECT_SOURCE_DIR}/tests)
add_executable(database_mutants database_evidence_test.cc database_operations_test.cc
                                database_rules_test.cc two_servers.cc
                                database_retry_test.cc uncertain_vote_test.cc
                                ${tests}/adapters/postgres/servers/postgres_refusal_test.cc
                                ${tests}/adapters/postgres/servers/postgres_resource_test.cc
                                ${tests}/adapters/sqlite/sqlite_refusal_test.cc
                                ${tests}/mutants/planted_main.cc)
target_include_directories(database_mutants PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(database_mutants PRIVATE trivet_database_mutants GTest::gmock
                                               trivet::file trivet::inprocess trivet::thread
                                               trivet::testkit trivet_test_servers ${CMAKE_DL_LIBS})
add_dependencies(servers database_mutants)

function(trivet_database_bug bug test)
  add_test(NAME Mutant.${bug} COMMAND database_mutants ${bug} --gtest_filter=*.${test}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(Mutant.${bug} PROPERTIES LABELS "servers;long" TIMEOUT 300)
endfunction()
trivet_database_bug(db_no_abort_row RecoveryFencesTheCommitBeforeItRollsBack)
trivet_database_bug(db_xid_decides TheRowDecidesEvenIfTheXidIsAssignedAgain)
trivet_database_bug(db_row_deleted_early TheRowStaysUntilEveryBranchHasCommitted)
trivet_database_bug(db_recovery_deletes_row ALostReplyIsSettledEvenAfterRecovery)
trivet_database_bug(db_asynchronous_commit AReportedCommitSurvivesAsynchronousSettings)
trivet_database_bug(db_xid_not_checked AManualRollbackIsReportedAsLost)
trivet_database_bug(db_mark_not_checked AHelpersCommitIsNoticed)
trivet_database_bug(db_socket_left_open AMissingStandbyDoesNotBlockForEver)
trivet_database_bug(db_cancel_ignored ACancelledWaitForTheDecisionIsUnknown)
trivet_database_bug(db_session_not_asked TheRowStaysUntilTheBranchesStandbyHasTheCommit)
trivet_database_bug(db_standbys_not_checked RetriesWithoutAStandbyDoNotUseUpTheConnections)
trivet_database_bug(db_recovery_starves RetriesDoNotStarveRecoveryOfSqlitesLock)
trivet_database_bug(db_any_table_decides AnotherSchemasServiceLeavesTheCommitAlone)
trivet_database_bug(db_old_id_in_own_table BranchesOfVersion1AreFinishedWhateverTheSchema)
trivet_database_bug(db_history_not_checked FindsABranchThatARestoredCopyLacks)
trivet_database_bug(db_end_row_ignored ANewProcessLeavesABranchWhoseDecisionIsDeleted)
trivet_database_bug(db_begin_row_ignored ACommitPointOnAnOldSnapshotAbortsNothing)
trivet_database_bug(db_old_sessions_stay AFenceEndsTheSessionsOfAPausedProcess)
trivet_database_bug(db_lost_session_stays APrepareWithoutAnAnswerCannotLandLater)
trivet_database_bug(db_gid_lacks_schema ASecondServiceWithTheSameNameIsLeftAlone)
trivet_database_bug(db_missing_branch_is_done ACancelledWaitForTheStandbyIsNoSuccess)
trivet_database_bug(db_no_vote_trusted RecoveryRollsTheBranchBackAfterACleanRestart)
trivet_database_bug(db_own_commit_repeated AFunctionThatHasCommittedIsNotRepeated)
trivet_database_bug(db_failed_statement_commits AnIgnoredErrorCommitsNothing)
trivet_database_bug(db_isolation_lowered ASerializableDatabaseLosesNoUpdate)
trivet_database_bug(db_sqlite_refusal_not_stored ARefusedKeyCannotCommitInTheFile)
trivet_database_bug(db_sqlite_refusal_beside_branch ACopyThatIsPreparedInBetweenPreventsTheRefusal)
trivet_database_bug(db_postgres_refusal_not_found ARefusedKeyCannotCommitOnTheServer/*)
trivet_database_bug(db_postgres_refusal_beside_commit ACopyThatCommitsInBetweenPreventsTheRefusal/*)

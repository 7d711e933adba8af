# SPDX-License-Identifier: Apache-2.0
foreach(adapter thread inprocess file memory sqlite backends)
  trivet_add_room(${adapter} TARGETS trivet_${adapter})
endforeach()
if(NOT TRIVET_ALL_TESTS)
  return()
endif()

foreach(adapter quorum redis zookeeper postgres prometheus databases server)
  trivet_add_room(${adapter} TARGETS trivet_${adapter})
endforeach()
trivet_add_room(node TARGETS trivet_node trivet_elected)
trivet_add_room(asio TARGETS trivet_asio trivet_backends trivet_memory trivet_sqlite
                     trivet_testkit)
trivet_add_room(elected TARGETS trivet_elected trivet_sqlite)
trivet_add_room(grpc TARGETS trivet_grpc trivet_testkit)
trivet_add_room(rocksdb TARGETS trivet_rocksdb RocksDB::for_trivet trivet_testkit)
trivet_add_room(net TARGETS trivet_redis)
trivet_add_room(etcd TARGETS trivet_etcd trivet_testkit trivet_test_servers)
foreach(adapter kubernetes mysql s3)
  trivet_add_room(${adapter} TARGETS trivet_${adapter} trivet_testkit trivet_test_servers)
endforeach()

if(NOT (TARGET trivet_store_mutants AND TARGET leader))
  return()
endif()
add_executable(
  store_mutants
  databases/servers/planted_main.cc kubernetes/kubernetes_mock_test.cc
  kubernetes/kubernetes_peers_test.cc kubernetes/kubernetes_store_test.cc
  mysql/mysql_and_postgres.cc mysql/mysql_database_test.cc mysql/mysql_store_test.cc
  mysql/mysql_administration_test.cc mysql/mysql_replica_test.cc
  s3/s3_store_test.cc)
target_include_directories(store_mutants PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(store_mutants PRIVATE TRIVET_LEADER="$<TARGET_FILE:leader>")
target_compile_options(store_mutants PRIVATE ${TRIVET_TEST_OPTIONS})
target_link_libraries(store_mutants PRIVATE trivet_store_mutants trivet::testkit GTest::gmock
                      PostgreSQL::PostgreSQL SQLite3::SQLite3 trivet_test_servers ${CMAKE_DL_LIBS})
add_dependencies(servers store_mutants)

function(trivet_store_bug bug test)
  add_test(NAME Mutant.${bug} COMMAND store_mutants ${bug} --gtest_filter=*${test}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(Mutant.${bug} PROPERTIES LABELS "servers;long" TIMEOUT 300)
endfunction()
trivet_store_bug(http_repeat_is_conflict ALostReplyIsNoConflict)
trivet_store_bug(http_refusal_is_final ARefusalAfterSuccessIsRetried)
trivet_store_bug(http_skew_ignored S3Test.AnOldLeaseIsTakenAtTheFirstTry)
trivet_store_bug(kube_no_extra_second ClientGoTest.WaitsUntilTrivetsLeaseHasEnded)
trivet_store_bug(kube_emptied_is_free AnEmptiedIdentityDoesNotFreeTheLease)
trivet_store_bug(kube_reset_is_free AResetOfTheSpecFreesNoLease)
trivet_store_bug(kube_unchanged_put ConfigMapsChangeWithEachWriteAndOthersAreLeftAlone)
trivet_store_bug(kube_holders_clock AHolderWithASlowClockKeepsItsLease)
trivet_store_bug(kube_any_404 OnlyTheApiServersOwn404MeansAbsent)
trivet_store_bug(s3_starts_at_one ADeletedObjectKeepsExcludingAndTokensRise)
trivet_store_bug(s3_copy_is_free ACopyThatIsPutBackFreesNothingAndTokensRise)
trivet_store_bug(s3_copy_keeps_version ACopyThatIsPutBackFreesNothingAndTokensRise)
trivet_store_bug(s3_no_race_in_probe RefusesSeaweedFs409)
trivet_store_bug(mysql_reply_decides TheRowDecidesAndNotTheReply/MariaDb)
trivet_store_bug(mysql_unknown_xid_is_done AnUnknownXidIsNotFinishedWhileItsConnectionLives/MariaDb)
trivet_store_bug(mysql_demotion_unnoticed APlannedFailOverDuringACommitLosesNothing/Mysql)
trivet_store_bug(mysql_insert_unchecked RecoverysAbortStopsTheCommitPoint/MariaDb)
trivet_store_bug(mysql_id_without_name ACopyBesideTheOriginalLeavesItsBranchesAlone/MariaDb)
trivet_store_bug(mysql_read_only_unchecked AnAdministratorWritesNothingOnAReadOnlyServer/MariaDb)
trivet_store_bug(mysql_copy_is_same ACopyThatTakesOverTheAddressIsAnotherServer/MariaDb)
trivet_store_bug(mysql_settles_on_old_server ACopyThatTakesOverTheAddressIsAnotherServer/MariaDb)
trivet_store_bug(mysql_any_writable_is_primary TheOldPrimaryDoesNotComeBack/MariaDb)
trivet_store_bug(mysql_replica_counts_as_promoted AWritableReplicaServesOnlyAfterItsPromotion/MariaDb)
trivet_store_bug(mysql_killed_wait_unnoticed AKilledWaitForTheReplicaIsNoPlainCommit)

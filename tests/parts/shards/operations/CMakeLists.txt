# SPDX-License-Identifier: Apache-2.0
# These programs take minutes under sanitizers, so CI runs them without.
trivet_test(NAME shards_operations_test
            SOURCES checks_test.cc cluster.cc copies_test.cc defaults_test.cc disks_test.cc
                    drain_test.cc events_test.cc mistakes_test.cc pods_test.cc sick_nodes_test.cc
                    giving_way_test.cc stalls_test.cc tables_test.cc
            DEPS trivet::shards trivet::testkit LABELS long)
trivet_test(NAME sim_shards_cut_off_test SOURCES cluster.cc cut_off_test.cc
            DEPS trivet::shards trivet::testkit LABELS sim-long)

if(NOT TARGET trivet_mutants)
  return()
endif()
add_executable(shards_operations_mutants checks_test.cc cluster.cc defaults_test.cc mistakes_test.cc
               giving_way_test.cc pods_test.cc sick_nodes_test.cc tables_test.cc
               ${PROJECT_SOURCE_DIR}/tests/mutants/planted_main.cc)
target_include_directories(shards_operations_mutants PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(shards_operations_mutants PRIVATE trivet_mutants GTest::gmock)
set_target_properties(shards_operations_mutants PROPERTIES UNITY_BUILD OFF)
add_dependencies(mutants shards_operations_mutants)

function(trivet_shards_bug rule test)
  add_test(NAME Mutant.shards_s${rule}
           COMMAND shards_operations_mutants shards_s${rule} --gtest_filter=*.${test})
  set_tests_properties(Mutant.shards_s${rule} PROPERTIES LABELS mutant TIMEOUT 300)
endfunction()
trivet_shards_bug(65 S65_AMoveFromADeadLeaderDeletesNoCopy)
trivet_shards_bug(36 AGoneNodeThatReturnsKeepsItsData)
trivet_shards_bug(38 ARouterGivesNoRouteDuringAnAlarm)
trivet_shards_bug(39 ASlowNodeLosesItsCopiesDownToMinCopies)
trivet_shards_bug(40 ABackupOfADiskDoesNotCountInARecovery)
trivet_shards_bug(41 AGoneNodeThatReturnsKeepsItsData)
trivet_shards_bug(42 AnOutdatedCopyDoesNotReplaceTheNewestInSilence)
trivet_shards_bug(43 ACopyThatWasOpenedEarlierIsNotListed)
trivet_shards_bug(44 TwoHistoriesNeedAChoice)
trivet_shards_bug(47 AnEmptyDiskOfAGoneNodeMustBeAccepted)
trivet_shards_bug(48 AnEmptyDiskDoesNotReplaceAStruckCopy)
trivet_shards_bug(49 ADeadPeerThatIsStillListedGivesNoProof)
trivet_shards_bug(50 ANodeThatReturnsKeepsTheLastCopies)
trivet_shards_bug(51 AnswersFromAMoveThatWasCalledOffDoNotCount)
trivet_shards_bug(52 TheStoreOfARehearsalDeletesNothing)
trivet_shards_bug(53 AnEmptyDiskIsNoticedWithoutItsRegisters)
trivet_shards_bug(54 AVolumeThatIsMountedLateReachesNoOtherCopy)
trivet_shards_bug(55 ALeaderThatReachesNoPeerGivesWay)
trivet_shards_bug(56 AnEmptyDiskDoesNotReplaceTheCopyOfAnAbsentNode)
trivet_shards_bug(58 S58_TheMajorityThatStoppedFirstServes)
trivet_shards_bug(59 S59_ALeaderThatEvictsItselfStopsReadsFirst)
trivet_shards_bug(60 S60_AFaultOfTheWholeNetworkCostsOneCopy)
trivet_shards_bug(61 S61_AShardThatIsOpenWithoutAFollowerServesNothing)
trivet_shards_bug(62 S62_WithTwoReplicasNoFollowerLeadsBesideItsLeader)
trivet_shards_bug(63 S63_ANodeWithoutPeersKeepsARebootingCopyListed)
trivet_shards_bug(64 S64_OneLeaderDeposesNoNode)
trivet_shards_bug(66 S66_AShardStaysIfItsHostHasNoSend)
trivet_shards_bug(67 S67_AReadPassDelaysDropButNoMove)
trivet_shards_bug(67_return S67_AShardThatReturnsWaitsForAReadPass)
trivet_shards_bug(37_anew PodsStartAnewOnAnEmptyStore)
trivet_shards_bug(41_spare AGoneNodeThatReturnsKeepsItsData)

# SPDX-License-Identifier: Apache-2.0
set(simulated failing_store_test.cc fault_test.cc handler_test.cc history_test.cc
              move_test.cc request_test.cc traffic_test.cc world.cc)
trivet_test(NAME replicas_test SOURCES ${simulated} format_test.cc loop_test.cc
            simulation_test.cc
            DEPS trivet::replicas trivet::testkit absl::strings TIMEOUT 600
            LONG *.ManyHistories *.ACrashPauses* ReplicaEventTest.* ReplicaTrafficTest.*)

# The rule of src/parts/replicas/DESIGN.md, a bug that breaks it, and the test that finds it.
set(bugs
    R1:two_batches:WaitingRequestsShareTheNextBatch
    R2:majority:ManyHistories
    R2:leader_unsynced:AnAnswerWaitsForTheSyncOfEachCopy
    R2:follower_unsynced:AnAnswerWaitsForTheSyncOfEachCopy
    R3:any_piece:ALateDuplicateOfAPieceChangesNothing
    R3:no_admit:ADeposedLeaderNeitherReadsNorWrites
    R3:number_only:AFormerLeaderGivesUpItsUnconfirmedBatch
    R4:no_pull:ALeaderTakesWhatOnlyItsFollowersHave
    R4:no_push:AValueThatWasReadOutlastsItsLeader
    R5:no_tail:ManyHistories
    R6:rows_only:ManyHistories
    R6:fixed_credit:R6_ALargeRowThatMovesAllowsALargeWrite
    R6:no_credit:AMoveEndsThoughTheReceiverIsSlowerThanTheWrites
    R6:no_pin:R6_ABusyShardMovesWithoutALog
    R7:no_receipt:ManyHistories
    R7:forgets_refusal:ManyHistories
    R8:no_lease:ADeposedLeaderNeitherReadsNorWrites
    R8:dirty_read:AnAnswerWaitsForTheSyncOfEachCopy
    R9:no_note:ABrokenLinkCostsACopy
    R10:no_slice:AnOverloadedNodeServesAndKeepsItsCopies
    R11:never_stops:R11_AMinuteOfFailedWritesStopsTheNode
    R11:failures_add_up:R11_ShorterFailuresDoNotAddUp
    R11:pause_counts:R11_APauseOfTheProcessIsNoFailureOfTheStore
    R11:hasty_mark:R11_AMinuteOfFailedReadsStopsTheNode
    R11:unchecked_letters:S54_NoAnswerComesFromTheNewVolume
    R12:no_window:R12_LargeResultsDelayOnlyThemselves
    R12:fixed_window:R12_TheWindowGrowsToFillADistantLink
    R12:single_ping:R12_LostPingsDoNotCloseTheWindow
    R12:stale_letters:R12_AnOverloadedLinkCarriesResultsThatAreStillWanted
    R12:ignores_pings:R12_ResultsThatEachTakeSecondsEvictNoNode
    R12:small_waits:R12_ASmallWriteOvertakesTheBacklogOfItsShard
    R13:no_probe:R12_LargeResultsDelayOnlyThemselves
    R13:probe_overtakes:R13_AnImportSendsEachRowOnce
    R14:silent_handler:R14_ASlowHandlerIsNamedAndEvictsNoNode
    R15:trusts_recent_backup:R15_ARecentBackupOfEveryReplicaWaitsForTheOperator)
trivet_planted_tests(replicas ReplicasMutant SOURCES ${simulated} DEPS trivet::testkit
                     BUGS ${bugs})

if(NOT TRIVET_SERVERS OR NOT TARGET trivet_grpc OR NOT TARGET trivet_cli)
  return()
endif()
set(example ${PROJECT_SOURCE_DIR}/examples/16_device_states)
add_executable(devices ${example}/main.cc)
trivet_compile_options(devices)
target_compile_options(devices PRIVATE ${TRIVET_TEST_OPTIONS})
target_link_libraries(devices PRIVATE trivet::server trivet::backends trivet::rocksdb)
add_dependencies(devices trivet_cli)
add_dependencies(servers devices)
add_dependencies(short_servers devices)
set(programs $<TARGET_FILE:devices> $<TARGET_FILE:trivet_cli>)
add_test(NAME Devices.SurviveANode COMMAND sh ${example}/run.sh ${programs})
set_tests_properties(Devices.SurviveANode PROPERTIES LABELS servers TIMEOUT 400)
add_test(NAME Devices.SurviveKillsAndAnEmptiedDisk
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kills.py ${programs})
set_tests_properties(Devices.SurviveKillsAndAnEmptiedDisk
                     PROPERTIES LABELS servers-long TIMEOUT 600
                                ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/bench/replicas)

add_test(NAME Devices.UpgradeAndRollBackUnderLoad
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade.py
                 ${TRIVET_PREVIOUS_RELEASE}/devices ${programs})
set_tests_properties(Devices.UpgradeAndRollBackUnderLoad
                     PROPERTIES LABELS servers-long TIMEOUT 600 FIXTURES_REQUIRED previous_release
                                ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/bench/replicas)

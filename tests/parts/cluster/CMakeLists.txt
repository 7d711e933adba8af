# SPDX-License-Identifier: Apache-2.0
set(directed change_test.cc copy_test.cc founding_test.cc loss_test.cc repair_locks_test.cc
             repair_refusal_test.cc repair_test.cc request_test.cc)
trivet_test(NAME cluster_test SOURCES ${directed} crash_test.cc format_test.cc guide_test.cc
            pace_test.cc repair_history_test.cc throttle_test.cc
            DEPS trivet::cluster absl::strings TIMEOUT 400
            LONG *AtEachStep ClusterRepairHistoryTest.*)

# The rule of src/parts/cluster/DESIGN.md, a bug that breaks it, and the test that finds it.
set(bugs
    N1:any_owner:WritesAfterTheCopyFollowTheirRows
    N1:any_row:WorkOutsideItsGroupIsRefusedOnOneNode
    N2:any_work:OtherWorkIsRefusedInEachStage
    N2:receipts_stay:OneCallOnTheNewNodeAddsIt
    N2:senders_clock:AReceiptKeepsItsAgeOnAStoreWithAnotherClock
    N3:old_list_waits:AnOldListChangesNothing
    N3:any_list_founds:NewNodesFoundNoSecondCluster
    N3:member_follows:EmptiedMembersServeNothingUntilAllAreReadmitted
    N4:deletes_strays:ARowThatWasWrittenDirectlyIsNamedAndKept
    N4:receives_early:ARowThatWasWrittenDirectlyIsNamedAndKept
    N4:keeps_copies:ACancelledNodeReturnsWithOldCopies
    N4:short_scan:EveryBinaryKeyMoves
    N5:no_marks:WritesAfterTheCopyFollowTheirRows
    N6:no_deletes:WritesAfterTheCopyFollowTheirRows
    N6:late_page:ALatePageReplacesNothing
    N6:page_of_old_table:APageAfterTheSwitchReplacesNothing
    N6:no_brake:WritesThatOutrunTheCopyAreSlowed
    N7:switch_with_marks:TheVoteSeesAWriteAfterTheReport
    N7:switch_with_branches:ABranchInDoubtDelaysOnlyTheSwitch
    N7:serves_in_doubt:ASwitchInDoubtStopsOnlyTheMovingGroups
    N7:switch_without_pages:AnEmptiedNewNodeGetsAllCopiesAgain
    N7:gap_in_pages:ARestoredNewNodeGetsAllCopiesAgain
    N8:forgets_a_host:TheFirstListMustHaveEachHost
    N8:host_keys_stay:TheKeysOfHostsOutlastAChange
    N9:any_caller:ALateBranchOfARemovedNodeLocksNothing
    N9:ends_without_acks:TheEndAwaitsTheLeaversLastAcknowledgement
    N10:any_member_skips:EmptiedMembersServeNothingUntilAllAreReadmitted
    E8:starts_on_backup:E8_ANodeStartsOnABackupOnlyAfterTheRepair
    F7:endless_round:AnOwnerConfirmsRequestsBeforeItsBacklogHasRun
    R1:repair_ignores_reads:R1_AFailedReadChangesNothing
    R2:repair_trusts_old_log:R2_ABackupsOwnBranchFollowsACommitElsewhere
    R3:repair_trusts_reused_id:R3_AReusedIdDoesNotCommitAnotherRequest
    R3:repair_trusts_refusal:R3_AReusedIdDoesNotCommitAnotherRequest
    R4:repair_keeps_old_rows:R4_ABackupFromBeforeAChangeGetsTheNewList
    R5:repair_deletes_last_copy:R5_TheLastCopyOfARowIsNotDeleted
    R6:repair_accepts_any_loss:R6_ABackupIsNotNamedAsDamaged
    R7:repair_keeps_versions:R7_TheOnlyLockNodeNeedsTheHighestToken
    R8:repair_overlooks_backup:R8_EachBackupMustBeNamedAsDamaged)
trivet_planted_tests(cluster ClusterMutant SOURCES ${directed} BUGS ${bugs})

if(TARGET trivet_testkit)
  add_subdirectory(sim)
endif()

# examples/15_own_server, as several processes. CI sets TRIVET_SERVERS, so a missing
# library fails there.
if(NOT TRIVET_SERVERS)
  return()
endif()
find_library(UV_LIBRARY uv REQUIRED)  # Debian: libuv1-dev
if(NOT TARGET RocksDB::for_trivet)
  message(FATAL_ERROR "trivet's tests on servers need RocksDB (Debian: librocksdb-dev)")
endif()
set(example ${PROJECT_SOURCE_DIR}/examples/15_own_server)

function(add_own_server program folder)
  add_executable(${program} ${folder}/main.cc)
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_include_directories(${program} PRIVATE ${example})
  target_link_libraries(${program} PRIVATE ${ARGN} trivet::rocksdb ${UV_LIBRARY})
  add_dependencies(servers ${program})
endfunction()

add_own_server(kv_server ${example} trivet::cluster)
add_dependencies(short_servers kv_server)
set(load python3 ${example}/load.py --accounts 100)
add_test(NAME OwnServer.BalancesSurviveKills
         COMMAND ${load} --commits 700 --kills 6 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.GoesFromOneToThreeToFiveToFourNodes
         COMMAND ${load} --resize --kills 3 --clients 8 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.ReachesADeadMachinesNodeAtItsNewAddress
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/dead_machine.py
                 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.AdmitsNoOtherUserByDefault
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/private_sockets.py
                 $<TARGET_FILE:kv_server>)
set_tests_properties(OwnServer.ReachesADeadMachinesNodeAtItsNewAddress
                     OwnServer.AdmitsNoOtherUserByDefault
                     PROPERTIES LABELS servers TIMEOUT 400
                                ENVIRONMENT PYTHONPATH=${example})
set_tests_properties(OwnServer.BalancesSurviveKills
                     OwnServer.GoesFromOneToThreeToFiveToFourNodes
                     PROPERTIES LABELS servers TIMEOUT 400)

# In this copy, a request's key changes with the owner of its first group.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example}/main.cc)
file(READ ${example}/main.cc text)
string(REPLACE "id, parts," "id + cluster_->OwnerOf(parts[0].group), parts," text "${text}")
file(CONFIGURE OUTPUT planted/main.cc CONTENT "@text@" @ONLY)
add_own_server(kv_server_planted ${CMAKE_CURRENT_BINARY_DIR}/planted trivet::cluster)
add_test(NAME OwnServer.TheAuditSeesAPlantedBug
         COMMAND ${load} --resize --clients 8 $<TARGET_FILE:kv_server_planted>)
set_tests_properties(OwnServer.TheAuditSeesAPlantedBug PROPERTIES LABELS servers-long
                     TIMEOUT 400 PASS_REGULAR_EXPRESSION "wrong (repeat|balance)")

add_test(NAME OwnServer.AdoptsTheStoresOfTheEarlierExample
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/adopt.py
                 ${TRIVET_PREVIOUS_RELEASE}/before_cluster/load.py
                 ${TRIVET_PREVIOUS_RELEASE}/kv_server_before_cluster
                 ${example}/load.py $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.UpgradesAndRollsBackUnderLoad
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade.py
                 ${TRIVET_PREVIOUS_RELEASE}/kv_server $<TARGET_FILE:kv_server>)
set_tests_properties(OwnServer.AdoptsTheStoresOfTheEarlierExample
                     OwnServer.UpgradesAndRollsBackUnderLoad PROPERTIES
                     LABELS servers-long TIMEOUT 400 FIXTURES_REQUIRED previous_release
                     ENVIRONMENT PYTHONPATH=${example})

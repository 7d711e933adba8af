# SPDX-License-Identifier: Apache-2.0
set(history history.cc list_checker.cc)
set(cases forward_test.cc history_test.cc list_checker_test.cc refusal_test.cc
          rebalancing_test.cc simulation_test.cc)
trivet_test_objects(cluster_history SOURCES ${history}
                    DEPS trivet::cluster trivet::testkit absl::strings)
trivet_test(NAME cluster_sim_test SOURCES ${cases} DEPS cluster_history TIMEOUT 600
            LONG ClusterRebalancingTest.ABusy* ClusterRebalancingTest.AHuge*
                 *.ManyHistories)

add_executable(cluster_sim main.cc)
trivet_compile_options(cluster_sim)
target_include_directories(cluster_sim PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(cluster_sim PRIVATE cluster_history)

# The rule of src/parts/cluster/DESIGN.md, a bug that breaks it, and the test that finds it.
set(bugs
    E7:call_outlasts_key:E7_AnEndlessCallTakesEffectOnce
    F1:forwards_transfers:ManyHistories
    F2:no_deadline:ManyHistories
    F2:ticket_outlasts_refusal:F2_ACopyFailsAfterTheRefusalOfARepeat
    F2:ticket_outlasts_restart:F2_ACopyFailsAfterTheOwnersRestart
    F2:ticket_outlasts_table:F2_ACopyFailsAfterARefusalOnAnotherOwner
    F2:ticket_outlasts_receipt:F2_ACopyFailsAfterItsReceiptHasExpired
    F3:returned_try_runs:ManyHistories
    F4:serials_repeat:ManyHistories
    F4:runs_each_copy:F4_TheOwnerDropsCopiesOfARunningTry
    F5:forwards_for_ever:ManyHistories
    F6:stop_leaves_tries:ManyHistories
    N11:refusal_not_stored:ManyHistories
    N1:any_owner:ManyHistories
    N2:receipts_stay:ManyHistories
    N5:no_marks:ManyHistories
    N6:any_reply_advances:AStalledCopyIsLoggedAndBlocksNoWrite
    N6:blames_no_group:AGroupThatOutrunsTheCopyDelaysOnlyItself
    N6:fixed_credit:AHugeIdleRowDelaysNoOtherGroup)
trivet_planted_tests(cluster ClusterSimMutant PROGRAM cluster_sim_mutant_test
                     SOURCES ${history} ${cases} DEPS trivet::testkit BUGS ${bugs})

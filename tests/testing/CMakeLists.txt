# SPDX-License-Identifier: Apache-2.0
set(subjects child_process fault_classes fault_options simulation sim_host
             sim_log checkers sim_main sim_death sim_replay sim_scripts
             sim_shrink faulty_ports)
if(TARGET trivet_lock)
  list(APPEND subjects lock_checkers faulty_lock_backend)
endif()
if(TARGET trivet_ring)
  list(APPEND subjects ring_checkers)
endif()
if(TARGET trivet_txn)
  list(APPEND subjects txn_checkers faulty_resource)
endif()
list(TRANSFORM subjects APPEND _test.cc)
trivet_test(NAME testing_test TOOL SOURCES ${subjects} DEPS trivet::testkit
            LONG SimDeath.AHistoryThatNeverEnds* SimDeath.TheLimitIs*
                 SimMain.TheNumberOfJobs*)
add_subdirectory(conformance)

# SPDX-License-Identifier: Apache-2.0
# These tests count the heap themselves, and sanitizers would make them take minutes.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
set(core aging.cc heap.cc lock_age_test.cc txn_age_test.cc)
trivet_test(NAME age_test SOURCES ${core} node_age_test.cc
            DEPS trivet::cluster trivet::replicas trivet::memory trivet::testkit
            LABELS long TIMEOUT 600)

if(TARGET trivet_mutants)
  add_library(trivet_age_mutants ALIAS trivet_mutants)
endif()
trivet_planted_tests(age AgeMutant SOURCES ${core}
                     BUGS Stuck:keeps_payloads:OneStuckCommitCostsLaterOnesNoPayload
                          Stuck:counts_only_records:OneStuckCommitCostsLaterOnesNoPayload
                          Audit:never_advances:MarkersExpireThoughAuditsAreSlow
                          Names:keeps_lock_names:NamesAndClientsKeepChanging
                          Peers:asks_for_ever:CoordinatorsKeepChanging)

# SPDX-License-Identifier: Apache-2.0
set(sources failed_reads_test.cc failing_store_test.cc
            format_test.cc host_locks_test.cc host_problems_test.cc
            host_repair_test.cc host_test.cc one_write_test.cc row_locks_test.cc
            host_tokens_test.cc refusal_test.cc storage_test.cc)
set(deps trivet::embed absl::strings)
if(TARGET trivet_testkit)
  list(APPEND sources history_test.cc one_user_test.cc simulated_test.cc suites_test.cc)
  list(APPEND deps trivet::testkit)
endif()
trivet_test(NAME embed_test SOURCES ${sources} DEPS ${deps} LONG *.ManyHistories)

# The rule of src/parts/embed/DESIGN.md, a bug that breaks it, and the test that finds it.
# The planted copy of this component is a part of that of the cluster.
set(bugs
    E9:host_refusal_not_stored:SomeHistories
    E9:one_write_ignores_refusal:SomeHistories)
if(TARGET trivet_testkit)
  trivet_planted_tests(cluster HostMutant PROGRAM host_mutant_test
                       SOURCES history_test.cc DEPS trivet::testkit BUGS ${bugs})
endif()

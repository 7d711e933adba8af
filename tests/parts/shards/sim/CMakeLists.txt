# SPDX-License-Identifier: Apache-2.0
function(trivet_shards_sim name)
  add_executable(${name} audit.cc disk_changer.cc main.cc service.cc
                         store_changer.cc)
  trivet_compile_options(${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

trivet_shards_sim(shards_sim trivet::shards trivet::testkit)
foreach(scenario one two three memory_one memory_two drift_one drift_two sql
                 drift_sql cut_link ahead_one ahead_two)
  add_test(NAME Sim.shards_${scenario} COMMAND shards_sim ${scenario} --seeds 1-25)
  set_tests_properties(Sim.shards_${scenario} PROPERTIES LABELS sim-long)
endforeach()
foreach(scenario disks_one disks_two disks_three bad_shard crash_loop zones_two
                 zones_three tables_one tables_two tables_three majority_two
                 majority_three sick_two sick_three disks_majority stateless)
  add_test(NAME Sim.shards_${scenario} COMMAND shards_sim ${scenario} --seeds 1-8)
  set_tests_properties(Sim.shards_${scenario} PROPERTIES LABELS sim-long)
endforeach()

if(TARGET trivet_mutants)
  trivet_shards_sim(shards_sim_mutants trivet_mutants)
  add_dependencies(mutants shards_sim_mutants)
  foreach(rule 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 24 25 26 27
               28 29 30 31 32 33 34 35 37 45 46 57 57_offer)
    set(bug shards_s${rule})
    add_test(NAME Mutant.${bug} COMMAND shards_sim_mutants --bug ${bug})
    set_tests_properties(Mutant.${bug} PROPERTIES LABELS mutant TIMEOUT 1200)
  endforeach()
endif()

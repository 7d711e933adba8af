# SPDX-License-Identifier: Apache-2.0
# Histories of real drivers in simulated worlds, without a test framework.
set(worlds "")
set(definitions "")
set(modules "")
if(TARGET trivet_txn)
  list(APPEND worlds audit_world.cc file_disk.cc marked_resource.cc order_world.cc
       call_world.cc database_world.cc deploy_world.cc request_world.cc
       sim_accounts.cc sim_database.cc sim_requests.cc txn_plan.cc
       txn_process.cc txn_reasons.cc txn_world.cc
       ${PROJECT_SOURCE_DIR}/tests/adapters/file/memory_disk.cc)
  list(APPEND definitions TRIVET_SIM_TXN)
  list(APPEND modules txn file databases)
endif()
if(TARGET trivet_memory)
  list(APPEND worlds lock_process.cc lock_world.cc modes_world.cc once_world.cc
       leader_world.cc queue_world.cc shared_world.cc token_world.cc)
  list(APPEND definitions TRIVET_SIM_LOCK)
  list(APPEND modules lock memory quorum)
endif()
if(TARGET trivet_ring)
  list(APPEND worlds ring_world.cc ${PROJECT_SOURCE_DIR}/tests/ring/model.cc
       ${PROJECT_SOURCE_DIR}/tests/ring/foreign_model.cc)
  list(APPEND definitions TRIVET_SIM_RING)
  list(APPEND modules ring)
endif()
if(NOT modules)
  return()
endif()

# These use the same file-local names as the files of txn.
set_source_files_properties(lock_world.cc ring_world.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# trivet_sim_worlds(NAME LIBRARY...): the worlds over these libraries.
function(trivet_sim_worlds name)
  trivet_test_objects(${name} SOURCES ${worlds} DEPS ${ARGN})
  target_compile_definitions(${name} PUBLIC ${definitions})
  if(TARGET trivet_ring)  # Its model is a second implementation.
    target_include_directories(${name} SYSTEM
                               PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
  endif()
endfunction()

# trivet_sim_program(NAME WORLDS [SOURCE...])
function(trivet_sim_program name worlds)
  add_executable(${name} main.cc ${ARGN})
  trivet_compile_options(${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${worlds})
endfunction()

list(TRANSFORM modules PREPEND trivet:: OUTPUT_VARIABLE components)
trivet_sim_worlds(sim_worlds trivet::testkit ${components})
trivet_sim_program(trivet_sim sim_worlds)
set(programs trivet_sim)
if(TARGET trivet_mutants)
  trivet_sim_worlds(sim_mutant_worlds trivet_mutants)
  trivet_sim_program(trivet_sim_mutants sim_mutant_worlds bugs.cc)
  list(APPEND programs trivet_sim_mutants)
endif()
list(TRANSFORM programs REPLACE "(.+)" "$<TARGET_FILE:\\1>")

# For `dev.sh test`: about two seconds of each scenario.
function(trivet_sim_sample scenario module histories)
  if(module IN_LIST modules)
    add_test(NAME Sim.${scenario}_sample
             COMMAND trivet_sim ${scenario} --seeds 1-${histories})
    set_tests_properties(Sim.${scenario}_sample PROPERTIES LABELS sim)
    trivet_quick_test(Sim.${scenario}_sample trivet_sim)
  endif()
endfunction()
trivet_sim_sample(txn txn 400)
trivet_sim_sample(txn_on_files txn 400)
trivet_sim_sample(keyed_txn txn 200)
trivet_sim_sample(audited_txn txn 160)
trivet_sim_sample(ordered_txn txn 160)
trivet_sim_sample(repeated_txn txn 40)
trivet_sim_sample(called_txn txn 40)
trivet_sim_sample(database_txn txn 100)
trivet_sim_sample(lock lock 400)
trivet_sim_sample(shared_lock lock 20)
trivet_sim_sample(readers_lock lock 10)
trivet_sim_sample(queued_lock lock 20)
trivet_sim_sample(once_lock lock 200)
trivet_sim_sample(leader_lock lock 20)
trivet_sim_sample(fenced_lock lock 20)
trivet_sim_sample(ring ring 100)

if(NOT TRIVET_ALL_TESTS)
  return()
endif()

# 1,000 histories of each scenario, in shards that run side by side.
set(shards 4)
set(histories_per_shard 250)
foreach(scenario IN ITEMS txn lock ring)
  if(NOT scenario IN_LIST modules)
    continue()
  endif()
  foreach(shard RANGE 1 ${shards})
    math(EXPR first "(${shard} - 1) * ${histories_per_shard} + 1")
    math(EXPR last "${shard} * ${histories_per_shard}")
    add_test(NAME Sim.${scenario}_shard_${shard}
             COMMAND trivet_sim ${scenario} --seeds ${first}-${last})
    set_tests_properties(Sim.${scenario}_shard_${shard}
                         PROPERTIES LABELS sim-long TIMEOUT 600)
  endforeach()

  # The same histories from each program, from every run, however many
  # processes they are shared among.
  add_test(
    NAME Sim.${scenario}_is_repeatable
    COMMAND ${CMAKE_COMMAND} "-DPROGRAMS=${programs}" -DSCENARIO=${scenario}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/repeat.cmake)
  set_tests_properties(Sim.${scenario}_is_repeatable PROPERTIES LABELS sim-long)
endforeach()

# One test for each scenario in seeds.txt. A scenario's name contains its module's.
file(STRINGS seeds.txt once_failed REGEX "^history ")
list(TRANSFORM once_failed REPLACE "^history ([a-z_]+) .*" "\\1")
list(REMOVE_DUPLICATES once_failed)
foreach(scenario IN LISTS once_failed)
  if(NOT scenario MATCHES "txn|lock|ring")
    message(FATAL_ERROR "seeds.txt: the name ${scenario} contains no module's name")
  elseif(CMAKE_MATCH_0 IN_LIST modules)
    add_test(NAME Sim.${scenario}_seeds_that_once_failed
             COMMAND trivet_sim ${scenario} --replay
                     ${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt)
    set_tests_properties(Sim.${scenario}_seeds_that_once_failed PROPERTIES LABELS sim)
  endif()
endforeach()

if(lock IN_LIST modules)
  add_test(NAME Sim.shared_lock COMMAND trivet_sim shared_lock --seeds 1-150)
  add_test(NAME Sim.once_lock COMMAND trivet_sim once_lock --seeds 1-1000)
  add_test(NAME Sim.queued_lock COMMAND trivet_sim queued_lock --seeds 1-300)
  add_test(NAME Sim.fenced_lock COMMAND trivet_sim fenced_lock --seeds 1-200)
  add_test(NAME Sim.leader_lock COMMAND trivet_sim leader_lock --seeds 1-300)
  set_tests_properties(Sim.shared_lock Sim.once_lock Sim.queued_lock Sim.fenced_lock
                       Sim.leader_lock
                       PROPERTIES LABELS sim-long TIMEOUT 600)
endif()
if(txn IN_LIST modules)
  foreach(shard RANGE 1 ${shards})
    math(EXPR first "(${shard} - 1) * ${histories_per_shard} + 1")
    math(EXPR last "${shard} * ${histories_per_shard}")
    add_test(NAME Sim.txn_on_files_shard_${shard}
             COMMAND trivet_sim txn_on_files --seeds ${first}-${last})
    set_tests_properties(Sim.txn_on_files_shard_${shard}
                         PROPERTIES LABELS sim-long TIMEOUT 600)
  endforeach()
  add_test(NAME Sim.long_txn COMMAND trivet_sim long_txn --seeds 1-25)
  add_test(NAME Sim.torn_txn COMMAND trivet_sim torn_txn --seeds 1-250)
  add_test(NAME Sim.audited_txn COMMAND trivet_sim audited_txn --seeds 1-5000)
  add_test(NAME Sim.audited_txn_restores_an_untold_commit
           COMMAND trivet_sim audited_txn --seeds 186163016)
  set_tests_properties(Sim.audited_txn_restores_an_untold_commit PROPERTIES LABELS sim)
  set_tests_properties(Sim.long_txn Sim.torn_txn Sim.audited_txn
                       PROPERTIES LABELS sim-long TIMEOUT 600 COST 600)
endif()

# No fault is dead.
trivet_test(
  NAME sim_fault_classes_test
  SOURCES fault_classes_test.cc
  DEPS sim_worlds
  LABELS sim-long)
trivet_test(
  NAME sim_file_disk_test
  SOURCES file_disk_test.cc file_disk.cc
  DEPS test_memory_disk trivet::testkit trivet::file
  LABELS long)

# A history's scripts lead to what it did, and a planted bug's to what it did.
if(txn IN_LIST modules)
  trivet_test(
    NAME sim_script_test
    SOURCES script_test.cc
    DEPS sim_worlds txn_test_scripts
    LABELS sim-long)
  trivet_test(
    NAME sim_script_mutant_test
    SOURCES script_mutant_test.cc bugs.cc ../txn/script_parser.cc
            ../txn/script_runner.cc
    DEPS sim_mutant_worlds
    LABELS mutant)
endif()
if(NOT TARGET trivet_mutants)
  return()
endif()

add_dependencies(mutants trivet_sim trivet_sim_mutants)
if(txn IN_LIST modules)
  add_dependencies(mutants txn_script_test)
  add_test(
    NAME Sim.a_failing_seed_becomes_a_script
    COMMAND ${CMAKE_COMMAND} -DMUTANTS=$<TARGET_FILE:trivet_sim_mutants>
            -DSOUND=$<TARGET_FILE:trivet_sim>
            -DRUNNER=$<TARGET_FILE:txn_script_test>
            -DFOLDER=${CMAKE_CURRENT_BINARY_DIR}/scripts
            -P ${CMAKE_CURRENT_SOURCE_DIR}/script.cmake)
  set_tests_properties(
    Sim.a_failing_seed_becomes_a_script
    PROPERTIES LABELS mutant TIMEOUT 300 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
endif()

# Every planted bug is found; which there are, bugs.cc says.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS bugs.cc)
file(STRINGS bugs.cc bugs REGEX "^ *{\"")
foreach(bug IN LISTS bugs)
  if(NOT bug MATCHES "{\"([a-z_0-9]+)\", \"([a-z]+_)?(txn|lock|ring)[a-z_]*\"")
    message(FATAL_ERROR "bugs.cc: no bug and module in this line:${bug}")
  endif()
  if(NOT CMAKE_MATCH_3 IN_LIST modules)
    continue()
  endif()
  set(test Mutant.${CMAKE_MATCH_1})
  add_test(NAME ${test} COMMAND trivet_sim_mutants --bug ${CMAKE_MATCH_1})
  set_tests_properties(${test} PROPERTIES LABELS mutant TIMEOUT 1200)
endforeach()

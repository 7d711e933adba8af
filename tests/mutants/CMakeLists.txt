# SPDX-License-Identifier: Apache-2.0
find_package(Git QUIET)
if(NOT Git_FOUND)
  message(STATUS "trivet: no tests with planted bugs: their patches need git")
  return()
endif()
set(plant -P ${CMAKE_CURRENT_SOURCE_DIR}/plant.cmake)
add_test(NAME mutants.EveryPatchApplies
         COMMAND ${CMAKE_COMMAND} -DCOPY=${CMAKE_CURRENT_BINARY_DIR}/trial ${plant})
set_tests_properties(mutants.EveryPatchApplies PROPERTIES LABELS "tidy;quick")
if(NOT TRIVET_BUILD_MUTANTS AND NOT TRIVET_SERVERS)
  return()
endif()

include(patches.cmake)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS patches ${patches})
set(copy ${CMAKE_CURRENT_BINARY_DIR}/planted)
list(TRANSFORM patched_files PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
list(TRANSFORM patched_files PREPEND ${copy}/ OUTPUT_VARIABLE copies)
# The copy of a header that is no longer patched would hide the real one.
file(GLOB_RECURSE stale ${copy}/*)
list(REMOVE_ITEM stale ${copies})
if(stale)
  file(REMOVE ${stale})
endif()
add_custom_command(OUTPUT ${copies}
                   COMMAND ${CMAKE_COMMAND} -DCOPY=${copy} ${plant}
                   DEPENDS ${originals} ${patches} plant.cmake
                   COMMENT "Planting bugs in a copy of the sources")
add_custom_target(planted_sources DEPENDS ${copies})

# trivet_planted_library(NAME COMPONENT...): the components' sources, compiled
# with the planted bugs. Tests that must find some link it in their place.
function(trivet_planted_library name)
  add_library(${name} STATIC EXCLUDE_FROM_ALL)
  set_target_properties(${name} PROPERTIES UNITY_BUILD_MODE GROUP
                                           EXPORT_COMPILE_COMMANDS OFF)
  trivet_compile_options(${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}
                                     PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_compile_definitions(${name} PUBLIC TRIVET_MUTANTS
                             PRIVATE $<$<TARGET_EXISTS:trivet_txn>:TRIVET_HAS_TXN>)
  target_compile_options(${name} PUBLIC -iquote${copy}
                         -include${CMAKE_CURRENT_SOURCE_DIR}/mutant.h)
  add_dependencies(${name} planted_sources)
  if(TARGET trivet_ring)
    target_include_directories(${name} SYSTEM PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
  endif()
  list(JOIN ARGN "|" planted)
  foreach(component IN LISTS ARGN)
    if(NOT TARGET trivet_${component})
      continue()
    endif()
    get_target_property(sources trivet_${component} SOURCES)
    get_target_property(folder trivet_${component} SOURCE_DIR)
    list(FILTER sources EXCLUDE REGEX "TARGET_OBJECTS:trivet_(${planted})>")
    foreach(source IN LISTS sources)
      if(NOT source MATCHES "TARGET_OBJECTS")
        cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder} NORMALIZE)
      endif()
      if(source IN_LIST originals)
        cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
        set(source ${copy}/${source})
      endif()
      target_sources(${name} PRIVATE ${source})
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${component})
    endforeach()
    foreach(kind PUBLIC_DEPS PRIVATE_DEPS)
      get_property(deps GLOBAL PROPERTY TRIVET_${component}_${kind})
      list(FILTER deps EXCLUDE REGEX "^trivet::(${planted})$")
      target_link_libraries(${name} PUBLIC ${deps})
    endforeach()
  endforeach()
endfunction()

if(TRIVET_BUILD_MUTANTS AND TARGET trivet_testkit)
  trivet_planted_library(trivet_mutants host ring lock txn shards file memory
                         databases quorum testkit)
endif()
if(TRIVET_BUILD_MUTANTS AND TARGET trivet_cluster)
  trivet_planted_library(trivet_cluster_mutants embed cluster)
  trivet_planted_library(trivet_replicas_mutants replicas)
endif()
if(TRIVET_BUILD_MUTANTS AND TARGET trivet_zookeeper)
  trivet_planted_library(trivet_zookeeper_mutants zookeeper)
endif()
if(TRIVET_BUILD_MUTANTS AND TARGET trivet_sqlite)
  trivet_planted_library(trivet_sqlite_mutants sqlite)
endif()
if(TRIVET_SERVERS AND TARGET trivet_etcd)
  trivet_planted_library(trivet_etcd_mutants etcd)
  # trivet_etcd generates the code of the messages, which has warnings.
  target_compile_options(trivet_etcd_mutants PRIVATE -O0 -w)
  add_dependencies(trivet_etcd_mutants trivet_etcd)
  target_include_directories(trivet_etcd_mutants SYSTEM
                             PUBLIC $<TARGET_PROPERTY:trivet_etcd,BINARY_DIR>)
endif()
if(TRIVET_SERVERS AND TARGET trivet_databases AND TARGET trivet_postgres)
  trivet_planted_library(trivet_database_mutants databases postgres sqlite)
endif()
if(TRIVET_SERVERS AND TARGET trivet_database_mutants AND TARGET trivet_kubernetes
   AND TARGET trivet_mysql AND TARGET trivet_s3)
  trivet_planted_library(trivet_store_mutants backends databases http_store kubernetes
                         mysql postgres s3 sqlite)
  target_compile_definitions(
    trivet_store_mutants PRIVATE $<TARGET_PROPERTY:trivet_backends,COMPILE_DEFINITIONS>)
  target_compile_options(trivet_store_mutants PRIVATE -O0)
  target_link_libraries(trivet_store_mutants PRIVATE nlohmann_json::nlohmann_json)
endif()

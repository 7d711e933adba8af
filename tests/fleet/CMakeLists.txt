# SPDX-License-Identifier: Apache-2.0
# Processes of the previous release beside those of today's code. tests/parts/cluster and
# tests/parts/replicas use the fixture previous_release too.
add_test(NAME PreviousRelease.Builds
         COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test
                 ${CMAKE_CURRENT_SOURCE_DIR}/previous ${TRIVET_PREVIOUS_RELEASE}
                 --build-generator Ninja --build-noclean
                 --build-options -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
set_tests_properties(PreviousRelease.Builds PROPERTIES LABELS servers-long TIMEOUT 1800
                     FIXTURES_SETUP previous_release)

foreach(component shards node elected sqlite redis postgres mysql etcd zookeeper
                  kubernetes s3)
  if(NOT TARGET trivet_${component})
    message(STATUS "trivet's tests of mixed fleets need the component ${component}")
    return()
  endif()
endforeach()

add_subdirectory(members)
foreach(member lock_member role_member)
  trivet_compile_options(${member})
  target_compile_options(${member} PRIVATE ${TRIVET_TEST_OPTIONS})
endforeach()

trivet_test(NAME fleet_test
            SOURCES fleet.cc lock_audit.cc locks_test.cc roles_test.cc shards_test.cc
            DEPS trivet::shards trivet::backends trivet::postgres trivet_test_servers
                 PostgreSQL::PostgreSQL SQLite3::SQLite3
            LABELS servers TIMEOUT 900 LONG * FIXTURE previous_release)
target_compile_definitions(
  fleet_test PRIVATE TRIVET_MEMBERS="$<TARGET_FILE_DIR:lock_member>"
                     TRIVET_PROGRAMS="$<TARGET_FILE_DIR:iot>"
                     TRIVET_PREVIOUS_RELEASE="${TRIVET_PREVIOUS_RELEASE}")
add_dependencies(fleet_test lock_member role_member iot)

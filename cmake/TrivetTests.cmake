# SPDX-License-Identifier: Apache-2.0
# The functions that define test programs and register them with ctest.
include(GoogleTest)

# Each of these targets builds the programs that one command runs.
add_custom_target(quick)    # For `dev.sh test`.
add_custom_target(tools)    # For `dev.sh test --tools`.
add_custom_target(mutants)  # For `dev.sh check mutants`.
add_custom_target(threads)  # For `dev.sh check tsan`.
add_custom_target(sanitized)  # For the sanitizer stage of CI.

# The fixture previous_release builds its programs in this folder; see tests/fleet.
set(TRIVET_PREVIOUS_RELEASE ${PROJECT_BINARY_DIR}/tests/previous_release)

# The components that a test can link. `rocksdb` exists even without its library.
function(trivet_linkable_components out)
  get_property(components GLOBAL PROPERTY TRIVET_COMPONENTS)
  if(NOT TARGET RocksDB::for_trivet)
    list(REMOVE_ITEM components rocksdb)
  endif()
  set(${out} ${components} PARENT_SCOPE)
endfunction()

# Whether a test makes threads, itself, by what it links or by running the tool.
function(trivet_has_threads out)
  cmake_parse_arguments(arg "" "" "DEPS" ${ARGN})
  set(${out} FALSE PARENT_SCOPE)
  if(arg_DEPS MATCHES "trivet::(thread|file|sqlite|redis|zookeeper|etcd|postgres|mysql|kubernetes|s3|backends|roles|elected|grpc|node|server)"
     OR arg_DEPS MATCHES "trivet_(test_servers|cli_txn)")
    set(${out} TRUE PARENT_SCOPE)
  endif()
  foreach(source IN LISTS arg_UNPARSED_ARGUMENTS)
    file(STRINGS ${source} found REGEX "std::thread|TRIVET_TOOL" LIMIT_COUNT 1)
    if(found)
      set(${out} TRUE PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# trivet_leave_to_sanitizers(TEST PROGRAM)
# The sanitizer stage of CI runs TEST. With TRIVET_SKIP_SANITIZED, this build
# therefore labels it "sanitized", and does not compile PROGRAM.
function(trivet_leave_to_sanitizers test program)
  if(TRIVET_SKIP_SANITIZED)
    set_property(TEST ${test} APPEND PROPERTY LABELS sanitized)
    set_target_properties(${program} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# With TRIVET_BATCH_TESTS, the test programs share one precompiled header.
function(trivet_test_options target)
  trivet_compile_options(${target})
  target_compile_options(${target} PRIVATE -pthread ${TRIVET_TEST_OPTIONS})
  target_link_libraries(${target} PRIVATE GTest::gmock GTest::gtest_main)
  if(TRIVET_BATCH_TESTS AND NOT target STREQUAL "test_headers")
    target_precompile_headers(${target} REUSE_FROM test_headers)
  endif()
endfunction()
if(TRIVET_BATCH_TESTS)
  file(CONFIGURE OUTPUT test_headers.cc CONTENT "")
  add_library(test_headers OBJECT EXCLUDE_FROM_ALL
              ${CMAKE_CURRENT_BINARY_DIR}/test_headers.cc)
  trivet_test_options(test_headers)
  target_link_libraries(test_headers PRIVATE trivet::host)
  # A header from ccache is older than the files that it was made from.
  target_compile_options(
    test_headers PRIVATE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
  target_precompile_headers(test_headers PRIVATE
                            ${CMAKE_CURRENT_LIST_DIR}/ci/precompiled.h)
endif()

# trivet_test_objects(NAME SOURCES ... [DEPS ...])
# What several test programs share, or what takes long to run: compiled once, and
# as the libraries are. Each program names it in its DEPS.
function(trivet_test_objects name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${arg_SOURCES})
  trivet_compile_options(${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${arg_DEPS} PRIVATE GTest::gmock)
  if(NOT TRIVET_ALL_TESTS)  # Only the long tests repay optimizing them.
    target_compile_options(${name} PRIVATE ${TRIVET_TEST_OPTIONS})
  endif()
endfunction()

# trivet_quick_test(TEST PROGRAM)
# Adds the ctest test TEST, which runs the target PROGRAM, to `dev.sh test`.
function(trivet_quick_test test program)
  set_property(TEST ${test} APPEND PROPERTY LABELS quick)
  add_dependencies(quick ${program})
endfunction()

# The same for `dev.sh test --tools`.
function(trivet_tool_test test program)
  set_property(TEST ${test} APPEND PROPERTY LABELS tools)
  add_dependencies(tools ${program})
endfunction()

# Registers the cases of `program` that match `filter` as one ctest test. A
# filter that matches no case fails the test.
function(trivet_add_batch test program filter labels)
  add_test(NAME ${test}
           COMMAND ${program} --gtest_filter=${filter} --gtest_brief=1
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(
    ${test} PROPERTIES LABELS "${labels}" TIMEOUT 900
                       FAIL_REGULAR_EXPRESSION "=\\] 0 tests from")
  if(labels MATCHES "long")  # `dev.sh check asan` slows these down tenfold.
    set_tests_properties(${test} PROPERTIES TIMEOUT 3600)
  endif()
endfunction()

# Registers each case of `program` that matches `filter` as a ctest test. Those
# that may take longest start first. Further arguments are properties of the tests.
function(trivet_add_cases program filter label timeout)
  gtest_discover_tests(
    ${program} TEST_FILTER ${filter} NO_PRETTY_VALUES DISCOVERY_TIMEOUT 60
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    PROPERTIES LABELS ${label} TIMEOUT ${timeout} COST ${timeout} ${ARGN})
endfunction()

# trivet_test(NAME lock_test SOURCES ... [DEPS ...] [LABELS unit]
#             [TIMEOUT seconds] [QUICK|TOOL] [LONG pattern ...]
#             [TOGETHER pattern ...] [FIXTURE name])
# Defines a GoogleTest program. Each case is a ctest test with the given label
# and TIMEOUT. A program with the label "mutant" needs TRIVET_BUILD_MUTANTS.
#
# LONG lists GoogleTest patterns of the cases that CI leaves to `dev.sh check`.
# They also get the label "long". Without a server, these are the cases that take
# seconds. With one, they are the kill tests, the nemeses, and cases over 20 s.
#
# A program with the label "servers" is part of the target `servers`, and its
# nemeses are LONG. The cases of each TOGETHER pattern run in one process,
# so that they can use a SharedServer. Its LONG cases require the ctest fixture FIXTURE.
#
# With TRIVET_BATCH_TESTS, the cases of each LONG pattern run in one process, and
# so do all others, except in programs with the label "servers". QUICK then adds
# the program to `dev.sh test`, and TOOL to `dev.sh test --tools`.
function(trivet_test)
  cmake_parse_arguments(arg "QUICK;TOOL" "NAME;TIMEOUT;FIXTURE"
                        "SOURCES;DEPS;LABELS;LONG;TOGETHER" ${ARGN})
  if(arg_LABELS MATCHES "mutant" AND NOT TARGET trivet_mutants)
    return()
  endif()
  add_executable(${arg_NAME} ${arg_SOURCES})
  target_include_directories(${arg_NAME} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${arg_NAME} PRIVATE ${arg_DEPS})
  trivet_test_options(${arg_NAME})
  if(NOT arg_LABELS)
    set(arg_LABELS unit)
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()
  if(arg_LABELS MATCHES "mutant")
    add_dependencies(mutants ${arg_NAME})
  endif()
  if(arg_LABELS MATCHES "servers")
    if(arg_LONG STREQUAL "*")
      add_dependencies(servers ${arg_NAME})
    else()
      add_dependencies(short_servers ${arg_NAME})
    endif()
    list(APPEND arg_LONG *NemesisTest.* *.NothingIsViolated)
  endif()
  set(is_sanitized FALSE)
  if(NOT arg_LABELS MATCHES "examples|long|mutant|servers|tidy")
    set(is_sanitized TRUE)
    if(NOT arg_NAME IN_LIST TRIVET_SLOW_WHEN_SANITIZED)
      add_dependencies(sanitized ${arg_NAME})
    endif()
  endif()
  trivet_has_threads(threads ${arg_SOURCES} DEPS ${arg_DEPS})
  if(threads AND NOT arg_LABELS MATCHES "examples|mutant|slow|tidy")
    string(APPEND arg_LABELS -threads)  # Not a list, which would be torn apart.
    add_dependencies(threads ${arg_NAME})
  endif()

  if(TRIVET_BATCH_TESTS AND NOT arg_LABELS MATCHES "servers")
    list(JOIN arg_LONG ":" long)
    trivet_add_batch(${arg_NAME} ${arg_NAME} "*-${long}" ${arg_LABELS})
    set_tests_properties(${arg_NAME} PROPERTIES COST ${arg_TIMEOUT})
    if(arg_QUICK)
      trivet_quick_test(${arg_NAME} ${arg_NAME})
    elseif(arg_TOOL)
      trivet_tool_test(${arg_NAME} ${arg_NAME})
    elseif(is_sanitized)
      trivet_leave_to_sanitizers(${arg_NAME} ${arg_NAME})
    endif()
    if(NOT TRIVET_ALL_TESTS)
      return()
    endif()
    foreach(pattern IN LISTS arg_LONG)
      trivet_add_batch(${arg_NAME}/${pattern} ${arg_NAME} ${pattern}
                       "${arg_LABELS};long")
    endforeach()
    return()
  endif()

  if(arg_LABELS MATCHES "script")
    # Each is a test. Tests are listed after linking, and so again for a new one.
    file(GLOB scripts CONFIGURE_DEPENDS scripts/*.txt)
    set_target_properties(${arg_NAME} PROPERTIES LINK_DEPENDS "${scripts}")
  endif()
  foreach(pattern IN LISTS arg_TOGETHER)
    trivet_add_batch(${pattern} ${arg_NAME} ${pattern} ${arg_LABELS})
    set_tests_properties(${pattern} PROPERTIES COST 900)
  endforeach()
  list(JOIN arg_LONG ":" long)
  list(JOIN arg_TOGETHER ":" together)
  trivet_add_cases(${arg_NAME} "*-${long}:${together}" ${arg_LABELS} ${arg_TIMEOUT})
  if(long AND TRIVET_ALL_TESTS)
    list(TRANSFORM arg_FIXTURE PREPEND "FIXTURES_REQUIRED;")
    trivet_add_cases(${arg_NAME} ${long} ${arg_LABELS}-long ${arg_TIMEOUT} ${arg_FIXTURE})
  endif()
endfunction()

# trivet_planted_tests(COMPONENT SUITE [PROGRAM name] SOURCES ... [DEPS ...]
#                      BUGS RULE:BUG:CASE ...)
# Expects each GoogleTest case to fail with its bug, and all to pass without one.
function(trivet_planted_tests component suite)
  cmake_parse_arguments(arg "" "PROGRAM" "SOURCES;DEPS;BUGS" ${ARGN})
  if(NOT TARGET trivet_${component}_mutants)
    return()
  endif()
  set(program ${component}_mutant_test)
  if(arg_PROGRAM)
    set(program ${arg_PROGRAM})
  endif()
  add_executable(${program} ${arg_SOURCES}
                 ${PROJECT_SOURCE_DIR}/tests/mutants/mutant_switch.cc)
  target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${program} PRIVATE trivet_${component}_mutants ${arg_DEPS})
  trivet_test_options(${program})
  add_dependencies(mutants ${program})
  add_test(NAME ${suite}.None COMMAND ${program}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${suite}.None PROPERTIES LABELS mutant TIMEOUT 600)
  foreach(bug IN LISTS arg_BUGS)
    string(REGEX MATCH "(.*):(.*):(.*)" bug ${bug})
    set(test ${suite}.${CMAKE_MATCH_1}_${CMAKE_MATCH_2})
    add_test(NAME ${test} COMMAND ${program} --gtest_filter=*.${CMAKE_MATCH_3})
    set_tests_properties(${test} PROPERTIES LABELS mutant TIMEOUT 600
                         ENVIRONMENT TRIVET_MUTANT=${component}_${CMAKE_MATCH_2}
                         PASS_REGULAR_EXPRESSION "FAILED.*${CMAKE_MATCH_3}")
  endforeach()
endfunction()

# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME locks_test QUICK
            SOURCES deadlock_detector_test.cc last_releases_test.cc locks_modes_test.cc
                    locks_test.cc nested_work_test.cc shutdown_test.cc
            LONG DeadlockDetectorTest.Nested* DeadlockDetectorTest.ACaller*
            DEPS trivet::backends absl::strings)

if(NOT TRIVET_ALL_TESTS)
  return()
endif()

trivet_test(NAME plain_errors_test TOOL SOURCES plain_errors_test.cc
            DEPS trivet::backends absl::strings)
target_compile_definitions(
  plain_errors_test PRIVATE $<TARGET_PROPERTY:trivet_backends,COMPILE_DEFINITIONS>)
if(TARGET trivet_shards)
  target_link_libraries(plain_errors_test PRIVATE trivet::shards)
  target_compile_definitions(plain_errors_test PRIVATE TRIVET_HAS_SHARDS)
endif()

trivet_test(NAME partitions_test SOURCES partition_format_test.cc partitions_test.cc
            DEPS trivet::backends absl::strings)

trivet_test(NAME cpp20_test SOURCES cpp20_test.cc DEPS trivet::backends)
set_target_properties(cpp20_test PROPERTIES CXX_STANDARD 20
                                            DISABLE_PRECOMPILE_HEADERS ON)

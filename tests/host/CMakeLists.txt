# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME host_monotonic_time_test QUICK
            SOURCES monotonic_time_test.cc
            DEPS trivet::host)
if(TARGET trivet_backends)
  trivet_test(NAME process_log_test QUICK SOURCES process_log_test.cc
              DEPS trivet::backends absl::strings)
endif()
if(TRIVET_ALL_TESTS AND TARGET trivet_testkit)
  trivet_test(NAME wrappers_test SOURCES wrappers_test.cc DEPS trivet::testkit)
endif()

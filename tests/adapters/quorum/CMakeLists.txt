# SPDX-License-Identifier: Apache-2.0
# The contract of every LockBackend is tried in tests/testing/conformance.
trivet_test(
  NAME quorum_lock_backend_test
  SOURCES quorum_every_order_test.cc quorum_lifetime_test.cc
          quorum_lock_backend_test.cc semaphore_rate_test.cc
          semaphore_waiters_test.cc
  DEPS trivet::quorum absl::bind_front absl::strings
  LONG *EveryOrderTest.*/Of5 SemaphoreRateTest.*)
# Apart, because the helpers for real time and for scripts share names.
if(TARGET trivet_thread)
  trivet_test(
    NAME quorum_thread_test
    SOURCES quorum_last_releases_test.cc quorum_thread_test.cc
    DEPS trivet::quorum trivet::memory trivet::thread)
endif()
if(TARGET trivet_testkit)
  trivet_test(
    NAME quorum_history_test
    SOURCES quorum_history_test.cc
    DEPS trivet::quorum trivet::memory trivet::testkit absl::strings
    LABELS sim-long TIMEOUT 600)
endif()
trivet_add_room(servers TARGETS trivet_testkit trivet_thread trivet_redis
                                trivet_test_servers)

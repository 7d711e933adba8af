# SPDX-License-Identifier: Apache-2.0
# The suites of trivet/testing/conformance over every implementation in the
# tree, and liars that must fail them.
set(example ${PROJECT_SOURCE_DIR}/examples/05_own_transport)
set(sources adapters_test.cc executor_test.cc file_test.cc log_liars_test.cc
            host_mistakes_test.cc log_store_test.cc promise_test.cc transport_test.cc
            host_limits_test.cc versioned_store_test.cc ${example}/stream_transport.cc
            failing_host_test.cc)
set(modules "")
if(TARGET trivet_txn)
  list(APPEND sources resource_keys_test.cc resource_test.cc ../../sim/sim_database.cc
       ../../sim/sim_requests.cc resource_limits_test.cc resource_mistakes_test.cc
       resource_failed_writes_test.cc failing_resource_test.cc
       resource_pending_test.cc resource_refusals_test.cc)
  list(APPEND modules trivet::txn)
endif()
if(TARGET trivet_lock)
  list(APPEND sources cas_over_file_test.cc lock_backend_test.cc
       lock_liars_test.cc lock_limits_test.cc lock_race_test.cc quorum_test.cc
       failing_lock_test.cc)
  list(APPEND modules trivet::lock trivet::memory trivet::quorum)
endif()
if(TARGET trivet_lock AND TARGET trivet_txn)
  list(APPEND sources stated_limits_test.cc)
endif()
if(TARGET trivet_embed)
  list(APPEND sources key_value_store_test.cc failing_key_value_test.cc)
endif()
if(TARGET trivet_shards)
  list(APPEND sources failing_shards_test.cc)
endif()
if(TARGET trivet_sqlite)
  list(APPEND sources sqlite_test.cc)
  if(TARGET trivet_embed)
    list(APPEND sources key_value_sqlite_test.cc)
  endif()
  list(APPEND modules trivet::sqlite SQLite3::SQLite3)
endif()
trivet_test(
  NAME conformance_test
  SOURCES ${sources}
  DEPS test_memory_disk trivet::testkit trivet::thread trivet::inprocess
       trivet::file ${modules}
  LABELS conformance TIMEOUT 300
  LONG Failing*.AllCalls)
target_include_directories(conformance_test PRIVATE ${example})

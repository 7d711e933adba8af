# SPDX-License-Identifier: Apache-2.0
# The code that the modules' guides show.
if(TARGET trivet_ring)
  trivet_test(NAME ring_guide_test SOURCES ring_guide_test.cc
              DEPS trivet::ring absl::strings)
endif()
if(TARGET trivet_sqlite)
  trivet_test(NAME lock_guide_test SOURCES lock_guide_test.cc
              DEPS trivet::backends trivet::thread SQLite3::SQLite3)
  trivet_test(NAME one_store_test SOURCES one_store_test.cc DEPS trivet::locks trivet::sqlite)
endif()
if(TARGET trivet_txn)
  trivet_test(NAME txn_guide_test SOURCES txn_guide_test.cc
              DEPS trivet::txn trivet::thread trivet::inprocess trivet::file)
endif()
if(TARGET trivet_sqlite AND TARGET trivet_testkit)
  trivet_test(NAME store_guide_test SOURCES own_store.cc own_store_test.cc
              DEPS trivet::backends trivet::testkit SQLite3::SQLite3)
endif()
if(TARGET trivet_elected AND TARGET trivet_sqlite)
  trivet_test(NAME service_guide_test SOURCES service_guide_test.cc trace_guide_test.cc
              DEPS trivet::elected trivet::inprocess trivet::sqlite)
endif()
if(TARGET trivet_cli_lock AND TARGET trivet_cli_txn AND TARGET trivet_elected
   AND TARGET trivet_sqlite)
  trivet_test(NAME runbook_test SOURCES lock_runbook_test.cc service_runbook_test.cc
              DEPS trivet::elected trivet::inprocess trivet::sqlite SQLite3::SQLite3)
  target_compile_definitions(runbook_test
                             PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(runbook_test trivet_cli)
endif()
if(TARGET trivet_node)
  trivet_test(NAME node_guide_test SOURCES node_guide_test.cc DEPS trivet::node)
endif()
if(TARGET trivet_shards AND TARGET trivet_sqlite)
  trivet_test(NAME shard_code_test SOURCES shards_guide_test.cc
              DEPS trivet::shards trivet::backends trivet::file trivet::thread)
endif()
find_package(spdlog CONFIG QUIET)
if(spdlog_FOUND)
  trivet_test(NAME logging_guide_test SOURCES logging_guide_test.cc
              DEPS trivet::host spdlog::spdlog)
  set_target_properties(logging_guide_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
else()
  message(STATUS "  not logging_guide_test: it needs spdlog")
endif()

# SPDX-License-Identifier: Apache-2.0
# The example's sources once more, as a library and as the program that the
# tests run and kill.
set(shop ${PROJECT_SOURCE_DIR}/examples/06_shop)
file(GLOB shop_sources CONFIGURE_DEPENDS ${shop}/*.cc)
list(REMOVE_ITEM shop_sources ${shop}/main.cc)
add_library(shop_sources STATIC EXCLUDE_FROM_ALL ${shop_sources})
trivet_compile_options(shop_sources)
target_include_directories(shop_sources PUBLIC ${shop})
target_link_libraries(
  shop_sources PUBLIC trivet::ring trivet::lock trivet::txn trivet::thread
                      trivet::inprocess trivet::file trivet::sqlite
                      trivet::backends)
include(${shop}/orders.cmake)
set(orders ${CMAKE_CURRENT_BINARY_DIR}/orders.csv)
add_dependencies(shop_sources shop_orders)
add_executable(shop_program ${shop}/main.cc)
trivet_compile_options(shop_program)
target_link_libraries(shop_program PRIVATE shop_sources)

trivet_test(
  NAME shop_parts_test
  SOURCES book_test.cc directory_test.cc orders_test.cc reader_test.cc
          setup_test.cc shard_test.cc valve_test.cc
  DEPS shop_sources)
if(TARGET trivet_testkit)
  trivet_test(NAME shop_ports_test SOURCES ports_test.cc resource_test.cc
              DEPS shop_sources trivet::testkit trivet::memory
              LABELS conformance)
endif()
target_compile_definitions(shop_parts_test
                           PRIVATE SHOP_ORDERS="${orders}")

# Whole runs, with all that goes wrong in them. Those of a few seconds each are
# run under the sanitizers too; the kills, which take minutes, are not.
trivet_test(
  NAME shop_run_test
  SOURCES audit_test.cc run_test.cc shop_process.cc
  DEPS shop_sources
  LABELS shop
  LONG AuditTest.*
  TIMEOUT 300)
trivet_test(
  NAME shop_kill_test
  SOURCES kill_test.cc shop_process.cc
  DEPS shop_sources
  LABELS examples
  TIMEOUT 900)
set(tests shop_run_test shop_kill_test)
if(TARGET trivet_test_servers)
  trivet_test(
    NAME shop_leases_test
    SOURCES leases_test.cc shop_process.cc
    DEPS shop_sources trivet_test_servers
    LABELS servers
    TIMEOUT 600)
  add_dependencies(servers shop_leases_test)
  list(APPEND tests shop_leases_test)
endif()
foreach(test IN LISTS tests)
  target_compile_definitions(
    ${test} PRIVATE SHOP_PROGRAM="$<TARGET_FILE:shop_program>"
                    SHOP_ORDERS="${orders}")
  add_dependencies(${test} shop_program)
endforeach()

add_test(NAME shop.OrdersFileIsWhatItsScriptWrites
         COMMAND ${CMAKE_COMMAND} -E sha1sum ${orders})
set_tests_properties(
  shop.OrdersFileIsWhatItsScriptWrites
  PROPERTIES LABELS examples
             PASS_REGULAR_EXPRESSION 561453ed56ffc7ce3c71b35152b8743344b5994d)

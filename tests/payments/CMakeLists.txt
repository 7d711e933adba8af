# SPDX-License-Identifier: Apache-2.0
# examples/19_payments, on a real PostgreSQL and the example's mock API.
find_library(CURL_LIBRARY curl)
if(NOT CURL_LIBRARY)
  message(STATUS "  not tests/payments: it needs libcurl")
  return()
endif()
set(example ${PROJECT_SOURCE_DIR}/examples/19_payments)

function(add_payments_program program source)
  add_executable(${program} ${source})
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_link_libraries(${program} PRIVATE trivet::backends trivet::postgres trivet::thread
                        PostgreSQL::PostgreSQL absl::strings ${CURL_LIBRARY} ${ARGN})
  add_dependencies(servers ${program})
endfunction()

# add_payments_test(NAME LABEL SCRIPT ARGUMENT...)
function(add_payments_test name label)
  add_test(NAME Payments.${name} COMMAND python3 -B ${ARGN})
  set_tests_properties(
    Payments.${name}
    PROPERTIES LABELS ${label} TIMEOUT 600 ENVIRONMENT
               "PG_BIN=${TRIVET_SERVERS}/usr/lib/postgresql/15/bin;PYTHONPATH=${example}")
endfunction()

add_payments_program(payments_shop ${example}/main.cc)
add_payments_program(payments_conformance ${example}/conformance_test.cc
                     trivet::testkit GTest::gtest_main)
add_payments_program(payments_provider ${example}/provider_test.cc
                     trivet::testkit GTest::gtest_main)
add_payments_program(payments_split split_test.cc GTest::gtest_main)
target_sources(payments_split PRIVATE crowd_test.cc)
target_include_directories(payments_split PRIVATE ${example})
add_dependencies(short_servers payments_shop payments_conformance payments_provider
                 payments_split)

set(shop $<TARGET_FILE:payments_shop>)
foreach(cases Checkout StoredErrors LateWebhooks Outbox)
  add_payments_test(${cases} servers ${example}/shop_test.py ${shop} ${cases})
endforeach()
foreach(cases CheckoutOnAdyen EachStep EachStepOnAdyen)
  add_payments_test(${cases} servers-long ${example}/shop_test.py ${shop} ${cases})
endforeach()
add_payments_test(DataOfRelease12 servers ${CMAKE_CURRENT_SOURCE_DIR}/old_data_test.py ${shop})

set(rig ${example}/rig.py)
add_payments_test(Conformance servers ${rig} $<TARGET_FILE:payments_conformance>)
add_payments_test(ConformanceOnAdyen servers-long
                  ${rig} --adyen $<TARGET_FILE:payments_conformance>)
add_payments_test(Provider servers ${rig} $<TARGET_FILE:payments_provider>)
add_payments_test(ProviderOnAdyen servers ${rig} --adyen $<TARGET_FILE:payments_provider>)
add_payments_test(Split servers ${rig} $<TARGET_FILE:payments_split> --gtest_filter=-Crowd*)
add_payments_test(Crowd servers ${rig} $<TARGET_FILE:payments_split> --gtest_filter=Crowd*)

add_payments_test(ReadmeCommandWorks servers ${example}/rig.py ${shop} buy 1 alice)
set_tests_properties(Payments.ReadmeCommandWorks
                     PROPERTIES PASS_REGULAR_EXPRESSION "^OK\ncaptured payments: 1\n")

if(TARGET trivet_cli)
  add_dependencies(short_servers trivet_cli)
  add_payments_test(AnExpiredPaymentIsResolvedAsTheGuideSays servers
                    ${CMAKE_CURRENT_SOURCE_DIR}/guide_test.py ${shop} $<TARGET_FILE:trivet_cli>)
endif()

include(planted_bugs.cmake)

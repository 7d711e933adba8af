# SPDX-License-Identifier: Apache-2.0
# The example's program, which the tests run and kill.
set(shop ${PROJECT_SOURCE_DIR}/examples/06_shop)
file(GLOB shop_sources CONFIGURE_DEPENDS ${shop}/*.cc)
add_executable(shop ${shop_sources})
trivet_compile_options(shop)
target_link_libraries(shop PRIVATE trivet::ring trivet::elected trivet::sqlite
                                   trivet::inprocess)
include(${shop}/orders.cmake)
add_dependencies(shop shop_orders)

trivet_test(NAME shop_test SOURCES shop_test.cc DEPS trivet::host SQLite3::SQLite3
            LABELS shop LONG ShopKillTest.* TIMEOUT 900)
target_compile_definitions(shop_test PRIVATE SHOP_FOLDER="$<TARGET_FILE_DIR:shop>")
add_dependencies(shop_test shop)

add_test(NAME shop.DemoPasses COMMAND sh ${shop}/demo.sh $<TARGET_FILE_DIR:shop>)
set_tests_properties(
  shop.DemoPasses
  PROPERTIES LABELS examples TIMEOUT 600
             PASS_REGULAR_EXPRESSION "kill -9 .*standby took over.*\naudit: passed\n$")

add_test(NAME shop.OrdersFileIsWhatItsScriptWrites
         COMMAND ${CMAKE_COMMAND} -E sha1sum ${CMAKE_CURRENT_BINARY_DIR}/orders.csv)
set_tests_properties(
  shop.OrdersFileIsWhatItsScriptWrites
  PROPERTIES LABELS examples
             PASS_REGULAR_EXPRESSION 561453ed56ffc7ce3c71b35152b8743344b5994d)

# SPDX-License-Identifier: Apache-2.0
# Shows that the audit of server_test.py finds bugs. A copy of the example has
# them all, and the environment variable that names a bug switches it on.
set(copy ${CMAKE_CURRENT_BINARY_DIR}/planted)
file(GLOB files CONFIGURE_DEPENDS RELATIVE ${example} ${example}/*.h ${example}/main.cc)
foreach(file IN LISTS files)
  file(READ ${example}/${file} text_of_${file})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example}/${file})
endforeach()

# plant(BUG FILE ANCHOR CONDITION ACTION CASE)
# Inserts "if (CONDITION) ACTION;" before ANCHOR, and expects CASE's audit to fail.
function(plant bug file anchor condition action case)
  string(REPLACE "${anchor}"
                 "if (getenv(\"${bug}\") && ${condition}) { ${action}; }\n${anchor}"
                 text "${text_of_${file}}")
  if(text STREQUAL "${text_of_${file}}")
    message(FATAL_ERROR "cannot plant ${bug}: ${example}/${file} lacks '${anchor}'")
  endif()
  set(text_of_${file} "${text}" PARENT_SCOPE)
  add_own_adapters_test(Finds.${bug} own_adapters_planted ServerTest.${case})
  set_tests_properties(
    OwnAdapters.Finds.${bug}
    PROPERTIES ENVIRONMENT ${bug}=1 PASS_REGULAR_EXPRESSION "AssertionError: .* : audit: ")
endfunction()

# The result stands although the transaction has failed, as it does if a
# destructor commits.
plant(IGNORES_A_FAILED_COMMIT store.h "if (!error_.ok()) return error_"
      "result.ok()" "return result"
      test_a_failed_commit_of_the_seats_reaches_the_client)
plant(FORGETS_KEYS seat_tables.h "if (!request.key.empty()) {"
      "true" "return Vote::Yes(result)"
      test_kills_lose_no_booking_and_repeat_none)
plant(SELLS_ON_ABORT seat_tables.h "if (decision == trivet::Decision::kCommit) {"
      "true" "decision = trivet::Decision::kCommit"
      test_a_refused_trip_keeps_none_of_its_seats)

foreach(file IN LISTS files)
  file(CONFIGURE OUTPUT ${copy}/${file} CONTENT "${text_of_${file}}" @ONLY)
endforeach()
add_own_adapters_server(own_adapters_planted ${copy})

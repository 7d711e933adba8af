# SPDX-License-Identifier: Apache-2.0
# Shows that the example's audit finds bugs. A copy of the example gets all of
# them, and the environment variable SHOP_BUG switches one on.
set(copy ${CMAKE_CURRENT_BINARY_DIR}/planted)
set(files admission.h http.h main.cc outbox.h payments.h pool.h provider.h webhooks.h)
foreach(file IN LISTS files)
  file(READ ${example}/${file} text_of_${file})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example}/${file})
endforeach()

# Replaces the expression `right` in `file` by `wrong`, and expects that `case`
# then fails with `finding`.
function(plant bug file right wrong case finding)
  string(FIND "${text_of_${file}}" "${right}" position)
  if(position EQUAL -1)
    message(FATAL_ERROR "the bug ${bug} needs `${right}` in ${example}/${file}")
  endif()
  set(switch "std::getenv(\"SHOP_BUG\") == std::string(\"${bug}\")")
  string(REPLACE "${right}" "(${switch} ? (${wrong}) : (${right}))" text "${text_of_${file}}")
  set(text_of_${file} "${text}" PARENT_SCOPE)

  add_payments_test(Finds_${bug} servers-long ${example}/shop_test.py
                    $<TARGET_FILE:payments_planted> ${case})
  set_property(TEST Payments.Finds_${bug} APPEND PROPERTY ENVIRONMENT SHOP_BUG=${bug})
  set_property(TEST Payments.Finds_${bug} PROPERTY PASS_REGULAR_EXPRESSION
                                                   "AssertionError[^\n]*${finding}")
endfunction()

plant(unknown_is_not_held payments.h [[payment->state == "unknown"]] false
      Checkout.test_an_authorization_lands_after_its_void "money is still held")
plant(repeat_with_new_key payments.h [[row.at(0)]] [[txn]]
      Checkout.test_an_authorization_lands_after_its_void "money is still held")
plant(abort_captures payments.h [[provider_.Void(payment->id)]]
      [[provider_.Capture(payment->id)]]
      EachStep.test_a_kill_after_the_step "1 charges, not 0")
plant(capture_without_key provider.h [[SendHttp(url, "", key)]] [[SendHttp(url, "")]]
      LateWebhooks.test_a_capture_is_made_once_while_its_webhook_is_awaited
      "Lists differ")
plant(failure_replaces_success webhooks.h [[has("CAPTURE", true)]]
      [[has("CAPTURE", true) && !has("CAPTURE", false)]]
      LateWebhooks.test_a_later_failure_does_not_replace_a_success "pay1 is declined")
plant(mail_with_new_key outbox.h [[SendHttp(url, message, key)]]
      [[SendHttp(url, message, key + std::to_string(getpid()))]]
      Outbox.test_a_kill_at_each_step_sends_each_mail_once "2 mails, not 1")
plant(failed_mail_is_deleted outbox.h [[reply.code / 100 == 2]] true
      Outbox.test_a_mail_survives_an_outage_and_a_lost_reply "0 mails, not 1")

foreach(file IN LISTS files)
  file(CONFIGURE OUTPUT ${copy}/${file} @ONLY
       CONTENT "#include <unistd.h>\n#include <cstdlib>\n${text_of_${file}}")
endforeach()
add_payments_program(payments_planted ${copy}/main.cc)

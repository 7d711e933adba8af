# SPDX-License-Identifier: Apache-2.0
# Models of the protocols, for spin, with -DTRIVET_MODELS=ON: each as it is, in
# several sizes, must have no error in any state; and each planted mistake must
# be found.
find_program(TRIVET_SPIN spin)
find_program(TRIVET_CC NAMES cc gcc clang)
if(NOT TRIVET_SPIN OR NOT TRIVET_CC)
  message(FATAL_ERROR "TRIVET_MODELS needs a C compiler and spin, of the Debian "
                      "package spin")
endif()

# trivet_model(NAME MODEL [BUG] FLAGS...)
function(trivet_model name model)
  cmake_parse_arguments(arg "" "BUG" "" ${ARGN})
  set(expected 0)
  if(arg_BUG)
    set(expected 1)
    list(APPEND arg_UNPARSED_ARGUMENTS -DBUG_${arg_BUG})
  endif()
  add_test(
    NAME Model.${model}.${name}
    COMMAND
      ${CMAKE_COMMAND} -DSPIN=${TRIVET_SPIN} -DCC=${TRIVET_CC}
      -DMODEL=${CMAKE_CURRENT_SOURCE_DIR}/${model}.pml
      -DFOLDER=${CMAKE_CURRENT_BINARY_DIR}/${model}.${name}
      "-DFLAGS=${arg_UNPARSED_ARGUMENTS}" -DEXPECTED=${expected} -P
      ${CMAKE_CURRENT_SOURCE_DIR}/check.cmake)
  set_tests_properties(Model.${model}.${name} PROPERTIES LABELS model TIMEOUT
                                                         1800)
endfunction()

# Every mistake that the model can make is tried: in the smallest size that
# shows it.
function(trivet_model_bugs model)
  cmake_parse_arguments(arg "" "" "FLAGS" ${ARGN})
  foreach(bug IN LISTS arg_UNPARSED_ARGUMENTS)
    trivet_model(${bug} ${model} BUG ${bug} ${arg_FLAGS})
  endforeach()
  set(TRIVET_BUGS_TRIED ${TRIVET_BUGS_TRIED} ${arg_UNPARSED_ARGUMENTS}
      PARENT_SCOPE)
endfunction()

trivet_model(one_transaction two_phase_commit -DONLY_T0 -DNODES=1 -DCRASHES=2)
trivet_model(one_transaction_failing_over two_phase_commit -DONLY_T0 -DNODES=2
             -DCRASHES=1)
trivet_model(two_transactions two_phase_commit -DNODES=1 -DCRASHES=0 -DEPOCHS=1)
trivet_model(two_transactions_and_a_crash two_phase_commit -DWILLING -DNODES=1
             -DCRASHES=1)
trivet_model(two_transactions_failing_over two_phase_commit -DWILLING -DNODES=2
             -DCRASHES=0)
trivet_model_bugs(
  two_phase_commit
  ack_before_durable
  answers_before_replay
  append_not_fenced
  claim_trusts_unsynced
  doubt_outlives_horizon
  failed_decision_write_is_abort
  forgotten_before_all_acks
  forgotten_before_told
  horizon_used_before_durable
  inquiry_answered_while_preparing
  late_prepare_accepted
  lazy_commit_record
  let_go_before_applied
  second_vote_counted
  told_before_durable
  vote_before_force
  FLAGS -DONLY_T0 -DNODES=1 -DCRASHES=2)
trivet_model_bugs(
  two_phase_commit append_retried deposed_answers_newer
  no_memory_votes_read_only FLAGS -DONLY_T0 -DNODES=2 -DCRASHES=1)

trivet_model(as_it_is request_keys)
trivet_model_bugs(
  request_keys every_no_is_a_refusal key_not_passed_on large_result_accepted
  mixed_key_votes_commit prepared_key_is_a_refusal refusal_not_stored
  repeat_has_no_result result_not_logged)

trivet_model(as_it_is standby_participant)
trivet_model_bugs(
  standby_participant backup_judged_by_claim copy_lacks_the_id empty_log_accepted
  fenced_before_recorded foreign_log_accepted old_data_judged_before_claim
  resource_not_fenced)

trivet_model(as_it_is shared_ring)
trivet_model_bugs(
  shared_ring arrivals_not_added arrivals_read_before_exchange
  free_before_reset settled_before_copied slot_read_before_arrival)

trivet_model(lost_disk quorum_tokens)
trivet_model(replaced_node quorum_tokens -DREPLACE)
trivet_model_bugs(
  quorum_tokens catches_up_with_majority lagging_witness ticket_outlives_catch_up
  ticket_outlives_grant)
trivet_model_bugs(quorum_tokens answers_another_list FLAGS -DREPLACE)

# None is forgotten.
foreach(model two_phase_commit request_keys standby_participant shared_ring
              quorum_tokens)
  file(STRINGS ${model}.pml lines REGEX "^#if(n)?def BUG_")
  foreach(line IN LISTS lines)
    string(REGEX REPLACE "^#if(n)?def BUG_([a-z_]+).*" "\\2" bug "${line}")
    if(NOT bug IN_LIST TRIVET_BUGS_TRIED)
      message(FATAL_ERROR "${model}.pml: nobody tries BUG_${bug}")
    endif()
  endforeach()
endforeach()

# SPDX-License-Identifier: Apache-2.0
trivet_test_objects(txn_test_scripts SOURCES script_parser.cc script_runner.cc
                    DEPS trivet::txn)
if(TARGET trivet_testkit)
  target_link_libraries(txn_test_scripts PUBLIC trivet::testkit)
else()
  set(recorder script.cc transcript.cc txn_recorder.cc)
  list(TRANSFORM recorder PREPEND ${PROJECT_SOURCE_DIR}/src/testing/recorder/)
  target_sources(txn_test_scripts PRIVATE ${recorder})
  target_compile_definitions(txn_test_scripts PRIVATE TRIVET_HAS_TXN)
endif()
trivet_test(
  NAME txn_script_test QUICK
  SOURCES call_format_test.cc call_pace_test.cc codec_test.cc decision_test.cc direct_world.cc
          finding_test.cc matrix_test.cc
          memory_test.cc recorded_test.cc script_test.cc transaction_test.cc
          walk_test.cc
  DEPS txn_test_scripts
  LABELS script)
if(NOT TRIVET_ALL_TESTS)
  return()
endif()

trivet_test(
  NAME txn_driver_test
  SOURCES driver_calls_test.cc driver_commit_test.cc driver_destruction_test.cc
          driver_every_call_test.cc driver_every_fault_test.cc
          driver_open_test.cc driver_recovery_test.cc repair_test.cc
          driver_identity_test.cc driver_restore_test.cc
          driver_standby_test.cc driver_status_test.cc
          driver_events_test.cc driver_threads_test.cc mailer_test.cc
          admission_test.cc driver_own_host_test.cc request_machine_test.cc
          driver_append_order_test.cc driver_slow_call_test.cc request_line_test.cc
          bad_message_test.cc transport_limit_test.cc driver_age_test.cc
          driver_await_test.cc driver_contract_test.cc driver_markers_test.cc
  DEPS trivet::txn trivet::thread trivet::inprocess)
if(TARGET trivet_file)
  target_sources(txn_driver_test PRIVATE driver_file_log_test.cc)
  target_link_libraries(txn_driver_test PRIVATE trivet::file)
endif()

# Not where ThreadSanitizer brings an operator new that nobody can replace.
if(TARGET trivet_thread AND TARGET trivet_inprocess AND TARGET trivet_file
   AND TARGET trivet_lock AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  trivet_test(
    NAME txn_out_of_memory_test
    SOURCES out_of_memory_test.cc
    DEPS trivet::txn trivet::lock trivet::thread trivet::inprocess trivet::file
    LABELS long
    TIMEOUT 1800)
endif()

trivet_test_objects(txn_test_model SOURCES model.cc model_check.cc
                    DEPS trivet::txn)
trivet_test(NAME txn_model_test SOURCES model_test.cc DEPS txn_test_model
            LABELS long TIMEOUT 300)

if(TARGET trivet_testkit)
  trivet_test_objects(txn_test_enumeration
                      SOURCES enumeration.cc small_world.cc
                      DEPS trivet::txn trivet::testkit)
  trivet_test(NAME txn_enumeration_test SOURCES enumeration_test.cc
              DEPS txn_test_enumeration LABELS long TIMEOUT 3600)
endif()

# Both find planted bugs.
trivet_test(
  NAME txn_mutant_test
  SOURCES model.cc model_check.cc mutant_test.cc request_line_mutant_test.cc
  DEPS trivet_mutants
  LABELS mutant
  TIMEOUT 300)
trivet_test(
  NAME txn_enumeration_mutant_test
  SOURCES enumeration.cc enumeration_mutant_test.cc small_world.cc
  DEPS trivet_mutants
  LABELS mutant
  TIMEOUT 300)

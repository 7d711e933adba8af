# SPDX-License-Identifier: Apache-2.0
# The testkit depends only on trivet::host. Its parts for locks, rings and
# transactions are added when those modules are built.
set(sources
    checkers/exclusion_checker.cc
    checkers/log_checker.cc
    checkers/progress_checker.cc
    checkers/violations.cc
    conformance/executor_clock.cc
    conformance/executor_suite.cc
    conformance/log_store_suite.cc
    conformance/log_survival.cc
    conformance/log_trial.cc
    conformance/pace.cc
    conformance/promise.cc
    conformance/store_hold.cc
    conformance/transport_load.cc
    conformance/transport_suite.cc
    conformance/trial.cc
    conformance/trial_record.cc
    conformance/versioned_store_suite.cc
    faults/fault_options.cc
    faults/faulty_log_store.cc
    faults/faulty_transport.cc
    recorder/transcript.cc
    recorder/transcripts.cc
    runner/child_process.cc
    runner/history_wire.cc
    runner/replay_file.cc
    runner/script_folder.cc
    runner/shrink.cc
    runner/sim_flags.cc
    runner/sim_main.cc
    runner/sweep.cc
    simulator/dice.cc
    simulator/local_log.cc
    simulator/local_store.cc
    simulator/log_file.cc
    simulator/node.cc
    simulator/process.cc
    simulator/shared_log.cc
    simulator/simulation.cc
    simulator/trace.cc
    simulator/world.cc)
set(modules "")
if(TARGET trivet_lock)
  list(APPEND sources
       checkers/fencing_checker.cc
       checkers/grant_checker.cc
       conformance/lock_backend_suite.cc
       conformance/lock_limits.cc
       conformance/lock_operator_promises.cc
       faults/faulty_lock_backend.cc
       simulator/sim_lock_backend.cc)
  list(APPEND modules trivet::lock)
endif()
if(TARGET trivet_ring)
  list(APPEND sources
       checkers/ring_agreement_checker.cc)
  list(APPEND modules trivet::ring)
endif()
if(TARGET trivet_txn)
  list(APPEND sources
       checkers/atomicity_checker.cc
       checkers/isolation_checker.cc
       checkers/told_checker.cc
       conformance/resource_conflicts.cc
       conformance/resource_failed_writes.cc
       conformance/resource_keys.cc
       conformance/resource_limits.cc
       conformance/resource_markers.cc
       conformance/resource_refusals.cc
       conformance/resource_suite.cc
       faults/faulty_resource.cc
       recorder/script.cc
       recorder/txn_recorder.cc)
  list(APPEND modules trivet::txn)
endif()
if(TARGET trivet_shards)
  list(APPEND sources conformance/shard_host_suite.cc conformance/shard_hosts.cc)
  list(APPEND modules trivet::shards)
endif()
if(TARGET trivet_embed)  # KeyValueStore is only a header, so nothing is linked.
  list(APPEND sources
       conformance/key_value_store_suite.cc
       conformance/key_value_survival.cc
       conformance/key_value_trial.cc)
endif()
trivet_library(
  NAME testkit
  SOURCES ${sources}
  PUBLIC_DEPS trivet::host ${modules} absl::any_invocable absl::function_ref
              absl::status absl::statusor absl::time
  PRIVATE_DEPS absl::core_headers absl::memory absl::strings)
if(TARGET trivet_txn)
  target_compile_definitions(trivet_testkit PRIVATE TRIVET_HAS_TXN)
endif()

# SPDX-License-Identifier: Apache-2.0
trivet_test(
  NAME lock_test QUICK
  SOURCES cas_decision_test.cc cas_turns_test.cc clean_stop_test.cc
          cas_lock_backend_test.cc cas_register_test.cc fencing_token_test.cc
          leader_election_test.cc lease_machine_test.cc lease_options_test.cc
          lease_script_test.cc lease_set_test.cc lease_table_test.cc
          lock_backend_test.cc lock_client_every_fault_test.cc
          lock_client_lifetime_test.cc lock_client_release_test.cc
          lock_client_test.cc lock_client_thread_test.cc lock_observer_test.cc
          cas_takeover_test.cc lock_client_wait_test.cc once_per_test.cc
          job_clocks_test.cc shared_format_test.cc shared_lock_test.cc
          client_log_test.cc dead_waiter_test.cc lock_queues_test.cc
          slow_backend_test.cc waiter_cost_test.cc busy_store_test.cc
          blocked_caller_test.cc grace_period_test.cc many_leases_test.cc
          convoy_test.cc support/lease_script.cc
  DEPS trivet::lock trivet::memory trivet::thread absl::flat_hash_set
       absl::strings
  LABELS script
  LONG */LockClientEveryFaultTest.* LeaderElectionTest.InAnyHistory*
       CleanStopTest.TheBackendWaits*)

# The suite must find some of the planted bugs.
trivet_test(
  NAME lock_mutant_test
  SOURCES mutant_test.cc support/lease_script.cc
  DEPS trivet_mutants
  LABELS mutant)

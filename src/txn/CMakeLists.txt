# SPDX-License-Identifier: Apache-2.0
# Two-phase commit: the machines, which are pure, and the drivers around them.
trivet_library(
  NAME txn
  SOURCES admission.cc
          append_watch.cc
          branch_trace.cc
          codec.cc
          commit_counts.cc
          coordinator.cc
          coordinator_machine.cc
          coordinator_replay.cc
          describe.cc
          describe_pending.cc
          log_id.cc
          log_lag.cc
          log_writer.cc
          mailer.cc
          participant.cc
          participant_audits.cc
          participant_horizon.cc
          participant_machine.cc
          participant_opening.cc
          participant_order.cc
          participant_replay.cc
          request_machine.cc
          requests.cc
          resource_claim.cc
          role_problems.cc
          step_hook.cc
          symptoms.cc
          tally.cc
          transaction.cc
          txn_options.cc
          txn_tracker.cc
          vote_cause.cc
          calls/call_desk.cc
          calls/call_format.cc
          calls/call_machine.cc
          calls/coordinator_client.cc
          repair/data_audit.cc
          repair/host_data.cc
          repair/host_log.cc
          repair/log_source.cc
          repair/losses.cc
          repair/repair.cc
          repair/resource_source.cc
          repair/stored_log.cc
          repair/transactions.cc
  PUBLIC_DEPS trivet::host absl::any_invocable absl::btree absl::flat_hash_map
              absl::flat_hash_set absl::function_ref absl::hash absl::inlined_vector
              absl::span absl::status
              absl::statusor absl::strings absl::synchronization absl::time)

# SPDX-License-Identifier: Apache-2.0
# Two-phase commit: the machines, which are pure, and the drivers around them.
trivet_library(
  NAME txn
  HEADERS txn.h
  SOURCES append_order.cc
          codec.cc
          describe.cc
          log_lag.cc
          log_writer.cc
          mailer.cc
          outcome.cc
          route_limits.cc
          request_checks.cc
          resource.cc
          step_hook.cc
          transaction.cc
          txn_options.cc
          vote.cc
          vote_cause.cc
          audit/commit_counts.cc
          audit/markers.cc
          audit/participant_audits.cc
          audit/tally.cc
          calls/call_desk.cc
          calls/call_format.cc
          calls/call_machine.cc
          calls/coordinator_client.cc
          coordinator/coordinator.cc
          coordinator/coordinator_machine.cc
          coordinator/coordinator_replay.cc
          coordinator/log_id.cc
          participant/branch_trace.cc
          participant/participant.cc
          participant/participant_horizon.cc
          participant/participant_lists.cc
          participant/participant_machine.cc
          participant/participant_opening.cc
          participant/participant_order.cc
          participant/participant_replay.cc
          participant/participant_votes.cc
          participant/resource_claim.cc
          repair/data_audit.cc
          repair/own_data.cc
          repair/own_log.cc
          repair/log_source.cc
          repair/losses.cc
          repair/repair.cc
          repair/resource_source.cc
          repair/stored_log.cc
          repair/transactions.cc
          requests/admission.cc
          requests/request_line.cc
          requests/request_machine.cc
          requests/requests.cc
          status/append_watch.cc
          status/bad_frames.cc
          status/describe_pending.cc
          status/role_problems.cc
          status/symptoms.cc
          status/txn_tracker.cc
  PUBLIC_DEPS trivet::host absl::any_invocable absl::btree absl::cord
              absl::flat_hash_map absl::flat_hash_set absl::function_ref
              absl::hash absl::inlined_vector absl::span absl::status
              absl::statusor absl::strings absl::time)

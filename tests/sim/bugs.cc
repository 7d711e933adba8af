// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/bugs.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/mutants/mutant.h"
#include "trivet/testing/sim_main.h"

namespace trivet {
namespace sim {
namespace {

struct Line {
  const char* name;
  const char* scenario;
  uint64_t histories_max;
};

// Read by CMakeLists.txt as well, for a test of each.
constexpr Line kBugs[] = {
    {"vote_before_force", "txn", 5000},
    {"ack_before_durable", "txn", 5000},
    {"forget_before_all_acks", "txn", 5000},
    {"id_reused_after_restart", "txn", 5000},
    {"late_prepare_accepted", "txn", 5000},
    {"second_vote_counted", "txn", 5000},
    {"lazy_commit_record", "txn", 5000},
    {"failed_decision_write_is_abort", "txn", 5000},
    {"inquiry_answered_while_preparing", "txn", 5000},
    {"failed_prepare_write_is_no", "txn", 5000},
    {"caller_told_before_durable", "txn", 5000},
    {"trim_leaves_hole", "txn", 5000},
    {"let_go_before_applied", "txn", 5000},
    {"repeated_commit_not_acked", "txn", 5000},
    {"orphan_scan_aborts_live", "txn", 5000},
    {"operator_abort_as_default", "txn", 5000},
    {"claim_trusts_unsynced", "txn", 5000},
    {"copies_miss_what_is_in_flight", "txn", 5000},
    {"copies_miss_the_owner", "txn", 5000},
    {"deposed_answers", "txn", 5000},
    {"no_memory_votes_read_only", "txn", 5000},
    {"full_disk_votes_no", "txn", 5000},
    {"commit_to_read_only_voter", "txn", 5000},
    {"untold_commit_not_passed", "txn", 5000},
    {"outcome_waits_for_acks", "txn", 5000},
    {"unknown_outcome_untold", "txn", 5000},
    {"damaged_bytes_stop", "txn", 5000},
    {"fenced_append_reported_done", "txn", 5000},
    {"locks_end_with_the_vote", "txn", 5000},
    {"copies_trusted_in_flight", "txn", 5000},
    {"logs_never_compacted", "txn", 5000},
    {"failure_told_as_fencing", "txn", 5000},
    {"failed_apply_is_done", "txn", 5000},
    {"drained_before_acks", "txn", 5000},
    {"verdict_turns_with_the_answer", "txn", 5000},
    {"trimmed_before_horizon", "txn", 5000},
    {"answers_before_replay", "txn", 5000},
    {"append_not_fenced", "txn", 5000},
    {"fenced_append_retried", "txn", 5000},
    {"late_abort_taken", "txn", 5000},
    {"key_lost_on_resend", "keyed_txn", 5000},
    {"mixed_key_votes_commit", "keyed_txn", 5000},
    {"results_in_reverse", "keyed_txn", 5000},
    {"refusal_not_reported", "keyed_txn", 5000},
    {"key_not_passed_on", "keyed_txn", 5000},
    {"result_not_replayed", "keyed_txn", 5000},
    {"result_not_copied", "keyed_txn", 5000},
    {"large_result_accepted", "keyed_txn", 5000},
    {"ack_before_applied", "audited_txn", 5000},
    {"unrecorded_branch_aborted", "audited_txn", 5000},
    {"unknown_commit_stops", "audited_txn", 5000},
    {"missing_branch_is_applied", "audited_txn", 5000},
    {"audit_ignores_count", "audited_txn", 5000},
    {"audit_counts_pending", "audited_txn", 5000},
    {"audit_compares_stale", "audited_txn", 5000},
    {"audit_trusts_new_data", "audited_txn", 5000},
    {"serves_before_audit", "audited_txn", 5000},
    {"audit_request_not_probed", "audited_txn", 5000},
    {"term_not_waived", "audited_txn", 5000},
    {"verdict_not_waived", "audited_txn", 5000},
    {"accept_waives", "audited_txn", 5000},
    {"copied_commit_counts_twice", "audited_txn", 5000},
    {"prepare_ignores_marker", "audited_txn", 5000},
    {"commits_not_named", "ordered_txn", 5000},
    {"recovered_commit_not_named", "ordered_txn", 5000},
    {"named_commit_not_awaited", "ordered_txn", 5000},
    {"early_refusal_is_final", "ordered_txn", 5000},
    {"deposed_refusal_is_final", "ordered_txn", 5000},
    {"doubted_refusal_stored", "ordered_txn", 5000},
    {"plain_refusal_accepted", "repeated_txn", 5000},
    {"refusal_lost_in_restart", "repeated_txn", 5000},
    {"first_ack_ends_wait", "repeated_txn", 5000},
    {"try_outlives_request", "repeated_txn", 5000},
    {"conflict_is_final", "repeated_txn", 5000},
    {"branches_checked_late", "repeated_txn", 5000},
    {"refusal_not_looked_up", "called_txn", 5000},
    {"invalid_call_takes_turns", "called_txn", 5000},
    {"call_copies_overlap", "called_txn", 5000},
    {"call_of_earlier_term_runs", "called_txn", 5000},
    {"call_runs_after_refusal", "called_txn", 5000},
    {"call_trusts_earlier_term", "called_txn", 5000},
    {"db_abort_not_recorded", "database_txn", 5000},
    {"db_rollback_trusted", "database_txn", 5000},
    {"db_begin_row_lasts_a_day", "database_txn", 5000},
    {"db_decision_before_begin_row", "database_txn", 5000},
    {"db_new_server_not_audited", "database_txn", 5000},
    {"db_expired_commit_is_abort", "database_txn", 5000},
    {"db_start_aborts", "database_txn", 5000},
    {"db_exit_leaves_branches", "database_txn", 5000},
    {"db_resource_blocks_recovery", "database_txn", 5000},
    {"file_log_acknowledges_early", "txn_on_files", 5000},
    {"file_log_no_sync_of_new_segment", "txn_on_files", 5000},
    {"file_log_no_directory_sync", "txn_on_files", 5000},
    {"file_log_rolls_without_sync", "txn_on_files", 5000},
    {"file_log_torn_tail_is_damage", "txn_on_files", 5000},
    {"file_log_bit_rot_is_torn_tail", "txn_on_files", 5000},
    {"file_log_ignores_failed_sync", "txn_on_files", 5000},
    {"file_log_syncs_again", "txn_on_files", 5000},
    {"file_log_no_checksum", "txn_on_files", 5000},
    {"file_log_ignores_failed_write", "txn_on_files", 5000},
    {"file_log_read_error_is_the_end", "txn_on_files", 5000},
    {"file_log_lock_name_is_late", "txn_on_files", 5000},
    {"deadline_from_reply", "lock", 5000},
    {"clock_rate_ignored", "lock", 5000},
    {"doubtful_grant_believed", "lock", 5000},
    {"token_change_ignored", "lock", 5000},
    {"late_grant_kept", "lock", 5000},
    {"late_reply_extends", "lock", 5000},
    {"refusal_ignored", "lock", 5000},
    {"cas_watch_from_send", "lock", 5000},
    {"cas_conflict_is_loss", "lock", 5000},
    {"cas_note_never_outdated", "lock", 5000},
    {"second_grant_on_lost_reply", "lock", 5000},
    {"renew_without_owner", "lock", 5000},
    {"release_without_owner", "lock", 5000},
    {"giving_up_keeps_place", "lock", 5000},
    {"pause_unnoticed", "lock", 5000},
    {"stale_token_admitted", "lock", 5000},
    {"awaited_lock_not_renewed", "lock", 5000},
    {"free_lock_renewed", "lock", 5000},
    {"renewal_has_new_token", "lock", 5000},
    {"cas_own_conflict_is_grant", "lock", 5000},
    {"clock_stops_in_suspend", "lock", 5000},
    {"clock_is_set_back", "lock", 5000},
    {"given_up_is_free", "lock", 5000},
    {"loss_not_told", "lock", 5000},
    {"cas_token_only_unique", "lock", 5000},
    {"validity_from_delivery", "lock", 200},
    {"wait_ends_after_two_timers", "lock", 5000},
    {"queue_meets_own_release", "queued_lock", 5000},
    {"queue_keeps_unclaimed_grant", "queued_lock", 5000},
    {"queue_stalls_after_loss", "queued_lock", 5000},
    {"leader_told_at_the_end", "leader_lock", 5000},
    {"leader_told_only_of_loss", "leader_lock", 5000},
    {"leader_releases_at_once", "leader_lock", 5000},
    {"token_t1_counter_falls", "fenced_lock", 5000},
    {"token_t1_starts_at_zero", "fenced_lock", 5000},
    {"token_t2_reads_one_witness", "fenced_lock", 5000},
    {"token_t3_awaits_one_witness", "fenced_lock", 5000},
    {"token_t4_ticket_of_any_grant", "fenced_lock", 5000},
    {"token_t5_outlives_its_lease", "fenced_lock", 5000},
    {"token_t6_lagging_witness", "fenced_lock", 5000},
    {"token_t6_asks_a_majority", "fenced_lock", 5000},
    {"token_t7_tickets_stay", "fenced_lock", 5000},
    {"token_t8_answers_any_list", "fenced_lock", 5000},
    {"token_t8_opens_any_list", "fenced_lock", 5000},
    {"shared_gate_not_checked", "shared_lock", 5000},
    {"shared_writer_misses_slots", "shared_lock", 5000},
    {"shared_limit_ignored", "shared_lock", 5000},
    {"shared_token_of_slot", "shared_lock", 5000},
    {"shared_writer_does_not_wait", "shared_lock", 5000},
    {"shared_watcher_skips_gate", "shared_lock", 5000},
    {"shared_failed_read_is_empty", "shared_lock", 5000},
    {"convoy_pass_outlives_gate", "readers_lock", 5000},
    {"break_frees_lock", "shared_lock", 5000},
    {"cas_break_shortens", "shared_lock", 5000},
    {"once_forgets_periods", "once_lock", 5000},
    {"once_reads_before_lock", "once_lock", 5000},
    {"once_evicts_newest", "once_lock", 5000},
    {"once_marks_before_success", "once_lock", 5000},
    {"once_interval_not_recorded", "once_lock", 5000},
    {"once_mark_stays_short", "once_lock", 5000},
    {"ring_in_order_of_arrival", "ring", 5000},
    {"ring_keeps_points_of_lighter", "ring", 5000},
    {"ring_owners_not_shifted", "ring", 5000},
    {"ring_fingerprint_ignores_weight", "ring", 5000},
    {"ring_points_in_a_row", "ring", 5000},
    {"ring_boundary_is_the_next_ones", "ring", 5000},
};

// Of the scenarios that this build has.
bool IsThere(std::string_view scenario) {
#ifdef TRIVET_SIM_TXN
  if (scenario == "txn" || scenario == "long_txn" || scenario == "torn_txn" ||
      scenario == "txn_on_files" || scenario == "keyed_txn" ||
      scenario == "audited_txn" || scenario == "ordered_txn" ||
      scenario == "repeated_txn" || scenario == "database_txn" ||
      scenario == "called_txn") {
    return true;
  }
#endif
#ifdef TRIVET_SIM_LOCK
  if (scenario == "lock" || scenario == "shared_lock" ||
      scenario == "once_lock" || scenario == "queued_lock" ||
      scenario == "fenced_lock" || scenario == "leader_lock" ||
      scenario == "readers_lock") {
    return true;
  }
#endif
#ifdef TRIVET_SIM_RING
  if (scenario == "ring") return true;
#endif
  return false;
}

}  // namespace

testing::PlantedBugs Bugs() {
  testing::PlantedBugs bugs;
  for (const Line& line : kBugs) {
    if (!IsThere(line.scenario)) continue;
    bugs.bugs.push_back({line.name, line.scenario, line.histories_max});
  }
  bugs.activate = [](std::string_view name) {
    static std::string active;
    active = std::string(name);
    internal::active_mutant = active;
  };
  return bugs;
}

}  // namespace sim
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Histories of a coordinator and two participants with markers. Beside crashes
// and lost messages, each has at most one mishap, at "east" or "bank".
//
//   False alarm  A role stops with kDataLoss, although nothing was lost.
//   Split        The participants differ, or work ran twice, without a loss.
//   Silent       A loss is not reported, or `accept` covers another amount.
//   Unguarded    A term that begins on restored data prepares a branch.
//   Stuck        Once faults have stopped, work is left or nothing commits.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/runbooks.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/codec.h"
#include "src/txn/log_lag.h"
#include "src/txn/outcome.h"
#include "src/txn/peer_table.h"
#include "src/txn/status/role_problems.h"
#include "tests/sim/history.h"
#include "tests/sim/marked_resource.h"
#include "tests/sim/restorable_log.h"
#include "trivet/host/transport.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/faulty_resource.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
namespace sim {

namespace audit_world {
namespace {

using testing::SimHost;

enum Mishap : uint64_t {
  // These lose nothing.
  kNone,
  kTermsWithoutMarkers,
  kParticipantLog,
  kVerdict,  // It may split a transaction, and says so by itself.
  // These may.
  kRollbackByHand,
  kCommitByHand,
  kDataDuringTerm,
  kDataBetweenTerms,
  kCoordinatorLog,
  kCoordinatorLogAndEpoch,
  kMishaps
};

constexpr absl::Duration kStep = absl::Milliseconds(20);
constexpr uint64_t kSteps = 200;
constexpr std::array<const char*, 2> kParticipants = {"east", "west"};

testing::FaultOptions FaultsOf(uint64_t seed) {
  const uint64_t bits = seed / kMishaps;
  testing::FaultOptions faults;
  faults.delay_max = faults.sync_max = absl::Milliseconds(20);
  faults.restart_max = absl::Milliseconds(200);
  faults.delay_tail_max = absl::Seconds(1);
  faults.envelope_loss = (bits & 1U) != 0 ? 0.1 : 0;
  faults.envelope_duplication = (bits & 2U) != 0 ? 0.3 : 0;
  faults.delay_tail = (bits & 4U) != 0 ? 0.2 : 0;
  faults.crash = (bits & 8U) != 0 ? 0.002 : 0;
  faults.power_loss = 0.5;
  return faults;
}

std::set<TxnNumber> CommitsIn(const RestorableLog::Backup& log) {
  internal::PeerTable peers;
  std::set<TxnNumber> commits;
  for (const auto& [index, bytes] : log.records) {
    const TxnRecord record = internal::DecodeRecord(bytes, &peers).value();
    const auto* const commit = std::get_if<CommitDecided>(&record);
    if (commit != nullptr && !internal::HoldsCounts(commit->txn))
      commits.insert(commit->txn.number);
  }
  return commits;
}

class World {
 public:
  explicit World(const HistoryOptions& options)
      : mishap_(static_cast<Mishap>(options.seed % kMishaps)),
        faults_(FaultsOf(options.seed)),
        sim_(options, faults_) {}

  History Run() {
    sim_.AddHost("bank",
                 [this](SimHost& host) { return StartCoordinator(&host); });
    for (const char* const name : kParticipants)
      sim_.AddHost(name,
                   [this](SimHost& host) { return StartParticipant(&host); });
    const uint64_t backup_at = sim_.Draw("backup", 0) % (kSteps / 2);
    const uint64_t mishap_at =
        backup_at + sim_.Draw("mishap", 0) % (kSteps / 2);
    for (uint64_t step = 0; step < kSteps; ++step) {
      if (step == backup_at) Back();
      if (step >= mishap_at && !has_happened_) has_happened_ = Happen();
      if (mishap_ == kTermsWithoutMarkers && step % 40 == 0)
        ChangeRelease(step);
      if (sim_.Draw("begin", step) % 3 == 0 && !is_idle_) Begin();
      Advance(kStep);
    }
    sim_.Calm();
    Advance(absl::Seconds(6));
    Judge();
    History history =
        sim_.Report(violations_, absl::StrCat("mishap ", mishap_));
    history.counters = {
        {"begun", begun_}, {"ended well", told_.size()}, {"alarms", alarms_}};
    return history;
  }

 private:
  struct CoordinatorProcess {
    std::unique_ptr<Coordinator> role;
  };
  struct ParticipantProcess {
    std::unique_ptr<testing::FaultyResource> resource;
    std::unique_ptr<Participant> role;
  };

  std::shared_ptr<void> StartCoordinator(SimHost* host) {
    CoordinatorOptions options;
    options.prepare_timeout = absl::Milliseconds(800);
    options.resend_min = absl::Milliseconds(50);
    options.resend_max = absl::Milliseconds(400);
    logs_["bank"].Attach(host);
    auto role = Coordinator::Open(host->executor(), host->transport(),
                                  &logs_["bank"], "bank", options);
    NoteCoordinator(role.status());
    if (!role.ok()) return nullptr;
    auto process = std::make_shared<CoordinatorProcess>(
        CoordinatorProcess{*std::move(role)});
    host->OnReceive("bank", [to = process->role.get()](Envelope e) {
      to->Receive(std::move(e));
    });
    bank_ = process;
    return process;
  }

  std::shared_ptr<void> StartParticipant(SimHost* host) {
    const std::string name(host->name());
    ParticipantOptions options;
    options.inquire_min = options.horizon_delay = absl::Milliseconds(100);
    options.inquire_max = options.apply_retry_max = options.orphan_scan =
        absl::Milliseconds(400);
    logs_[name].Attach(host);
    auto process = std::make_shared<ParticipantProcess>();
    process->resource = std::make_unique<testing::FaultyResource>(
        host, name, name == "east" ? &east_ : &west_, 0.1);
    auto role =
        Participant::Open(host->executor(), host->transport(), &logs_[name],
                          process->resource.get(), name, options);
    if (!role.ok()) return nullptr;
    process->role = *std::move(role);
    host->OnReceive(name, [to = process->role.get()](Envelope e) {
      to->Receive(std::move(e));
    });
    participants_[name] = process;
    return process;
  }

  void Begin() {
    const auto bank = bank_.lock();
    if (bank == nullptr) return;
    const std::string work = absl::StrCat("work-", ++begun_);
    internal::RoleAccess::Try(
        *bank->role, {{"east", work}, {"west", work}}, {},
        [this, work](const absl::StatusOr<internal::Outcome>& outcome) {
          if (outcome.ok() && outcome->decision == Decision::kCommit)
            told_[work] = outcome->id.number;
        });
  }

  // An operator restarts each participant that stops, and accepts its finding.
  void Advance(absl::Duration span) {
    for (; span > absl::ZeroDuration(); span -= kStep) {
      sim_.RunFor(kStep);
      NoteCoordinator(HealthOf(bank_));
      for (const std::string name : kParticipants) {
        if (absl::Duration& left = downtimes_[name];
            left > absl::ZeroDuration()) {
          left -= kStep;
          if (left <= absl::ZeroDuration()) sim_.FindHost(name)->Restart();
          continue;
        }
        const absl::Status health = HealthOf(participants_[name]);
        if (health.ok()) continue;
        sim_.FindHost(name)->Crash();
        if (absl::IsDataLoss(health)) {
          Alarm(health);
          if (mishap_ == kDataDuringTerm || mishap_ == kDataBetweenTerms)
            ResolveRestoredCommits();
          accepted_ += name == "east" ? east_.Accept() : -west_.Accept();
          // No statement from before the acceptance outlasts the restart.
          if (faults_.delay_tail > 0) {
            downtimes_[name] = faults_.delay_tail_max + 2 * faults_.delay_max;
            continue;
          }
        }
        sim_.FindHost(name)->Restart();
      }
    }
  }

  void NoteCoordinator(const absl::Status& health) {
    if (!absl::IsDataLoss(health) || is_outdated_) return;
    is_outdated_ = true;
    Alarm(health);
    // A commit by hand looks the same as one that the log has lost.
    if (mishap_ < kCoordinatorLog && mishap_ != kCommitByHand)
      violations_.Add("False alarm", health.ToString());
  }

  // `trivet txn accept` asks for this first. It reads the coordinator's log, so
  // it also knows the commits that a crash has kept from their callers.
  void ResolveRestoredCommits() {
    const std::set<TxnNumber> logged = CommitsIn(logs_["bank"].current());
    for (const auto& [number, branch] : data_backup_.prepared) {
      if (east_.data.prepared.count(number) > 0 &&
          (told_.count(branch.work) > 0 || logged.count(number) > 0))
        east_.data.Finish(number, Decision::kCommit);
    }
  }

  template <typename Process>
  static absl::Status HealthOf(const std::weak_ptr<Process>& weak) {
    const auto process = weak.lock();
    return process == nullptr ? absl::OkStatus() : process->role->Health();
  }

  void Alarm(const absl::Status& why) {
    ++alarms_;
    sim_.Note(internal::WithoutRunbook(why.ToString()));
    if (!has_happened_ || mishap_ < kRollbackByHand)
      violations_.Add("False alarm", why.ToString());
  }

  void ChangeRelease(uint64_t step) {
    east_.offers_markers = sim_.Draw("release", step) % 2 == 0;
    sim_.FindHost("east")->Crash();
    sim_.FindHost("east")->Restart();
  }

  const char* victim() const {
    return mishap_ >= kCoordinatorLog ? "bank" : "east";
  }

  void Back() {
    data_backup_ = east_.data;
    log_backup_ = logs_[victim()].current();
  }

  // Returns false if it must wait for a prepared branch.
  bool Happen() {
    sim_.Note("the mishap is due");
    switch (mishap_) {
      case kVerdict:
        return GiveVerdict();
      case kRollbackByHand:
      case kCommitByHand:
        if (east_.data.prepared.empty()) return false;
        east_.data.Finish(
            east_.data.prepared.begin()->first,
            mishap_ == kCommitByHand ? Decision::kCommit : Decision::kAbort);
        return true;
      case kDataDuringTerm:
        east_.data = data_backup_;
        return true;
      case kDataBetweenTerms:
        RestoreDataBetweenTerms();
        return true;
      case kParticipantLog:
      case kCoordinatorLog:
      case kCoordinatorLogAndEpoch:
        return RestoreLog();
      default:
        return true;
    }
  }

  bool GiveVerdict() {
    const auto east = participants_["east"].lock();
    if (east == nullptr || east->role->InDoubt().empty()) return false;
    const Decision decision =
        sim_.Draw("verdict", 0) % 2 == 0 ? Decision::kCommit : Decision::kAbort;
    return east->role->Resolve(east->role->InDoubt().front().id, decision).ok();
  }

  void RestoreDataBetweenTerms() {
    sim_.FindHost("east")->Crash();
    Advance(absl::Milliseconds(100));  // Statements for the last term get lost.
    const auto is_in_backup = [this](const std::string& work) {
      return data_backup_.effects.count(work) > 0 ||
             std::any_of(data_backup_.prepared.begin(),
                         data_backup_.prepared.end(), [&](const auto& branch) {
                           return branch.second.work == work;
                         });
    };
    east_.must_not_prepare =
        faults_.delay_tail == 0 &&
        !std::all_of(east_.data.effects.begin(), east_.data.effects.end(),
                     is_in_backup);
    east_.data = data_backup_;
    sim_.FindHost("east")->Restart();
  }

  bool RestoreLog() {
    if (log_backup_.records.empty()) return true;  // It would be a new log.
    SimHost* const host = sim_.FindHost(victim());
    RestorableLog& log = logs_[victim()];
    if (mishap_ == kCoordinatorLogAndEpoch &&
        log.current().epoch < log_backup_.epoch + 2) {
      if (sim_.Draw("new term", begun_) % 8 != 0) return false;
      host->Crash();
      host->Restart();
      return false;
    }
    host->Crash();
    lost_ = CommitsIn(log.current());
    for (const TxnNumber kept : CommitsIn(log_backup_)) lost_.erase(kept);
    // A new transaction under an old id could take the place of a lost one.
    is_idle_ = mishap_ == kCoordinatorLogAndEpoch;
    if (!is_idle_) log_backup_.epoch = log.current().epoch + 1;
    log.Restore(log_backup_);
    host->Restart();
    return true;
  }

  void Judge() {
    const auto& east = east_.data.effects;
    const auto& west = west_.data.effects;
    for (const auto& [work, number] : told_) {
      const bool is_lost = lost_.count(number) > 0;
      if (east.count(work) > 1 || west.count(work) > 1)
        violations_.Add("Split", work + " has run twice");
      if (is_lost && east.count(work) + west.count(work) > 0 && alarms_ == 0)
        violations_.Add("Silent", "the coordinator's log has lost " + work);
      // A coordinator that has stopped leaves its commits prepared.
      const bool waits = is_outdated_ && west_.data.prepared.count(number) > 0;
      if (mishap_ < kCoordinatorLog && west.count(work) == 0 && !waits)
        violations_.Add("Split", "west lacks " + work);
    }
    if (is_outdated_ || is_idle_) return;
    if (mishap_ < kVerdict && east != west)
      violations_.Add("Split", "east and west differ");
    const int64_t missing =
        static_cast<int64_t>(west.size()) - static_cast<int64_t>(east.size());
    if (mishap_ != kVerdict && missing != accepted_)
      violations_.Add("Silent",
                      absl::StrCat("east lacks ", missing, " commits, and ",
                                   accepted_, " were reported"));
    if (!east_.data.prepared.empty() || !west_.data.prepared.empty())
      violations_.Add("Stuck", "a branch stays prepared");
    const size_t commits = told_.size();
    Begin();
    Advance(absl::Seconds(1));
    if (told_.size() == commits) violations_.Add("Stuck", "nothing commits");
  }

  const Mishap mishap_;
  const testing::FaultOptions faults_;
  const internal::ShortLogLag log_lag_{internal::LogLag{16, 8}};
  testing::Violations violations_;
  MarkedResource east_{&violations_};
  MarkedResource west_{&violations_};
  std::map<std::string, RestorableLog> logs_;
  std::weak_ptr<CoordinatorProcess> bank_;
  std::map<std::string, std::weak_ptr<ParticipantProcess>> participants_;
  std::map<std::string, absl::Duration> downtimes_;  // What is left of them.

  MarkedData data_backup_;
  RestorableLog::Backup log_backup_;
  bool has_happened_ = false;
  bool is_idle_ = false;
  bool is_outdated_ = false;  // The coordinator has stopped for that.
  std::set<TxnNumber> lost_;  // By the coordinator's log.
  std::map<std::string, TxnNumber> told_;  // The work that callers saw commit.
  uint64_t begun_ = 0;
  uint64_t alarms_ = 0;
  int64_t accepted_ = 0;     // What east lacks, less what west does.
  testing::Simulation sim_;  // Last: its processes use all of the above.
};

}  // namespace
}  // namespace audit_world

History RunAuditHistory(const HistoryOptions& options) {
  return audit_world::World(options).Run();
}

}  // namespace sim
}  // namespace trivet

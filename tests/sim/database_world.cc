// SPDX-License-Identifier: Apache-2.0
//
// Histories of DatabaseTransaction. Three services run for up to 39 days,
// through crashes, pauses, lost and late requests, restarts, fail-overs and
// wrong clocks. Their calls block, so other events run nested inside each
// request. Then comes one disaster. A history ends with the deploys of
// deploy_world.cc.
//
// The checked properties have these names:
// * Split: a transaction has committed in part, or its caller was misinformed.
// * Doubt: without a disaster, a decision is unknown or a branch stays
//   prepared.
// * Alarm: without a disaster, a loss is reported.
// * Silent: a lost branch is not reported, although its receipt is still there.
// * Growth: rows remain after the longest retention.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/runbooks.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "tests/sim/deploy_world.h"
#include "tests/sim/history.h"
#include "tests/sim/sql_server.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

namespace database_world {
namespace {

constexpr absl::Duration kDay = absl::Hours(24);

class World {
 public:
  explicit World(const HistoryOptions& options) : sim_(options, {}) {
    for (size_t i = 0; i < servers_.size(); ++i)
      servers_[i].name = absl::StrCat("db", i);
  }

  History Run() {
    for (int step = 0; step < 60; ++step) Step();
    CalmDown();
    CheckOutcomes();
    has_had_disaster_ = true;
    if (!Disaster()) CheckExpiry();
    for (Service& service : services_) service.all = nullptr;
    RunDeploys(&sim_, &violations_);
    History history = sim_.Report(
        violations_, absl::StrCat("1 in ", calm_, " requests is disturbed"));
    history.counters = {{"begun", told_.size()}, {"ended well", commits_}};
    return history;
  }

 private:
  struct Service {
    std::vector<size_t> servers;
    bool has_crashed = false;
    bool is_recovering = false;
    // A commit's first request may begin a span, and other commits then block.
    bool is_first_request = false;
    bool blocks_commits = false;
    int calls = 0;  // In progress.
    std::deque<SqlDatabase> databases = {};
    std::unique_ptr<Databases> all = nullptr;
  };
  struct Told {
    TxnId id;
    std::optional<Decision> decision;
    std::vector<size_t> servers;  // The commit point is the first.
  };

  size_t Pick(size_t count) {
    return static_cast<size_t>(sim_.Draw("choice", draws_++) % count);
  }
  bool IsDisturbed() { return !is_calm_ && Pick(calm_) == 0; }

  // --- Events ----------------------------------------------------------------

  void Step() {
    Service& service = services_[Pick(services_.size())];
    const size_t event = Pick(16);
    if (event < 6) return Commit(&service);
    if (event < 9) return Recover(&service);
    if (event < 10) return Stop(&service);
    if (event < 13) return Wait();
    if (event < 15) return Restart(&servers_[Pick(servers_.size())]);
    DeliverLateRequests();
  }

  void Wait() {
    constexpr std::array kSeconds = {1,  6,    6,         50,
                                     70, 7200, 2 * 86400, 31 * 86400};
    const absl::Duration time = absl::Seconds(kSeconds[Pick(kSeconds.size())]);
    if (now_ + time < 36 * kDay) Pass(time);
  }

  void Pass(absl::Duration time) {
    sim_.Note(absl::FormatDuration(time) + " pass");
    now_ += time;
    for (SqlServer& server : servers_) server.clock += time;
  }

  void Restart(SqlServer* server) {
    server->Restart();
    server->is_up = Pick(8) != 0;
    server->generation += Pick(3) / 2;
    server->clock = now_ + absl::Seconds(Pick(2) * Pick(7200));
    sim_.Note(absl::StrCat(server->name,
                           server->is_up ? " restarts" : " is down",
                           " in generation ", server->generation));
  }

  void DeliverLateRequests() {
    for (const auto& effect : std::exchange(late_, {})) effect();
  }

  absl::Status Send(Service* service, SqlServer* server,
                    const std::function<void()>& effect, bool may_be_late) {
    const bool is_first = std::exchange(service->is_first_request, false);
    if (!service->has_crashed && depth_ < 2 && IsDisturbed()) {
      ++depth_;
      if (is_first) service->blocks_commits = true;
      for (size_t events = 1 + Pick(5); events > 0; --events) Step();
      if (is_first) service->blocks_commits = false;
      --depth_;
    }
    enum { kReplyLost, kRequestLost, kLate, kCrash, kAnswered };
    const size_t fate = IsDisturbed() ? Pick(kAnswered) : size_t{kAnswered};
    service->has_crashed |= fate == kCrash;
    if (service->has_crashed || !server->is_up)
      return absl::UnavailableError("no connection");
    if (fate == kAnswered || fate == kReplyLost) effect();
    if (fate == kLate && may_be_late) late_.push_back(effect);
    return fate == kAnswered ? absl::OkStatus()
                             : absl::UnavailableError("no answer");
  }

  // --- Services --------------------------------------------------------------

  // Returns whether it runs.
  bool Start(Service* service) {
    if (service->has_crashed) Stop(service);
    if (service->all != nullptr || service->calls > 0)
      return service->all != nullptr && !service->has_crashed;
    service->has_crashed = false;
    service->databases.clear();
    std::vector<Database*> databases;
    databases.reserve(service->servers.size());
    for (const size_t server : service->servers) {
      databases.push_back(&service->databases.emplace_back(
          &servers_[server], [this, service](const auto&... request) {
            return Send(service, request...);
          }));
    }
    const internal::RecoverySources sources = {
        [this] {
          return internal::RecoveryTime() + absl::ToChronoSeconds(now_);
        },
        absl::StrCat(std::string(16, 'a'),
                     absl::Hex(++processes_, absl::kZeroPad16))};
    DatabasesOptions options;
    options.recovery_interval = absl::InfiniteDuration();
    options.event_log = &silent_;
    internal::RecoverySourcesOfThisThread() = &sources;
    service->all = std::make_unique<Databases>(databases, options);
    internal::RecoverySourcesOfThisThread() = nullptr;
    return true;
  }

  static void Stop(Service* service) {
    if (service->calls > 0) return;
    ++service->calls;
    service->all = nullptr;
    --service->calls;
  }

  void Commit(Service* service) {
    if (service->blocks_commits || !Start(service)) return;
    ++service->calls;
    DatabaseTransaction txn(service->all.get());
    Told told;
    const size_t count = service->servers.size();
    const size_t first = Pick(4) / 3;
    for (size_t i = first; i < first + count; ++i) {
      SqlDatabase& database = service->databases[i % count];
      told.servers.push_back(service->servers[i % count]);
      txn.Join(&database, [&] { return database.Begin(Pick(5) == 0); })
          .IgnoreError();  // CommitOrError has it.
    }
    service->is_first_request = true;
    const absl::Status status = txn.CommitOrError();
    told.id = txn.id();
    sim_.Note(told.id.ToString() + ": " +
              internal::WithoutRunbook(status.ToString()));
    if (status.ok() || absl::IsDataLoss(status)) {
      told.decision = Decision::kCommit;
    } else if (absl::IsAborted(status) || absl::IsFailedPrecondition(status)) {
      told.decision = Decision::kAbort;
    } else if (!absl::IsUnknown(status)) {
      violations_.Add("Doubt", status.ToString());
    }
    told_.push_back(std::move(told));
    --service->calls;
  }

  void Recover(Service* service) {
    if (service->is_recovering || !Start(service)) return;
    ++service->calls;
    service->is_recovering = true;
    sim_.Note("recovery: " +
              internal::WithoutRunbook(service->all->Recover().ToString()));
    service->is_recovering = false;
    --service->calls;
    if (has_had_disaster_) return;
    for (const auto& branch : service->all->Status().unfinished) {
      const std::string text =
          branch.id.ToString() + ": " + branch.last_error.ToString();
      if (absl::IsDataLoss(branch.last_error)) violations_.Add("Alarm", text);
      if (absl::IsFailedPrecondition(branch.last_error))
        violations_.Add("Doubt", text);
    }
  }

  // --- The end ---------------------------------------------------------------

  // Runs one recovery in a new process that has all databases.
  Databases& RunShortJob() {
    Stop(&services_[2]);
    Recover(&services_[2]);
    return *services_[2].all;
  }

  // A service without db2 expires rows before db2 is recovered.
  void CalmDown() {
    is_calm_ = true;
    for (Service& service : services_) Stop(&service);
    DeliverLateRequests();
    for (SqlServer& server : servers_) {
      server.Restart();
      server.is_up = true;
    }
    Pass(Pick(2) == 0 ? 2 * kDay : absl::Hours(3));
    Recover(&services_.front());
  }

  void CheckOutcomes() {
    Databases& job = RunShortJob();
    if (!job.Health().ok()) violations_.Add("Doubt", job.Health().ToString());
    for (Told& told : told_) {
      const TxnId& id = told.id;
      std::optional<Decision>& decision = told.decision;
      const SqlServer& commit_point = servers_[told.servers[0]];
      // A paused recovery can replace an expired commit row by an abort row;
      // see the gaps in src/parts/databases/DESIGN.md.
      const auto row = commit_point.rows.find(id);
      const bool is_replaced = decision == Decision::kCommit &&
                               row != commit_point.rows.end() &&
                               !row->second.parts.has_value();
      const auto asked = job.OutcomeOf(id);
      const std::optional<Decision> answer = asked.value_or(std::nullopt);
      if (!decision.has_value()) decision = answer;
      if (answer.has_value() && answer != decision && !is_replaced)
        violations_.Add("Split", id.ToString() + " has two outcomes");
      // Only an abort may stay unknown, and only if no span vouches for it.
      if (!decision.has_value() && absl::IsFailedPrecondition(asked.status()) &&
          (!internal::HasSpan(id) ||
           internal::GenerationOf(id) != commit_point.generation))
        decision = Decision::kAbort;
      if (decision == Decision::kCommit) ++commits_;
      for (const size_t i : told.servers) {
        const std::string branch = id.ToString() + " in " + servers_[i].name;
        if (!decision.has_value() || servers_[i].prepared.count(id) > 0) {
          violations_.Add("Doubt", branch);
        } else if ((servers_[i].committed.count(id) > 0) !=
                   (decision == Decision::kCommit)) {
          violations_.Add("Split", branch);
        }
      }
    }
  }

  // A server goes back in time for one commit. Returns whether it has.
  bool Disaster() {
    if (told_.empty()) return false;
    const Told& told = told_[Pick(told_.size())];
    const TxnId& id = told.id;
    SqlServer& commit_point = servers_[told.servers[0]];
    SqlServer& server = servers_[told.servers[1]];
    const bool has_row = commit_point.rows.count(id) > 0;
    // The others are the gaps in src/parts/databases/DESIGN.md.
    const bool has_evidence =
        has_row ? commit_point.rows[id].parts.has_value()
                : internal::HasSpan(id) &&
                      internal::GenerationOf(id) == commit_point.generation;
    if (!has_evidence || server.committed.erase(id) == 0) return false;
    server.Restart();
    if (has_row && Pick(2) == 0) {
      Recover(&services_[2]);
      if (services_[2].all->Lost().size() != 1 ||
          RunShortJob().Lost().size() != 1)
        violations_.Add("Silent", id.ToString());
      return true;
    }
    server.prepared[id] = server.clock - kDay;
    RunShortJob();
    if (server.committed.count(id) + server.prepared.count(id) == 0)
      violations_.Add("Split",
                      id.ToString() + " was restored, and then rolled back");
    return true;
  }

  void CheckExpiry() {
    Pass(41 * kDay);
    RunShortJob();
    for (const SqlServer& server : servers_) {
      for (const auto& [id, row] : server.rows)
        violations_.Add("Growth", id.ToString());
    }
  }

  testing::Simulation sim_;  // For its draws and its trace.
  testing::Violations violations_;
  const EventLog silent_{[](const LogEvent&) {}, LogEvent::Level::kOff};
  uint64_t draws_ = 0;
  const size_t calm_ = size_t{12} << Pick(4);
  bool is_calm_ = false;
  bool has_had_disaster_ = false;
  int depth_ = 0;
  absl::Duration now_;
  uint64_t processes_ = 0;
  uint64_t commits_ = 0;
  std::array<SqlServer, 3> servers_;
  std::vector<std::function<void()>> late_;
  std::vector<Told> told_;
  std::array<Service, 3> services_ = {Service{{0, 1}}, Service{{0, 2}},
                                      Service{{0, 1, 2}}};
};

}  // namespace
}  // namespace database_world

History RunDatabaseHistory(const HistoryOptions& options) {
  return database_world::World(options).Run();
}

}  // namespace sim
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/cluster/sim/history.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/sim/list_checker.h"
#include "tests/parts/cluster/sim/sim_cluster.h"
#include "tests/support/refusal_checker.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/history.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace {

constexpr char kAllNodes[] = "abcd";
constexpr int kBursts = 4;
constexpr int kCallsPerBurst = 30;
constexpr int kClients = 4;
constexpr int kFinalRepeats = 8;
constexpr int kLargeRows = 10;

// Adds verbs for rows that are so large that a change needs several pages.
// "#ROW" writes such a row, and "=ROW" checks it.
absl::StatusOr<std::string> RunHistoryVerb(Rows& rows,
                                           const std::string& work) {
  if (work[0] != '#' && work[0] != '=') return RunListVerb(rows, work);
  const std::string row = work.substr(1);
  const std::string value = row + std::string(300'000, '.');
  if (work[0] == '#') rows.Put(row, value);
  if (rows.Get(row) != value) return absl::NotFoundError(row + " is lost");
  return "";
}

bool IsWrongError(const absl::Status& status) {
  return absl::IsAlreadyExists(status) || absl::IsInvalidArgument(status) ||
         absl::IsInternal(status) || absl::IsDataLoss(status) ||
         absl::IsUnimplemented(status);
}

// Ranks the results of two calls of one request by how much they tell the
// checker. A cancelled call may commit later than any other.
int WeightOf(const Cluster::Results& results) {
  const absl::Status& status = results.status();
  if (IsWrongError(status)) return 3;
  if (status.ok() || absl::IsFailedPrecondition(status)) return 2;
  return absl::IsCancelled(status) ? 1 : 0;
}

class ClusterHistory {
 public:
  explicit ClusterHistory(const testing::HistoryOptions& options)
      : random_(options.seed), world_(DrawFaults(options.seed), options) {
    world_.options.host.work = [this](Rows& rows, const std::string& work) {
      if (sim().Elapsed() < handlers_fail_until_)
        return Cluster::Result(absl::UnavailableError("try again"));
      return RunHistoryVerb(rows, work);
    };
    world_.drops = [this](const Frame& frame) { return Delays(frame); };
    // The extra percent allows for a node whose clock is slow.
    record_.late_commit_max =
        world_.options.host.coordinator.prepare_timeout * 1.01;
  }

  testing::History Run() {
    world_.Start(kAllNodes);
    BeginChange(Pick({"ab", "abc", "abcd"}));
    // Faults may delay the bootstrap for longer. The clients then start anyway.
    sim()
        .RunUntil([&] { return finished_list_ > 0; }, absl::Seconds(20))
        .IgnoreError();
    if (!favors_forwarding_ && Draw(6) == 0) WriteLargeRows();
    for (int i = 0; i < kBursts && violations_.empty(); ++i) RunBurst();
    if (violations_.empty()) Settle();
    if (violations_.empty()) Audit();
    if (violations_.empty()) CheckThatARestoreIsNoticed();
    testing::History history =
        sim().Report(violations_, absl::StrCat("rows=", rows_));
    history.counters = counters_;
    return history;
  }

 private:
  using Answer = std::function<void(const Cluster::Results&)>;

  testing::Simulation& sim() { return world_.sim(); }
  size_t Draw(size_t count) { return random_.Next() % count; }
  template <typename T>
  T Pick(std::initializer_list<T> choices) {
    return choices.begin()[Draw(choices.size())];
  }
  absl::Duration UpTo(absl::Duration most) {
    return most * (1 + Draw(1000)) / 1000;
  }
  char AnyOf(const std::string& nodes) { return nodes[Draw(nodes.size())]; }
  static std::string RowName(size_t index) {
    return absl::StrCat("row", index);
  }

  template <typename Goal>
  void ExpectSoon(const std::string& what, Goal goal) {
    const absl::Duration end = sim().Elapsed() + absl::Minutes(3);
    while (!goal()) {
      if (sim().Elapsed() > end)
        return violations_.Add("progress", "waited in vain for " + what);
      sim().RunFor(absl::Milliseconds(50));
    }
  }

  // --- Faults ---------------------------------------------------------------

  testing::FaultOptions DrawFaults(uint64_t seed) {
    testing::FaultOptions faults;
    if (!favors_forwarding_) faults = testing::FaultOptions::Swarm(seed);
    faults.host_loss = 0;  // Rows have no replicas.
    faults.crash /= 8;     // One request passes dozens of crash points.
    faults.power_loss = 0.7;
    faults.delay_max = absl::Milliseconds(Pick({0, 1, 5, 20, 75}));
    faults.delay_min = faults.delay_max * Pick({0.0, 0.5, 1.0});
    faults.delay_tail_max = absl::Seconds(Pick({1, 12}));
    return faults;
  }

  // These faults follow the calls, so that they strike while a node is busy.
  void Disturb() {
    const char node = Draw(2) == 0 ? favorite_ : AnyOf(kAllNodes);
    const absl::Duration soon = UpTo(absl::Milliseconds(Pick({3, 100})));
    const absl::Duration down = UpTo(absl::Milliseconds(Pick({10, 1500})));
    std::string nodes = kAllNodes;
    for (size_t i = Draw(3); i > 0; --i) nodes.erase(Draw(nodes.size()), 1);

    auto& host = world_.host(node);
    if (host.Strikes("timed power loss", 0.01))
      world_.After(soon, [this, node, down] { CutPower(node, down); });
    if (host.Strikes("clean stop", 0.01)) Stop(node, down);
    if (host.Strikes("failing handlers", 0.01))
      handlers_fail_until_ = sim().Elapsed() + down;
    if (finished_list_ > 0 && host.Strikes("change of nodes", 0.02))
      BeginChange(nodes);
  }

  // Late copies are the danger of forwarding, and the network alone makes few.
  // Returns true if only the late copy arrives.
  bool Delays(const Frame& frame) {
    const bool is_try = frame.kind == Frame::kForwardedTries;
    if (!is_try && frame.kind != Frame::kTryAnswers) return false;
    if (is_try) ++counters_["forwarded frames"];
    const char sender = frame.from[0];
    std::vector<Frame>& answers = answers_to_[is_try ? frame.from : frame.to];
    if (!is_try) answers.push_back(frame);
    if (is_try && !answers.empty() &&
        world_.host(sender).Strikes("old answer", 0.5)) {
      world_.After(
          absl::ZeroDuration(),
          [this, old = answers[Draw(answers.size())]] { world_.Deliver(old); });
    }
    if (!world_.host(sender).Strikes("late copy", 0.3)) return false;
    const absl::Duration delay =
        UpTo(absl::Milliseconds(Pick({300, 1000, 4000})));
    world_.After(delay, [this, frame] { world_.Deliver(frame); });
    if (is_try && world_.host(sender).Strikes("stop after a try", 0.1)) {
      if (Draw(2) == 0) handlers_fail_until_ = sim().Elapsed() + delay / 2;
      world_.After(absl::ZeroDuration(),
                   [this, sender, delay] { Stop(sender, delay / 2); });
    }
    return Draw(3) == 0;
  }

  void CutPower(char node, absl::Duration down) {
    world_.host(node).PowerLoss();
    world_.After(down, [this, node] { world_.Start({node}); });
  }

  void Stop(char node, absl::Duration down) {
    if (!world_.Runs(node)) return;
    const auto close = [this, node, down,
                        start = world_.host(node).starts()](bool is_clean) {
      if (world_.host(node).starts() != start) return;
      is_closing_cleanly_ = is_clean;
      world_.Close(node);
      is_closing_cleanly_ = false;
      CutPower(node, down);
    };
    world_[node].StopAsync(
        absl::Seconds(2), [this, close](const absl::Status& stopped) {
          world_.After(absl::ZeroDuration(),
                       [close, stopped] { close(stopped.ok()); });
        });
  }

  // The new list replaces a change that has not reached its cutover.
  void BeginChange(std::string nodes) {
    members_ = std::move(nodes);
    sim().Note(absl::StrCat("list ", ++list_, ": ", members_));
    PressForChange(list_);
  }

  void PressForChange(uint64_t list) {
    constexpr absl::Duration kInterval = absl::Seconds(2);
    if (list != list_ || list == finished_list_) return;
    world_.After(kInterval, [this, list] { PressForChange(list); });
    for (const char node : std::string(kAllNodes)) {
      if (!world_.Runs(node)) continue;
      world_[node].SetNodesAsync(SimCluster::ListOf(list, members_), kInterval,
                                 [this, list](const absl::Status& status) {
                                   if (!status.ok() || list <= finished_list_)
                                     return;
                                   finished_list_ = list;
                                   if (list > 1)
                                     ++counters_["finished changes"];
                                 });
    }
  }

  // --- Clients --------------------------------------------------------------

  void WriteLargeRows() {
    for (int i = 0; i < kLargeRows; ++i) {
      const std::string row = absl::StrCat("large", i);
      const char via = AnyOf(members_);
      if (!world_.Runs(via)) continue;
      if (world_.Request(via, row, {{row, "#" + row}}).ok())
        checks_of_large_rows_.push_back({row, "=" + row});
    }
  }

  // Most calls of a burst go to one node, so that its links stay busy.
  void RunBurst() {
    favorite_ = AnyOf(members_);
    pause_max_ =
        absl::Milliseconds(Pick({1, 30, favors_forwarding_ ? 60 : 300}));
    calls_left_ = kCallsPerBurst * (favors_forwarding_ ? 2 : 1);
    clients_ = kClients;
    for (int i = 0; i < kClients; ++i) CallSoon("");
    ExpectSoon("the end of a call", [&] { return clients_ == 0; });
    sim().RunFor(UpTo(absl::Milliseconds(Pick({10, 2000}))));
  }

  // Makes a client's next call, which repeats `key` unless that is empty.
  void CallSoon(const std::string& key) {
    world_.After(UpTo(pause_max_), [this, key] {
      if (calls_left_ == 0) {
        --clients_;
        return;
      }
      const bool is_usual = key.empty() && Draw(3) > 0;
      const char via =
          is_usual ? favorite_ : AnyOf(Draw(8) > 0 ? members_ : kAllNodes);
      if (!world_.Runs(via)) return CallSoon(key);
      --calls_left_;
      if (Draw(16) == 0) CallWithBadInput(via);
      Call(via, key.empty() ? ChooseKey() : key);
      if (!favors_forwarding_ || Draw(3) == 0) Disturb();
    });
  }

  std::string ChooseKey() {
    if (!idle_keys_.empty() && Draw(8) == 0) return TakeIdleKey();
    const bool is_read = Draw(4) == 0;
    std::string key =
        absl::StrCat(is_read ? "r" : "k", record_.requests.size());
    std::set<std::string> rows;
    const bool has_one_row = is_read || (favors_forwarding_ && Draw(5) > 0);
    for (int i = has_one_row ? 1 : Pick({1, 1, 1, 2, 3}); i > 0; --i)
      rows.insert(RowName(Draw(rows_)));
    std::vector<Part>& parts = record_.requests[key].parts;
    for (const std::string& row : rows) {
      const bool reads = is_read || (!parts.empty() && Draw(3) == 0);
      const std::string verb = {reads ? '?' : AnyOf("++++++++%%%!")};
      parts.push_back({row, absl::StrCat(verb, row, " ", key)});
    }
    return key;
  }

  static bool IsRead(const std::string& key) { return key[0] == 'r'; }

  std::string TakeIdleKey() {
    std::swap(idle_keys_[Draw(idle_keys_.size())], idle_keys_.back());
    std::string key = std::move(idle_keys_.back());
    idle_keys_.pop_back();
    return key;
  }

  void Call(char via, const std::string& key) {
    const std::vector<Part>& parts = record_.requests[key].parts;
    const absl::Duration timeout =
        UpTo(absl::Milliseconds(Pick({20, 500, 3000, 3000, 8000})));
    std::string note = absl::StrCat("call on ", std::string{via}, ":");
    for (const Part& part : parts) absl::StrAppend(&note, " ", part.work);
    sim().Note(note);
    const Answer done =
        [this, key, begin = sim().Elapsed()](const Cluster::Results& results) {
          Record(key, begin, results);
          const bool is_known =
              results.ok() || absl::IsFailedPrecondition(results.status());
          if (IsRead(key)) return CallSoon("");
          if (!is_known && Draw(favors_forwarding_ ? 2 : 4) > 0)
            return CallSoon(key);
          idle_keys_.push_back(key);
          CallSoon("");
        };
    if (MayBeRefusedForAWhile(parts) && Draw(2) == 0)
      return CommitWithACopy(via, key, timeout, done);
    if (!IsRead(key)) return Commit(via, key, timeout, done);
    world_[via].ReadAsync(parts[0], timeout, [done](Cluster::Result list) {
      if (!list.ok()) return done(list.status());
      done(std::vector<std::string>{*std::move(list)});
    });
  }

  static bool MayBeRefusedForAWhile(const std::vector<Part>& parts) {
    return std::any_of(parts.begin(), parts.end(),
                       [](const Part& part) { return part.work[0] == '%'; });
  }

  void Commit(char via, const std::string& key, absl::Duration timeout,
              const Answer& done) {
    if (!world_.Runs(via)) return done(absl::UnavailableError("down"));
    world_[via].CommitAsync(
        key, record_.requests[key].parts, timeout,
        [this, key, done](const Cluster::Results& results) {
          refusals_.Told(key, results.status());
          // After a clean stop, not even a cancelled call may commit late.
          if (is_closing_cleanly_ && absl::IsCancelled(results.status()))
            return done(absl::UnavailableError("stopped cleanly"));
          done(results);
        });
  }

  // Also sends a delayed copy of the call through any member. When both calls
  // have ended, `done` gets the result that says more.
  void CommitWithACopy(char via, const std::string& key, absl::Duration timeout,
                       const Answer& done) {
    ++counters_["delayed copies"];
    const auto first = std::make_shared<std::optional<Cluster::Results>>();
    const Answer join = [first, done](const Cluster::Results& results) {
      std::optional<Cluster::Results>& other = *first;
      if (!other.has_value()) {
        other = results;
        return;
      }
      done(WeightOf(results) > WeightOf(*other) ? results : *other);
    };
    Commit(via, key, timeout, join);
    world_.After(UpTo(absl::Milliseconds(Pick({3, 100, 500}))),
                 [this, key, timeout, join] {
                   Commit(AnyOf(members_), key, timeout, join);
                 });
  }

  // No fault may make a node accept, or crash on, an invalid request.
  void CallWithBadInput(char via) {
    std::string key = "invalid";
    std::vector<Part> parts = {AppendTo(RowName(Draw(rows_)), key)};
    const size_t mistake = Draw(4);
    if (mistake == 0) key.clear();
    if (mistake == 1) parts.clear();
    if (mistake == 2) parts[0].group.clear();
    if (mistake == 3) parts[0].work.resize(1 << 20);
    const auto done = [this](const Cluster::Results& results) {
      const absl::Status& status = results.status();
      if (absl::IsInvalidArgument(status)) {
        ++counters_["invalid requests"];
      } else if (!absl::IsCancelled(status) && !absl::IsUnavailable(status)) {
        violations_.Add("result", "an invalid request: " + status.ToString());
      }
    };
    world_[via].CommitAsync(key, parts, SimCluster::kTimeout, done);
  }

  void Record(const std::string& key, absl::Duration begin,
              const Cluster::Results& results) {
    RecordedRequest& request = record_.requests[key];
    const absl::Status& status = results.status();
    const std::string text = absl::StrCat(key, " ends: ", status.ToString());
    sim().Note(text);
    if (IsWrongError(status)) violations_.Add("result", text);
    if (!status.ok()) {
      ++counters_[absl::IsFailedPrecondition(status) ? "refusals"
                                                     : "unknown results"];
    } else if (!request.calls.empty()) {
      ++counters_["confirmed repeats"];
    } else if (IsRead(key)) {
      ++counters_["reads"];
    } else {
      ++counters_[request.parts.size() > 1 ? "commits in several groups"
                                           : "commits in one group"];
    }
    request.calls.push_back({begin, sim().Elapsed(), results});
  }

  // --- The end --------------------------------------------------------------

  bool IsAtRest(char node) {
    if (!world_.Runs(node)) return false;
    const ClusterStatus status = world_[node].Status();
    return status.host.health.ok() && status.list.number == list_ &&
           status.stage == ClusterStatus::Stage::kSteady &&
           status.host.coordinator.unfinished.empty() &&
           status.host.participant.unfinished.empty();
  }

  void Settle() {
    sim().Calm();
    // The last delayed frames must arrive before the rows are read.
    sim().RunFor(std::max(record_.late_commit_max,
                          world_.host('a').faults().delay_tail_max));
    ExpectSoon("the change", [&] { return finished_list_ == list_; });
    for (const char node : members_)
      ExpectSoon(std::string("node ") + node, [&] { return IsAtRest(node); });
  }

  void Audit() {
    for (int i = 0; i < kFinalRepeats && !idle_keys_.empty(); ++i) {
      const std::string key = TakeIdleKey();
      const absl::Duration begin = sim().Elapsed();
      const Cluster::Results results =
          world_.Request(AnyOf(members_), key, record_.requests[key].parts);
      refusals_.Told(key, results.status());
      Record(key, begin, results);
      if (!results.ok() && !absl::IsFailedPrecondition(results.status()))
        return violations_.Add("progress", results.status().ToString());
    }
    for (size_t i = 0; i < rows_; ++i) {
      const Cluster::Result list = world_.Read(AnyOf(members_), RowName(i));
      if (!list.ok())
        return violations_.Add("progress", list.status().ToString());
      record_.final_lists[RowName(i)] = *list;
      const std::vector<std::string> keys =
          absl::StrSplit(*list, ' ', absl::SkipEmpty());
      for (const std::string& key : keys) refusals_.Committed(key);
    }
    for (const Part& check : checks_of_large_rows_) {
      const absl::Status status =
          world_.Request(AnyOf(members_), "check", {check}).status();
      if (!status.ok()) violations_.Add("result", status.ToString());
    }
    CheckLists(record_, &violations_);
    for (const LogEvent& event : world_.events) {
      if (event.level == LogEvent::Level::kError)
        violations_.Add("false alarm", event.ToString());
    }
  }

  // The restore loses only requests that could all have been forwarded.
  void CheckThatARestoreIsNoticed() {
    const char owner = members_[0];
    const std::string row = world_.NewGroupOn(owner);
    const auto append = [&](const std::string& key) {
      const Cluster::Results results =
          world_.Request(members_[1], key, {AppendTo(row, key)});
      if (!results.ok())
        violations_.Add("progress", results.status().ToString());
    };
    append("kept");
    sim().RunFor(absl::Seconds(1));
    const KeyValueStore::Entries backup = world_.BackUp(owner);
    for (const char* const key : {"lost", "gone"}) append(key);
    world_.Restore(owner, backup);
    ExpectSoon("the report of a restore", [&] {
      return !world_.Runs(owner) || absl::IsDataLoss(world_[owner].Health());
    });
  }

  internal::SplitMix64 random_;
  // Nodes forward only while their commits succeed. So half of the histories
  // have only the faults that follow the calls, and few transfers.
  const bool favors_forwarding_ = Draw(2) == 0;
  const size_t rows_ = Pick<size_t>({3, 8, 16});
  ListHistory record_;
  std::vector<Part> checks_of_large_rows_;
  testing::Violations violations_;
  RefusalChecker refusals_{&violations_};
  std::map<std::string, uint64_t> counters_;

  absl::Duration handlers_fail_until_;
  bool is_closing_cleanly_ = false;
  std::map<std::string, std::vector<Frame>> answers_to_;

  uint64_t list_ = 0;
  uint64_t finished_list_ = 0;
  std::string members_;  // These are the nodes of the latest list.

  char favorite_ = 'a';
  absl::Duration pause_max_;
  int calls_left_ = 0;
  int clients_ = 0;
  std::vector<std::string> idle_keys_;  // No client is using these keys.

  SimCluster world_;  // It is last, because its destructor runs callbacks.
};

}  // namespace

testing::History RunClusterHistory(const testing::HistoryOptions& options) {
  return ClusterHistory(options).Run();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

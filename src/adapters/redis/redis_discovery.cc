// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_discovery.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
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
#include "absl/time/time.h"
#include "src/adapters/redis/redis_choice.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_topology.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kUrgentInterval = absl::Milliseconds(200);
constexpr absl::Duration kSentinelInterval = absl::Seconds(1);
constexpr absl::Duration kClusterInterval = absl::Seconds(30);
constexpr absl::Duration kDistantSentinelWait = absl::Seconds(2);
constexpr absl::Duration kNodeTimeoutMin = absl::Milliseconds(500);
constexpr uint32_t kUrgentRoundsPerServer = 3;

}  // namespace

RedisDiscovery::RedisDiscovery(const RedisOptions* options, PollLoop* loop,
                               Listener listener)
    : options_(*options),
      loop_(loop),
      listener_(std::move(listener)),
      any_node_{RedisTarget::Configured(*options)} {
  for (const Endpoint& server : any_node_.target.endpoints)
    listed_.push_back({{any_node_.target.role, {server}}});
  for (Source& source : listed_) asked_.push_back(&source);
}

void RedisDiscovery::ConfirmSoon(bool skips_pause) {
  urgent_ = true;
  if (skips_pause) was_urgent_ = false;
}

void RedisDiscovery::RefreshSoon() {
  has_failure_ = true;
  if (!urgent_.exchange(true)) loop_->Wake();
}

std::vector<std::string> RedisDiscovery::warnings() {
  const MutexLock lock(&mu_);
  return warnings_;
}

PollLoop::Wait RedisDiscovery::Next() {
  if (in_round_) return {-1, 0, round_ends_at_};
  const absl::Duration usual =
      asks_sentinels() ? kSentinelInterval : kClusterInterval;
  if (urgent_ && !was_urgent_) return {-1, 0, round_ends_at_};
  return {-1, 0, round_ends_at_ + (urgent_ ? kUrgentInterval : usual)};
}

void RedisDiscovery::Ready(int /*events*/) {
  if (in_round_) return EndRound();
  BeginRound();
}

// --- Asking ------------------------------------------------------------------

void RedisDiscovery::BeginRound() {
  const bool is_urgent = urgent_.exchange(false);
  was_urgent_ = is_urgent;
  const bool switches = has_failure_.exchange(false) && asked_.size() == 1 &&
                        ++urgent_rounds_ % kUrgentRoundsPerServer == 0;
  std::vector<Source*> idle;
  for (Source* const source : asked_) {
    // A silent Sentinel's last answer keeps counting until requests to the
    // master fail. Otherwise an outdated Sentinel would win whenever the others
    // restart.
    if (!asks_sentinels() || (is_urgent && !source->error.ok()))
      source->topology.reset();
    if (!std::exchange(source->is_asked, true)) idle.push_back(source);
  }
  in_round_ = true;
  round_began_at_ = PollLoop::Now();
  round_ends_at_ = MonotonicTime::InfiniteFuture();
  for (Source* const source : idle) {
    if (source->client == nullptr) {
      source->client =
          std::make_shared<RedisClient>(&options_, source->target, loop_);
      loop_->Add(source->client);
    }
    if (switches && !HasRefused(*source)) source->client->SwitchServer();
    source->asked_at = round_began_at_;
    Ask(source);
  }
}

// Whether a listed server has answered with an error. SwitchServer would only
// reconnect to that same server, and hide its error from the callers meanwhile.
bool RedisDiscovery::HasRefused(const Source& source) const {
  return &source != &any_node_ && !source.error.ok() &&
         !absl::IsUnavailable(source.error);
}

void RedisDiscovery::Ask(Source* source) {
  if (asks_sentinels()) return AskSentinel(source);
  RedisRequest request{nullptr, {"CLUSTER", "SLOTS"}};
  // Writes may be waiting for this round, and another node can answer it. The
  // timeout doubles if all nodes are slow.
  if (source == &any_node_)
    request.timeout = std::max(kNodeTimeoutMin, 2 * answer_took_);
  source->client->Run(
      std::move(request),
      [this, source](const absl::StatusOr<RedisReply>& reply) {
        if (absl::IsUnimplemented(reply.status())) {
          return OnAnswer(source,
                          absl::UnimplementedError(absl::StrCat(
                              source->target.Name(), " is not a cluster node (",
                              reply.status().message(),
                              "); for a single server, use redis://HOST, and "
                              "for a proxy in front of shards, "
                              "redis://HOST?prefix={trivet}")));
        }
        if (!reply.ok()) return OnAnswer(source, reply.status());
        OnAnswer(source, RedisAddressReader{options_, source->client->host()}
                             .FromCluster(**reply));
      });
}

// During a failover, SENTINEL MASTER has the new epoch with the old address.
// The last command has the new address, and so is never older than the epoch.
void RedisDiscovery::AskSentinel(Source* source) {
  const auto state = std::make_shared<std::vector<RedisReply>>();
  for (const char* const command : {"MASTER", "REPLICAS"}) {
    source->client->Run({nullptr, {"SENTINEL", command, options_.master_name}},
                        [state](absl::StatusOr<RedisReply> reply) {
                          if (reply.ok()) state->push_back(*std::move(reply));
                        });
  }
  source->client->Run(
      {nullptr, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", options_.master_name}},
      [this, source, state](const absl::StatusOr<RedisReply>& reply) {
        if (!reply.ok()) return OnAnswer(source, reply.status());
        auto topology =
            RedisAddressReader{options_, source->client->host()}.FromSentinel(
                **reply);
        source->hides_state = topology.ok() && state->size() < 2;
        if (topology.ok() && !source->hides_state)
          ReadSentinelState(*state->at(0), *state->at(1), &*topology);
        OnAnswer(source, std::move(topology));
      });
}

void RedisDiscovery::OnAnswer(Source* source,
                              absl::StatusOr<RedisTopology> topology) {
  source->is_asked = false;
  source->error = topology.status();
  if (topology.ok()) {
    source->topology = *std::move(topology);
  } else if (absl::IsNotFound(topology.status())) {
    source->topology.reset();
    source->error =
        Permanent(WithContext(source->target.Name(), topology.status()));
  }
  if (!in_round_) return;
  const MonotonicTime now = PollLoop::Now();
  answer_took_ = now - source->asked_at;
  const auto is_asked = [](const Source* one) { return one->is_asked; };
  if (std::none_of(asked_.begin(), asked_.end(), is_asked)) {
    round_ends_at_ = now;
  } else if (source->error.ok()) {
    round_ends_at_ =
        std::min(round_ends_at_,
                 now + (LacksSentinels() ? kDistantSentinelWait : kStagger));
  }
}

bool RedisDiscovery::LacksSentinels() const {
  if (!asks_sentinels() || chosen_.masters.empty()) return false;
  const auto answers = std::count_if(
      listed_.begin(), listed_.end(),
      [this](const Source& one) { return AnswerInThisRound(one) != nullptr; });
  return 2 * static_cast<size_t>(answers) < listed_.size();
}

// --- Choosing ----------------------------------------------------------------

void RedisDiscovery::EndRound() {
  in_round_ = false;
  round_ends_at_ = PollLoop::Now();
  const bool asked_all = asked_.back() != &any_node_;
  absl::StatusOr<RedisAnswers> best = ChooseOwnInstallation();
  if (best.ok() && asks_sentinels()) best = ChooseMaster(*best);
  if (!best.ok()) {
    RefreshSoon();
    if (!asked_all && IsForeign(any_node_)) {
      for (Source& source : listed_) asked_.push_back(&source);
      any_node_.client->SwitchServer();
    }
    return listener_(best.status());
  }
  chosen_ = *best->front().topology;
  if (asks_sentinels()) MergeReplicas();
  for (const auto& [name, master] : chosen_.masters) {
    chosen_.views[name].standing = StandingOfChosen();
    chosen_.views[name].asked_at = round_began_at_;
  }
  if (asked_all) Report();
  if (!asks_sentinels()) AskOneNodeFromNowOn();
  listener_(chosen_);
}

const RedisTopology* RedisDiscovery::AnswerInThisRound(
    const Source& source) const {
  if (source.is_asked || source.asked_at < round_began_at_ ||
      !source.error.ok() || IsForeign(source) || !source.topology.has_value())
    return nullptr;
  return &*source.topology;
}

// Each Sentinel learns of a change to the replicas at another time.
void RedisDiscovery::MergeReplicas() {
  RedisMasterView merged;
  for (const Source& source : listed_) {
    const RedisTopology* const answer = AnswerInThisRound(source);
    if (answer == nullptr || !answer->HasSameMasterAs(chosen_)) continue;
    for (const auto& [name, view] : answer->views) merged.Merge(view);
    merged.replicas.erase(chosen_.MasterNames());  // It was just promoted.
    chosen_.views[chosen_.MasterNames()] = merged;
  }
}

// Only the Sentinel that runs a failover knows of it from the start, so all
// Sentinels must answer to confirm a master. A cluster needs no such check,
// because it tells the old master about a failover.
RedisMasterView::Standing RedisDiscovery::StandingOfChosen() const {
  using Standing = RedisMasterView::Standing;
  if (!asks_sentinels()) return Standing::kConfirmed;
  size_t agreeing = 0;
  std::set<std::string> distinct;  // Two addresses may lead to one Sentinel.
  size_t known = 0;
  bool is_hidden = false;
  for (const Source& source : listed_) {
    const RedisTopology* const answer = AnswerInThisRound(source);
    if (answer == nullptr) continue;
    if (answer->is_promoting && answer->epoch == chosen_.epoch)
      return Standing::kFailingOver;
    if (answer->HasSameMasterAs(chosen_)) {
      ++agreeing;
      distinct.insert(source.client->run_id());
    }
    known = std::max(known, answer->sentinels);
    is_hidden = is_hidden || source.hides_state;
  }
  if (2 * agreeing < listed_.size()) return Standing::kUnknown;
  return !is_hidden && distinct.size() >= known ? Standing::kConfirmed
                                                : Standing::kConfirmedBySome;
}

// Once an installation is chosen, only a majority of the listed servers can
// replace it, as after a rebuild. One answer is not enough, because a listed
// address may have been reassigned to a server of another installation.
absl::StatusOr<RedisAnswers> RedisDiscovery::ChooseOwnInstallation() const {
  RedisAnswers answers;
  for (const Source* const source : asked_) {
    // any_node_ may have asked a listed server, which must not vote twice.
    if (source->topology.has_value() &&
        (source != &any_node_ || !IsForeign(*source)))
      answers.push_back({source->target.Name(), &*source->topology});
  }
  if (answers.empty()) return ErrorOfAll();
  absl::StatusOr<RedisAnswers> most = ChooseInstallation(answers);
  const bool is_majority = most.ok() && 2 * most->size() > listed_.size();
  if (chosen_.masters.empty() || is_majority) return most;
  RedisAnswers known = AnswersFrom(chosen_, answers);
  if (!known.empty()) return known;
  return absl::UnavailableError(
      answers[0].server +
      " is in another installation than before; remove it from the list, or "
      "restart this program to use that one");
}

bool RedisDiscovery::IsForeign(const Source& source) const {
  return source.topology.has_value() && !chosen_.IsSameAs(*source.topology);
}

absl::Status RedisDiscovery::ErrorOfAll() const {
  absl::Status error =
      absl::UnavailableError("no node of the Redis Cluster has answered");
  bool all_are_permanent = true;
  for (const Source* const source : asked_) {
    if (!IsPermanent(error) && !source->error.ok()) error = source->error;
    all_are_permanent = all_are_permanent && IsPermanent(source->error);
  }
  return ErrorOfAllServers(error, all_are_permanent);
}

// An outdated Sentinel causes no warning, because each failover leaves one
// outdated for a moment.
void RedisDiscovery::Report() {
  std::vector<std::string> warnings;
  for (Source& source : listed_) {
    std::string problem;
    if (IsForeign(source)) {
      problem =
          " is in another installation than the other listed servers; remove "
          "it from the list";
      warnings.push_back(source.target.Name() + problem);
    } else if (source.is_asked) {
      problem = " has not answered in time";
    } else if (source.error.ok() && source.topology.has_value() &&
               source.topology->epoch < chosen_.epoch) {
      problem = " has an older config-epoch than another Sentinel";
    }
    if (source.hides_state) {
      warnings.push_back(source.target.Name() +
                         " hides its config-epoch or its replicas, so a "
                         "failover can give a lock two holders; "
                         "allow +sentinel|master +sentinel|replicas");
    }
    if (std::exchange(source.logged, problem) != problem && !problem.empty() &&
        options_.log != nullptr)
      options_.log({ConnectionEvent::Kind::kServerSkipped,
                    source.target.Name() + problem});
  }
  const MutexLock lock(&mu_);
  warnings_.swap(warnings);
}

// The listed nodes may all be replaced over time.
void RedisDiscovery::AskOneNodeFromNowOn() {
  std::map<std::string, Endpoint> others = chosen_.masters;
  others.insert(chosen_.replicas.begin(), chosen_.replicas.end());
  std::vector<Endpoint> nodes;
  for (Source& source : listed_) {
    if (!IsForeign(source)) {
      nodes.push_back(source.target.endpoints[0]);
      others.erase(nodes.back().ToString());
    }
    if (source.client == nullptr || source.client->is_loading()) continue;
    source.client->Close(absl::UnavailableError("not needed any more"));
    source.client = nullptr;
  }
  for (const auto& [name, node] : others) nodes.push_back(node);
  if (any_node_.client == nullptr) {
    any_node_.client =
        std::make_shared<RedisClient>(&options_, any_node_.target, loop_);
    loop_->Add(any_node_.client);
  }
  any_node_.client->SetEndpoints(std::move(nodes));
  asked_ = {&any_node_};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

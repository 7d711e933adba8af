// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/replica_node.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/internal/simulated_process.h"
#include "src/internal/wait.h"
#include "src/parts/embed/assumptions.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/rows/group_rule.h"  // IWYU pragma: keep
#include "src/parts/replicas/access.h"
#include "src/parts/replicas/call_machine.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/outbox.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/store_driver.h"
#include "src/parts/shards/table/key_hash.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

Reply Destroyed() {
  return {0, absl::StatusCode::kCancelled, "the ReplicatedRows was destroyed"};
}

absl::Status Stopping() {
  return absl::UnavailableError("the node is stopping");
}

bool IsHello(const std::string& message) {
  return Unpack<Hello>(message).has_value();
}

std::set<std::string> LiveNodesWithCopies(const ShardReport& table) {
  std::set<std::string> nodes;
  for (const ShardReport::Member& node : table.nodes) {
    if (node.is_live && node.copies > 0) nodes.insert(node.id);
  }
  return nodes;
}

CallMachine::Find FindWith(const ShardRouter& router) {
  return [router](const std::string& group) {
    ShardRouter::Route route = router.Find(group);
    return std::pair(std::move(route.node), route.seen);
  };
}

}  // namespace

ReplicaNode::ReplicaNode(Executor* executor, const ShardRouter& router,
                         ReplicatedOptions options, const Access& access)
    : Pump(executor, CallMachine(options.shards.shards, FindWith(router))),
      options_(std::move(options)),
      access_(access),
      rule_hash_(internal::KeyHash(Seal(options_.groups))),
      router_(router),
      log_(options_.shards.event_log, "embed",
           "node " + internal::Quoted(options_.name)) {}

absl::Status ReplicaNode::Start(VersionedStore* table, LockBackend* locks,
                                KeyValueStore* store) {
  internal::SimulatedProcess* simulated = nullptr;
  if (access_.store_thread == nullptr)
    simulated = internal::Simulator::ProcessOf(executor());
  absl::Status reserved = reservation_.TakeStore(store, simulated);
  if (!reserved.ok()) return reserved;
  if (simulated != nullptr) {
    thread_ = simulated->NewExecutor();
  } else if (access_.store_thread == nullptr) {
    auto thread = ThreadExecutor::Create({1});
    if (!thread.ok()) return thread.status();
    thread_ = *std::move(thread);
  }
  store_ = std::make_shared<StoreDriver>(
      thread_ != nullptr ? thread_.get() : access_.store_thread, store,
      Settings{options_.name, options_.work, options_.groups, shards(),
               options_.key_retention, options_.log_bytes, access_.piece_bytes},
      access_.seed,
      [this](std::vector<Letter> letters) { Send(std::move(letters)); },
      [this](std::string name, std::string message) {
        Warn(std::move(name), std::move(message));
      });
  store_->set_simulated(simulated);
  auto loaded = internal::Block<absl::Status>([&](const auto& done) {
    if (thread_ == nullptr || simulated != nullptr) return done(store_->Load());
    thread_->Post([this, done] { done(store_->Load()); });
  });
  if (!loaded.ok()) return loaded;
  options_.shards.local = store_.get();
  auto node = ShardNode::Join(executor(), table, locks, store_.get(),
                              {options_.name, options_.weight, options_.zone},
                              options_.shards);
  if (!node.ok()) return node.status();
  node_ = *std::move(node);
  store_->set_node(node_.get());
  CallBack([this] { Watch(); });
  return absl::OkStatus();
}

void ReplicaNode::Shutdown() {
  if (store_ != nullptr) store_->Close();
  Close();
  CancelAll();
  node_ = nullptr;
  thread_ = nullptr;
  reservation_.Release();  // A running callback may keep this object alive.
}

// --- Calls ------------------------------------------------------------------

uint64_t ReplicaNode::Register(ReplyDone done) {
  const internal::MutexLock lock(&mu_);
  calls_[++last_call_] = std::move(done);
  return last_call_;
}

// Cancels a call that starts while the ReplicatedRows is being destroyed. The
// call is only registered here, and CancelAll runs `done` later. If `done` ran
// here, a callback that retries its request would recurse until the stack
// overflows.
//
// In a forked child, `done` does run here, for two reasons. CancelAll runs only
// in the destructor, which the child must not call. And registering the call
// would lock the mutex, which a thread of the parent may have held during
// fork().
void ReplicaNode::Cancel(ReplyDone done) {
  if (IsForked()) return std::move(done)(Destroyed());
  Register(std::move(done));
}

// The callback of a cancelled call can start further calls, so this method
// loops until no call is left. kCallsDuringDestructionMax ends the loop if a
// callback retries for ever.
void ReplicaNode::CancelAll() {
  const auto take_calls = [this] {
    const internal::MutexLock lock(&mu_);
    return std::exchange(calls_, {});
  };
  std::map<uint64_t, ReplyDone> calls = take_calls();
  size_t further_calls = 0;
  while (!calls.empty() && further_calls <= kCallsDuringDestructionMax) {
    for (auto& [call, done] : calls) std::move(done)(Destroyed());
    calls.clear();  // Destroying a callback can start further calls too.
    calls = take_calls();
    further_calls += calls.size();
  }
}

void ReplicaNode::Finish(Reply reply) {
  CallBack([this, last = std::move(reply)]() mutable {
    ReplyDone done;
    {
      const internal::MutexLock lock(&mu_);
      done = std::move(calls_.extract(last.call).mapped());
    }
    std::move(done)(std::move(last));
  });
}

void ReplicaNode::Call(absl::Status valid, Request request,
                       absl::Duration timeout, ReplyDone done) {
  if (!IsOpen()) return Cancel(std::move(done));
  request.call = Register(std::move(done));
  if (timeout <= absl::ZeroDuration())
    valid.Update(internal::InvalidValue(
        "timeout", absl::FormatDuration(timeout), "positive"));
  if (is_stopping_) valid.Update(Stopping());
  if (node_->HasStopped())
    valid.Update(absl::UnavailableError(
        absl::StrCat("the node has stopped: ", node_->Health().message())));
  if (!valid.ok())
    return Finish({request.call, valid.code(), std::string(valid.message())});
  timeout = std::min(timeout, CallTimeMax(options_.key_retention));
  Enqueue(CallMachine::Called{std::move(request), executor()->Now() + timeout});
}

void ReplicaNode::Perform(Effects& effects) {
  for (Reply& reply : effects.finished) {
    if (reply.code == absl::StatusCode::kDeadlineExceeded &&
        !router_.Health().ok())
      absl::StrAppend(&reply.text, "; ", router_.Health().message());
    Finish(std::move(reply));
  }
  Send(std::move(effects.letters));
  if (!effects.reads_table || !IsOpen()) return;
  router_.Refresh([weak = weak_from_this(), this] {
    if (const auto self = weak.lock()) OnTableRead();
  });
}

void ReplicaNode::OnTableRead() {
  {
    const internal::MutexLock lock(&mu_);
    if (cluster_.empty()) cluster_ = router_.Report().cluster;
  }
  Enqueue(CallMachine::TableRead{});
}

void ReplicaNode::Stop(absl::Duration timeout, ReplyDone done) {
  if (!IsOpen()) return Cancel(std::move(done));
  is_stopping_ = true;
  node_->PrepareStop();
  AwaitStop(Register(std::move(done)), executor()->Now() + timeout);
}

// This method polls, because a ShardNode does not announce that it is ready to
// stop.
void ReplicaNode::AwaitStop(uint64_t call, MonotonicTime deadline) {
  constexpr absl::Duration kStopPoll = absl::Milliseconds(10);
  CallBackAfter(kStopPoll, [this, call, deadline] {
    if (node_->IsReadyToStop() && Inspect(std::mem_fn(&CallMachine::is_idle)))
      return Finish({call, absl::StatusCode::kOk, ""});
    if (executor()->Now() < deadline) return AwaitStop(call, deadline);
    Finish({call, absl::StatusCode::kDeadlineExceeded,
            "calls are unfinished, or the other nodes have not taken over; it "
            "is safe to stop"});
  });
}

// --- Letters ----------------------------------------------------------------

void ReplicaNode::Send(std::vector<Letter> letters) {
  std::vector<Letter> own;
  bool needs_flush = false;
  {
    const internal::MutexLock lock(&mu_);
    const bool was_empty = outgoing_.empty();
    for (Letter& letter : letters)
      (letter.node == options_.name ? own : outgoing_)
          .push_back(std::move(letter));
    needs_flush = was_empty && !outgoing_.empty();
  }
  if (needs_flush) CallBack([this] { Flush(); });
  Receive(std::move(own));
}

void ReplicaNode::Flush() {
  if (!IsOpen()) return;
  std::vector<Letter> letters;
  Bundle bundle = {options_.name, "", "", rule_hash_};
  {
    const internal::MutexLock lock(&mu_);
    letters.swap(outgoing_);
    bundle.cluster = cluster_;
  }
  const MonotonicTime now = executor()->Now();
  for (Letter& letter : letters) {
    Outbox& outbox =
        outboxes_.try_emplace(letter.node, now, access_.piece_bytes)
            .first->second;
    outbox.Add(now, std::move(letter));
  }
  for (auto next = outboxes_.begin(); next != outboxes_.end();) {
    for (Outbox::Messages& messages : next->second.TakeBundles(now)) {
      bundle.to = next->first;
      bundle.messages = std::move(messages);
      bundle.messages.push_back(Pack(Hello()));
      options_.send(bundle.to, Seal(bundle));
      if (!IsOpen()) return;  // The user's `send` may destroy the node.
    }
    next =
        next->second.IsAbandoned(now) ? outboxes_.erase(next) : std::next(next);
  }
}

void ReplicaNode::OnPong(const std::string& node, uint64_t ping) {
  const auto outbox = outboxes_.find(node);
  if (outbox == outboxes_.end() || !IsOpen()) return;
  store_->NoteRoundTrip(node, outbox->second.OnPong(executor()->Now(), ping));
  Flush();
}

// Returns why this node must drop the messages in `bundle`, or "" if it can
// accept them. Also records whether the sender and this node have the same
// GroupRule, which maps a row's key to its partition key.
std::string ReplicaNode::WhyForeign(const Bundle& bundle) {
  if (bundle.to != options_.name)
    return "is for node " + internal::Quoted(bundle.to) +
           "; check that node's address";
  {
    const internal::MutexLock lock(&mu_);
    if (!cluster_.empty() && !bundle.cluster.empty() &&
        bundle.cluster != cluster_)
      return "is for another cluster; check the sender's addresses and URL";
    if (bundle.rule_hash == rule_hash_) {
      with_other_rule_.erase(bundle.from);
      return "";
    }
    with_other_rule_.insert(bundle.from);
  }
  // Tell the other node that the two GroupRules differ. Any reply does that,
  // because every bundle carries the hash of its sender's rule. So reply with a
  // Hello, a message that only names this node's release. A bundle that
  // contains only a Hello gets no reply, because the two nodes would otherwise
  // exchange Hellos for ever.
  if (!std::all_of(bundle.messages.begin(), bundle.messages.end(), IsHello))
    Send({{bundle.from, Pack(Hello())}});
  return "has another GroupRule; give all nodes the same `groups`";
}

bool ReplicaNode::Deliver(std::string_view bytes) {
  std::optional<Bundle> bundle = Unseal<Bundle>(bytes);
  std::string why = "a message is damaged; deliver each one whole";
  if (bundle.has_value()) why = WhyForeign(*bundle);
  if (!bundle.has_value() || !why.empty()) {
    if (bundle.has_value())
      why = absl::StrCat("a message from node ", internal::Quoted(bundle->from),
                         " ", why);
    Warn("bad_message", std::move(why));
    return false;
  }
  std::vector<Letter> letters;
  for (std::string& message : bundle->messages) {
    if (const auto hint = Unpack<Hint>(message)) node_->Heard(hint->version);
    letters.push_back({bundle->from, std::move(message)});
  }
  Receive(std::move(letters));
  return true;
}

void ReplicaNode::Receive(std::vector<Letter> letters) {
  std::vector<Event> events;
  std::vector<Letter> for_store;
  for (Letter& letter : letters) {
    std::optional<Reply> reply = Unpack<Reply>(letter.bytes);
    if (reply.has_value() && reply->call >= kFirstPing) {
      CallBack(
          [this, node = letter.node, id = reply->call] { OnPong(node, id); });
    } else if (reply.has_value()) {
      events.emplace_back(*std::move(reply));
    } else if (const std::optional<Ping> ping = UnpackPing(letter.bytes)) {
      // Answer the ping here rather than on the store's thread, so that the
      // ping measures only the network's delay.
      Send({LetterTo(letter.node,
                     Reply{ping->id, absl::StatusCode::kUnavailable, ""})});
      store_->NoteRoundTrip(letter.node, ping->round_trip);
    } else if (const auto hint = Unpack<Hint>(letter.bytes)) {
      events.emplace_back(*hint);
    } else if (!IsHello(letter.bytes)) {
      for_store.push_back(std::move(letter));
    }
  }
  if (!for_store.empty()) store_->Receive(std::move(for_store));
  if (!events.empty()) EnqueueAll(std::move(events));
}

// --- Health -----------------------------------------------------------------

ReplicatedStatus ReplicaNode::Status() const {
  ReplicatedStatus status = store_->Status();
  if (node_->HasStopped()) status.health = node_->Health();
  if (is_stopping_) status.health.Update(Stopping());
  {
    const internal::MutexLock lock(&mu_);
    status.health.Update(health_of_rule_);
  }
  status.health.Update(node_->Health());
  return status;
}

// Decides whether this node is unhealthy because its GroupRule differs from
// that of other nodes. Correctly configured nodes see the mismatch too, but one
// misconfigured node must not make them all unhealthy. So a node compares its
// rule only with the rules of the *holders*, the live nodes that hold replicas.
// A holder is unhealthy if at least half of the holders have a different rule.
// Any other node is unhealthy if even one holder has a different rule.
void ReplicaNode::CheckRulesOfPeers() {
  std::vector<Letter> pings;
  {
    const internal::MutexLock lock(&mu_);
    health_of_rule_ = absl::OkStatus();
    if (with_other_rule_.empty()) return;
    const std::set<std::string> holders = LiveNodesWithCopies(router_.Report());
    for (const std::string& node : std::exchange(with_other_rule_, {})) {
      if (holders.count(node) == 0) continue;
      with_other_rule_.insert(node);
      // Ping the other node, because its answer carries the hash of its current
      // GroupRule. Once that GroupRule has been corrected, the hash will match
      // this node's own.
      pings.push_back({node, PackPing({UINT64_MAX, {}}), UINT64_MAX});
    }
    if (!pings.empty() && (holders.count(options_.name) == 0 ||
                           2 * pings.size() >= holders.size())) {
      health_of_rule_ = absl::FailedPreconditionError(
          absl::StrCat("this node's GroupRule differs from that of node ",
                       internal::Quoted(pings.front().node),
                       ", so they drop each other's messages; restart this "
                       "node with the same `groups` as the others"));
    }
  }
  Send(std::move(pings));
  // Make the CallMachine read the shard table again, so that the next call of
  // this method has a current list of holders. A Hint with the highest possible
  // version forces that read.
  Enqueue(Hint{UINT64_MAX});
}

// Any thread may call this method, but only the executor may use `log_`.
void ReplicaNode::Warn(std::string name, std::string message) {
  CallBack([this, event = std::move(name), text = std::move(message)] {
    log_.Note(executor()->Now(), LogEvent::Level::kWarning, event, text);
  });
}

void ReplicaNode::Watch() {
  CallBackAfter(internal::kProblemPoll, [this] { Watch(); });
  // The CallMachine first reads the shard table when it receives an event. Send
  // it a Ticked, so that it reads the table even if the user makes no request.
  Enqueue(CallMachine::Ticked{});
  log_.Update(executor()->Now(), store_->Problems());
  CheckRulesOfPeers();
  Flush();  // Deletes unused outboxes, even if this node sends nothing.
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

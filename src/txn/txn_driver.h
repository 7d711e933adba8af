// SPDX-License-Identifier: Apache-2.0
//
// TxnDriver: the base class of the coordinator's and the participant's drivers.
// It performs the effects that both roles have, decodes envelopes and keeps the
// counters. The *runner* is the thread that currently steps the machine and
// performs its effects; see Pump.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_TXN_DRIVER_H_
#define TRIVET_SRC_TXN_TXN_DRIVER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/txn/append_order.h"
#include "src/txn/codec.h"
#include "src/txn/log_writer.h"
#include "src/txn/mailer.h"
#include "src/txn/route_limits.h"
#include "src/txn/shared_peers.h"
#include "src/txn/status/append_watch.h"
#include "src/txn/status/bad_frames.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "src/txn/status/txn_tracker.h"
#include "src/txn/step_hook.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The interfaces that the host has passed to a role, and the role's address.
struct TxnPorts {
  Executor* executor;
  Transport* transport;
  LogStore* log;
  std::string address;
  // These three may be null. DescribeLoss explains `own_remedy`.
  const EventLog* event_log;
  TxnObserver* observer;
  const char* own_remedy;
};

// Returns a seed that differs between roles and between restarts, but is
// reproducible in a simulation.
inline uint64_t JitterSeed(std::string_view address, Epoch epoch) {
  return SplitMix64::Mix(SplitMix64::Mix(epoch) ^ Crc32c(address));
}

inline PeerId CoordinatorOf(const TxnMessage& message) {
  return std::visit(
      [](const auto& m) {
        using M = std::decay_t<decltype(m)>;
        if constexpr (std::is_same_v<M, HorizonRequest> ||
                      std::is_same_v<M, HorizonNotice>) {
          return m.coordinator;
        } else {
          return m.txn.coordinator;
        }
      },
      message);
}

template <typename Machine>
class TxnDriver : public Pump<Machine> {
 public:
  using Event = typename Machine::Event;

  absl::Status Health() const {
    if (this->IsForked()) {
      return absl::FailedPreconditionError(
          "this coordinator or participant was opened before fork(); open a "
          "new one with its own log in the child");
    }
    const MutexLock lock(&mu_);
    return health_;
  }
  void OnStop(absl::AnyInvocable<void() &&> callback) {
    if (this->IsForked()) return;
    {
      const MutexLock lock(&mu_);
      if (health_.ok()) return on_stop_.push_back(std::move(callback));
    }
    this->CallBack(std::move(callback));
  }
  TxnCounters Counters() const {
    if (this->IsForked()) return {};
    const MutexLock lock(&mu_);
    return counters_;
  }

  // Returns whether the callback of an earlier Drain has run or is about to.
  bool HasDrained() const {
    const MutexLock lock(&mu_);
    return drains_.empty();
  }

  // Returns the part of the report that both roles share.
  virtual RoleReport Describe() const {
    RoleReport report;
    report.status.health = Health();
    if (!this->IsOpen()) return report;
    const std::vector<PendingBranch> pending = this->Inspect(
        [](const Machine& machine) { return machine.Unfinished(); });
    DescribePending(pending, this->executor()->Now(), peers_, *transport_,
                    address_, symptoms_, &report);
    if (!report.status.health.ok()) return report;
    appends_.Warn(this->executor()->Now(), &report);
    bad_frames_.Warn(this->executor()->Now(), &report);
    return report;
  }

  // Call Start once, after a shared_ptr has taken ownership of the driver.
  void Start() {
    // The first step runs inside this call, and notes the time from which the
    // recovered transactions age. Before that step, they would look stuck.
    this->Enqueue(Ticked{});
    if (problem_log_.Accepts(LogEvent::Level::kError))
      PollProblems(absl::ZeroDuration());
  }

 protected:
  TxnDriver(const TxnPorts& ports, Epoch epoch, Mailer::Peers peers,
            PeerTable table, Machine machine, StepHook<Machine> hook)
      : Pump<Machine>(ports.executor, std::move(machine)),
        hook_(std::move(hook)),
        transport_(ports.transport),
        address_(ports.address),
        peers_(std::move(table)),
        own_remedy_(ports.own_remedy),
        symptoms_(ports.own_remedy),
        log_writer_(ports.log, epoch, this->call_watch()),
        mailer_(ports.transport, ports.address, peers, this->call_watch()),
        problem_log_(ports.event_log, "txn", "role " + Quoted(ports.address)),
        tracker_(ports.address, ports.observer, ports.event_log) {
    this->LogSlowCalls(&problem_log_,
                       "all of this role's transactions and timeouts");
  }

  const std::string& address() const { return address_; }
  const Transport& transport() const { return *transport_; }
  RouteLimits& route_limits() { return mailer_.limits(); }
  // The time of the machine's latest step. Only the runner may call this.
  MonotonicTime stepped_at() const { return stepped_at_; }
  Symptoms& symptoms() { return symptoms_; }
  const Symptoms& symptoms() const { return symptoms_; }
  SharedPeers& peers() { return peers_; }
  const SharedPeers& peers() const { return peers_; }

  void Count(uint64_t TxnCounters::*counter, size_t by = 1) {
    if (by == 0) return;
    const MutexLock lock(&mu_);
    counters_.*counter += by;
  }

  // Performs the writes, messages and trim. Perform must call this method
  // before any other call into the host's code, because such a call may destroy
  // the role, and Write does not check IsOpen.
  void WriteAndSend(const TxnEffects& effects) {
    if (!effects.writes.empty()) Write(effects.writes);
    if (!effects.messages.empty()) Send(effects.messages);
    if (effects.trim_before != 0 && this->IsOpen()) {
      log_writer_.Trim(effects.trim_before);
    }
  }

  // Sends the last messages of a machine that has stopped, without its writes.
  void SendOnly(const TxnEffects& effects) {
    if (!effects.messages.empty()) Send(effects.messages);
  }

  bool is_observed() const { return tracker_.is_on(); }
  void Observe(TxnId id, std::string participant, TxnStep step) {
    this->CallBack([this, now = this->executor()->Now(), id = std::move(id),
                    participant = std::move(participant),
                    step = std::move(step)] {
      tracker_.Report(now, id, participant, step);
    });
  }
  // REQUIRES: the pump is closed.
  void EndObservations() {
    if (is_observed()) tracker_.EndAll(this->executor()->Now());
  }

  // Returns why the machine has stopped, with the owner's advice after a loss.
  absl::Status ErrorOfStop(const absl::Status& why,
                           const std::string& loss) const {
    if (own_remedy_ == nullptr || loss.empty()) return why;
    return absl::DataLossError(loss + own_remedy_);
  }

  void Stop(const absl::Status& why) {
    // Log first, because the host may exit as soon as it sees `why`.
    LogStop(problem_log_, why);
    std::vector<absl::AnyInvocable<void() &&>> callbacks;
    {
      const MutexLock lock(&mu_);
      health_ = why;
      callbacks.swap(on_stop_);
    }
    for (auto& callback : callbacks) this->CallBack(std::move(callback));
  }

  // Keeps `done` until the role's Perform calls CompleteDrains.
  void AwaitDrained(absl::AnyInvocable<void() &&> done) {
    {
      const MutexLock lock(&mu_);
      if (this->IsOpen()) drains_.push_back(std::exchange(done, nullptr));
    }
    if (done != nullptr) return this->CallBack(std::move(done));
    this->Enqueue(Ticked{});
  }
  void CompleteDrains() {
    std::vector<absl::AnyInvocable<void() &&>> drains;
    {
      const MutexLock lock(&mu_);
      drains.swap(drains_);
    }
    for (auto& done : drains) this->CallBack(std::move(done));
  }

  // Decodes an envelope and enqueues `to_event(message)` for each message.
  // `resolve` is a CoordinatorResolver.
  template <typename Resolve, typename ToEvent>
  void HandleEnvelope(const Envelope& envelope, Resolve resolve,
                      ToEvent to_event) {
    if (this->IsForked()) return;
    Count(&TxnCounters::envelopes_received);
    if (envelope.to != address_) {
      Count(&TxnCounters::misaddressed);
      return;
    }
    // The number of frames that `resolve` has rejected. It updates the counters
    // for those frames itself.
    size_t refused = 0;
    // The frames of an envelope nearly always name the same coordinator, so the
    // last name and its PeerId are cached.
    std::string_view last_name;
    std::optional<PeerId> peer;
    DecodedPayload decoded = DecodePayload(
        envelope.payload,
        [&](std::string_view coordinator) -> std::optional<PeerId> {
          if (peer.has_value() && coordinator == last_name) return peer;
          last_name = coordinator;
          peer = resolve(coordinator);
          if (!peer.has_value()) ++refused;
          return peer;
        });
    if (decoded.dropped > refused) {
      Count(&TxnCounters::malformed);
    }
    if (decoded.bad_frame.has_value()) {
      bad_frames_.Note(envelope.from, *decoded.bad_frame,
                       this->executor()->Now());
    }
    if (peer.has_value())
      symptoms_.NoteMessage(envelope.from, last_name, this->executor()->Now());
    Count(&TxnCounters::messages_received, decoded.messages.size());
    this->EnqueueAll(std::move(decoded.messages), to_event);
  }

 private:
  // The callback of one append. It may outlive the driver.
  class AppendCompletion {
   public:
    explicit AppendCompletion(TxnDriver* driver)
        : driver_(driver->weak_from_this()),
          append_(driver->appends_.Begin(driver->stepped_at_)) {}
    AppendCompletion(AppendCompletion&&) noexcept = default;
    AppendCompletion& operator=(AppendCompletion&&) = delete;
    ~AppendCompletion() {
      if (const auto self = driver_.lock(); self && !self->IsForked())
        static_cast<TxnDriver&>(*self).appends_.Drop();
    }

    void operator()(std::vector<Appended> appended) {
      const auto self = std::exchange(driver_, {}).lock();
      if (self == nullptr || self->IsForked()) return;
      static_cast<TxnDriver&>(*self).appends_.Complete(
          append_, appended.front().index.ok());
      self->EnqueueAll(std::move(appended),
                       [](Appended&& one) { return std::move(one); });
    }

   private:
    // Reset once the log has called this callback.
    std::weak_ptr<Pump<Machine>> driver_;
    uint64_t append_;
  };

  void PollProblems(absl::Duration delay) {
    this->CallBackAfter(delay, [this] {
      RoleReport report = Describe();
      if (!report.status.health.ok()) return;
      problem_log_.Update(this->executor()->Now(), report.TakeProblems());
      PollProblems(kProblemPoll);
    });
  }

  // A busy pump steps its machine in a separate task, to batch events. With
  // only a few transactions, that task would add latency and find nothing to
  // batch.
  bool IsBusy(const Machine& machine) const final {
    return machine.in_flight() >= 8;
  }

  void Step(Machine* machine, MonotonicTime now, Event&& event,
            typename Machine::Effects* effects) final {
    stepped_at_ = now;
    Appended* const appended = std::get_if<Appended>(&event);
    if (appended == nullptr)
      return StepMachine(machine, now, std::move(event), effects);
    // The order of completions is restored here, after the event queue. Even if
    // a log's threads call `done` in order, they can overtake each other on the
    // way into that queue.
    append_order_.Complete(std::move(*appended), [&](Appended&& next) {
      StepMachine(machine, now, std::move(next), effects);
    });
  }

  void StepMachine(Machine* machine, MonotonicTime now, Event&& event,
                   typename Machine::Effects* effects) {
    if (hook_ == nullptr) return machine->Step(now, std::move(event), effects);
    hook_(machine, now, std::move(event), effects, peers_);
  }

  void Write(const std::vector<LogWrite>& writes) {
    size_t forced = 0;
    for (const LogWrite& write : writes) {
      forced += write.durability == Durability::kForced ? 1 : 0;
    }
    {
      const MutexLock lock(&mu_);
      ++counters_.appends;
      counters_.records_forced += forced;
      counters_.records_lazy += writes.size() - forced;
    }
    append_order_.Begin(writes.front().ticket);
    log_writer_.Write(writes, peers_, AppendCompletion(this));
  }

  void Send(const std::vector<Outgoing>& messages) {
    Mailer::Sent sent = mailer_.Send(stepped_at_, messages, peers_,
                                     [this] { return this->IsOpen(); });
    {
      const MutexLock lock(&mu_);
      counters_.envelopes_sent += sent.envelopes;
      counters_.messages_sent += messages.size() - sent.no_votes.size();
    }
    if (!this->IsOpen()) return;
    for (Received& no : sent.no_votes) this->Enqueue(std::move(no));
    if (!problem_log_.Accepts(LogEvent::Level::kWarning)) return;
    for (std::string& warning : sent.warnings) {
      this->CallBack([this, now = stepped_at_, text = std::move(warning)] {
        problem_log_.Note(now, LogEvent::Level::kWarning, "message_refused",
                          text);
      });
    }
  }

  StepHook<Machine> hook_;
  const Transport* const transport_;
  const std::string address_;
  SharedPeers peers_;
  const char* const own_remedy_;
  Symptoms symptoms_;
  AppendWatch appends_;
  BadFrames bad_frames_;
  MonotonicTime stepped_at_;  // Used only by the pump's runner.
  AppendOrder append_order_;  // Used only by the pump's runner.
  LogWriter log_writer_;      // Used only by the pump's runner.
  Mailer mailer_;             // Used only by the pump's runner.
  // Only the role's callbacks change `problem_log_` and `tracker_`.
  ProblemLog problem_log_;
  TxnTracker tracker_;

  mutable Mutex mu_;
  absl::Status health_ ABSL_GUARDED_BY(mu_);
  std::vector<absl::AnyInvocable<void() &&>> on_stop_ ABSL_GUARDED_BY(mu_);
  std::vector<absl::AnyInvocable<void() &&>> drains_ ABSL_GUARDED_BY(mu_);
  TxnCounters counters_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_TXN_DRIVER_H_

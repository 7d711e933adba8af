// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/coordinator.h"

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
#include "absl/container/btree_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/txn/below_horizon.h"
#include "src/txn/codec.h"
#include "src/txn/coordinator/log_id.h"
#include "src/txn/log_writer.h"
#include "src/txn/mailer.h"
#include "src/txn/outcome.h"
#include "src/txn/peer_table.h"
#include "src/txn/request_checks.h"
#include "src/txn/requests/request_endings.h"
#include "src/txn/requests/requests.h"
#include "src/txn/requests/results.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "src/txn/status/txn_tracker.h"
#include "src/txn/step_hook.h"
#include "src/txn/txn_driver.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using ::trivet::internal::Outcome;
using ::trivet::internal::PeerTable;
using ::trivet::internal::RunDone;
using ::trivet::internal::RunOptions;

// The full name adds '#' and the 32 digits of the log's id.
constexpr size_t kNameBytesMax = PeerTable::kNameBytesMax - 33;

bool BelongsToCoordinator(const TxnRecord& record) {
  return std::holds_alternative<LogIdentity>(record) ||
         std::holds_alternative<CommitDecided>(record) ||
         std::holds_alternative<Ended>(record) ||
         std::holds_alternative<Forgotten>(record) ||
         std::holds_alternative<HorizonPassed>(record);
}

// Returns nullptr if the record is not about a transaction.
const TxnKey* TxnOf(const TxnRecord& record) {
  if (const auto* r = std::get_if<CommitDecided>(&record)) return &r->txn;
  if (const auto* r = std::get_if<Ended>(&record)) return &r->txn;
  if (const auto* r = std::get_if<Forgotten>(&record)) return &r->txn;
  return nullptr;
}

// Checks that `self` could have written all of `records`, because resending
// another coordinator's commits would stop the participants (PA-21). A record
// from the epoch just claimed is an error too, because ids would be reused. A
// record from a later epoch means that this process is already deposed: a store
// that reads the log after claiming it may return a successor's writes.
absl::Status CheckLogOwner(const std::vector<LoggedRecord>& records,
                           const RoleIdentity& self, const PeerTable& peers) {
  for (const LoggedRecord& logged : records) {
    const TxnKey* const txn = TxnOf(logged.record);
    if (txn == nullptr) continue;
    if (txn->coordinator != self.self) {
      return absl::DataLossError(
          absl::StrCat("record ", logged.index, " belongs to ",
                       internal::Quoted(peers.Name(txn->coordinator)),
                       ", not to ", internal::Quoted(self.name),
                       "; check the name and the log's location"));
    }
    const Epoch epoch = txn->number.epoch;
    if (epoch < self.epoch) continue;
    const std::string text =
        absl::StrCat("record ", logged.index, " has epoch ", epoch,
                     ", but the epoch just claimed is ", self.epoch);
    return epoch > self.epoch ? absl::AbortedError(text)
                              : absl::DataLossError(text);
  }
  return absl::OkStatus();
}

// Fails if an earlier term has recorded that the log is outdated (CO-28). Each
// Open raises the epoch. Without this check, a few restarts would lift the
// epoch above the participants' horizons, and the coordinator would then
// presume an abort for the commits that it has lost.
absl::Status CheckNotOutdated(const std::vector<LoggedRecord>& records,
                              const char* own_remedy) {
  const std::optional<TxnNumber> missing = internal::OutdatedAt(records);
  return missing ? internal::OutdatedLogError(*missing, own_remedy)
                 : absl::OkStatus();
}

// Returns the log id in `records`, or a new id if the log is empty.
absl::StatusOr<std::string> IdentityOf(const std::vector<LoggedRecord>& records,
                                       const std::string& owner) {
  std::optional<std::string> id;
  for (const LoggedRecord& logged : records) {
    const auto* identity = std::get_if<LogIdentity>(&logged.record);
    if (identity == nullptr) continue;
    if (id.has_value() && *id != identity->id) {
      return absl::DataLossError(
          absl::StrCat("record ", logged.index, " has log id ", identity->id,
                       ", but an earlier record has ", *id));
    }
    id = identity->id;
  }
  if (id.has_value()) return *std::move(id);
  if (records.empty()) return internal::NewLogId(owner);
  return absl::DataLossError(absl::StrCat(
      "no identity record among its ", records.size(), " records from index ",
      records.front().index, "; the log is damaged"));
}

uint64_t TxnCounters::*CounterOf(std::optional<Decision> decision) {
  if (!decision.has_value()) return &TxnCounters::unknown_outcomes;
  return decision == Decision::kCommit ? &TxnCounters::commits
                                       : &TxnCounters::aborts;
}

}  // namespace

class Coordinator::Impl final : public internal::TxnDriver<CoordinatorMachine> {
 public:
  using TxnDriver::executor;
  Epoch term() const { return self_.epoch; }
  internal::RequestLimits limits() const {
    return {options_.max_branches, options_.max_work_bytes};
  }

  Impl(const internal::TxnPorts& ports, RoleIdentity self, PeerTable table,
       CoordinatorOptions options, CoordinatorMachine machine,
       internal::StepHook<CoordinatorMachine> hook)
      : TxnDriver(ports, self.epoch, internal::Mailer::Peers::kParticipants,
                  std::move(table), std::move(machine), std::move(hook)),
        self_(std::move(self)),
        options_(std::move(options)) {}

  void Try(std::vector<Branch> branches, RunOptions options, RunDone done,
           Callback released = nullptr);
  void TryCommit(std::vector<Branch> branches, CommitOptions options,
                 CommitDone done);
  void Request(Coordinator* owner, RunOptions options,
               std::vector<Branch> branches, absl::Duration timeout,
               RunDone done);
  void ForgetUntold();
  void Receive(Envelope&& envelope);
  void Drain(Callback done);
  void Shutdown();
  internal::RequestEndings* endings() { return &endings_; }
  internal::RoleReport Describe() const override {
    internal::RoleReport report = TxnDriver::Describe();
    if (IsOpen()) endings_.AddProblem(executor()->Now(), &report.problems);
    return report;
  }

 private:
  struct Call {
    RunDone done;
    Callback released;  // See RoleAccess::Try.
    bool is_look_up;
    // Identifies the request for Symptoms. A look-up has no work that could
    // make it fail, so each look-up counts as a different request.
    size_t request;
  };
  using Calls = absl::btree_map<uint64_t, Call>;

  void Perform(Effects& effects) override;
  void Report(Effects& effects);
  void Answer(uint64_t number, Call call, Outcome outcome, bool is_awaited);
  void Release(uint64_t call);
  void OnMessageForOtherLog(const Envelope& envelope);
  void AddSilent(PeerId participant, size_t request, Outcome* outcome);
  void CheckDrained();
  void SendLastHorizons();
  internal::Requests* EndRequests(const absl::Status& why);
  absl::Status CheckRoutes(const std::vector<Branch>& branches,
                           const RunOptions& options);
  void Complete(RunDone done, absl::StatusOr<Outcome> outcome);

  const RoleIdentity self_;
  const CoordinatorOptions options_;
  internal::RequestEndings endings_;
  bool has_sent_last_horizons_ = false;  // Only Perform uses it.

  internal::Mutex calls_mu_;
  // The calls that await their outcome.
  Calls calls_ ABSL_GUARDED_BY(calls_mu_);
  // What remains to be called for each commit that awaits its acks.
  absl::btree_map<uint64_t, Callback> awaited_ ABSL_GUARDED_BY(calls_mu_);
  uint64_t next_call_ ABSL_GUARDED_BY(calls_mu_) = 1;
  bool draining_ ABSL_GUARDED_BY(calls_mu_) = false;
  // Made by the first Request.
  std::unique_ptr<internal::Requests> requests_ ABSL_GUARDED_BY(calls_mu_);
  absl::Status end_of_requests_ ABSL_GUARDED_BY(calls_mu_);
};

// --- Calls ------------------------------------------------------------------

absl::Status Coordinator::Impl::CheckRoutes(const std::vector<Branch>& branches,
                                            const RunOptions& options) {
  for (size_t i = 0; i < branches.size() && IsOpen(); ++i) {
    const Branch& branch = branches[i];
    // The machine rejects oversized work with a more precise error (CO-25).
    if (branch.work.size() > options_.max_work_bytes) continue;
    const size_t size =
        internal::PrepareFrameSizeMax(self_.name.size(), branch.work.size(),
                                      options.key.size(), options.trace.size());
    absl::Status route =
        transport().CheckRoute(address(), branch.participant, size);
    if (route.ok()) continue;
    const absl::Status too_large =
        route_limits().CheckSize(branch.participant, size);
    if (!too_large.ok()) {
      // A request with a key is retried after most errors, which cannot help
      // here. kInvalidArgument ends the request at once.
      route = options.key.empty()
                  ? too_large
                  : absl::InvalidArgumentError(too_large.message());
    }
    return internal::WithContext(
        absl::StrCat("branches[", i, "] cannot be delivered"), route);
  }
  return absl::OkStatus();
}

void Coordinator::Impl::Complete(RunDone done,
                                 absl::StatusOr<Outcome> outcome) {
  CallBack([done = std::move(done), outcome = std::move(outcome)]() mutable {
    std::move(done)(std::move(outcome));
  });
}

void Coordinator::Impl::Try(std::vector<Branch> branches, RunOptions options,
                            RunDone done, Callback released) {
  if (IsForked()) return std::move(done)(Health());
  // The machine checks the limits of `options_` (CO-25).
  absl::Status valid = internal::CheckParticipants(branches);
  valid.Update(internal::CheckTransactionOptions(options));
  if (valid.ok()) valid = CheckRoutes(branches, options);
  if (!valid.ok()) return Complete(std::move(done), std::move(valid));
  const size_t request = branches.empty() ? 0
                                          : internal::Symptoms::RequestOf(
                                                options.key, branches[0].work);
  CoordinatorMachine::Begun begun;
  begun.deadline =
      options.EndOfTry(executor()->Now(), options_.prepare_timeout);
  begun.key = std::move(options.key);
  begun.is_look_up = options.is_look_up;
  begun.trace = std::move(options.trace);
  begun.is_observed = is_observed() && !options.is_look_up;
  if (options.await_apply) begun.await_until = options.answer_by;
  begun.shares.reserve(branches.size());
  for (Branch& branch : branches) {
    begun.shares.push_back(
        {peers().Intern(branch.participant), std::move(branch.work)});
  }
  absl::Status refused;
  {
    const internal::MutexLock lock(&calls_mu_);
    if (!IsOpen()) {
      refused = absl::CancelledError("the coordinator is being destroyed");
    } else if (draining_) {
      refused = absl::FailedPreconditionError("the coordinator is draining");
    } else {
      begun.call = next_call_++;
      calls_.emplace(
          begun.call,
          Call{std::exchange(done, nullptr), std::move(released),
               begun.is_look_up,
               begun.is_look_up ? static_cast<size_t>(begun.call) : request});
    }
  }
  if (!refused.ok()) return Complete(std::move(done), std::move(refused));
  Enqueue(std::move(begun));
}

// The call has no timeout, so prepare_timeout also ends its wait for the acks.
void Coordinator::Impl::TryCommit(std::vector<Branch> branches,
                                  CommitOptions options, CommitDone done) {
  if (IsForked()) return std::move(done)(internal::ResultsOf(Health()));
  RunOptions run = RunOptions::ForCommit("", std::move(options));
  run.answer_by = run.EndOfTry(executor()->Now(), options_.prepare_timeout);
  Try(std::move(branches), std::move(run),
      internal::PassResultsTo(std::move(done)));
}

void Coordinator::Impl::Request(Coordinator* owner, RunOptions options,
                                std::vector<Branch> branches,
                                absl::Duration timeout, RunDone done) {
  if (IsForked()) return std::move(done)(Health());
  internal::Requests* requests = nullptr;
  absl::Status end;
  {
    const internal::MutexLock lock(&calls_mu_);
    if (requests_ == nullptr) {
      requests_ =
          std::make_unique<internal::Requests>(internal::Requests::Ports{
              executor(), &transport(), address(), options_, &endings_,
              [owner](absl::FunctionRef<void(Coordinator&)> use) {
                use(*owner);
                return true;
              }});
    }
    requests = requests_.get();
    end = end_of_requests_;
  }
  if (!end.ok()) return Complete(std::move(done), end);
  requests->RunDirectly(
      std::move(options), std::move(branches), timeout,
      [this, reply = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
        Complete(std::move(reply), std::move(outcome));
      });
}

// Ends the pending requests with `why`, and makes later ones fail. Returns
// `requests_`, which is null if Request was never called.
internal::Requests* Coordinator::Impl::EndRequests(const absl::Status& why) {
  internal::Requests* requests = nullptr;
  {
    const internal::MutexLock lock(&calls_mu_);
    end_of_requests_.Update(why);
    requests = requests_.get();
  }
  if (requests != nullptr) requests->End(why);
  return requests;
}

// Passes each recovered commit to `on_untold`. Only afterwards may the log
// forget that commit.
void Coordinator::Impl::ForgetUntold() {
  for (const TxnNumber number : Inspect([](const CoordinatorMachine& machine) {
         return machine.Untold();
       })) {
    if (options_.on_untold != nullptr) options_.on_untold({self_.name, number});
    Enqueue(CoordinatorMachine::ForgetRequested{number});
  }
}

void Coordinator::Impl::Receive(Envelope&& envelope) {
  // The sender is interned only once a frame names this coordinator.
  std::optional<PeerId> from;
  bool names_other_log = false;
  HandleEnvelope(
      envelope,
      [&](std::string_view coordinator) -> std::optional<PeerId> {
        if (coordinator != self_.name) {
          Count(&TxnCounters::misaddressed);
          names_other_log |= internal::AddressOf(coordinator) == address();
          return std::nullopt;
        }
        if (!from.has_value()) from = peers().InternBounded(envelope.from);
        if (from.has_value()) return self_.self;
        Count(&TxnCounters::bad_names);
        return std::nullopt;
      },
      [&](TxnMessage&& message) {
        if (std::holds_alternative<VoteReply>(message))
          symptoms().NoteVoteOf(envelope.from);
        return Received{*from, std::move(message)};
      });
  if (names_other_log) OnMessageForOtherLog(envelope);
}

// Handles an envelope that has this coordinator's address, but another log's
// id. The sender gets a HorizonNotice with the current log's id, so that it too
// can warn that the log was replaced.
void Coordinator::Impl::OnMessageForOtherLog(const Envelope& envelope) {
  const std::optional<PeerId> from = peers().InternBounded(envelope.from);
  if (!from.has_value()) return;
  std::string_view other;
  const internal::DecodedPayload decoded = internal::DecodePayload(
      envelope.payload, [&](std::string_view name) -> std::optional<PeerId> {
        if (name == self_.name) return std::nullopt;
        other = name;
        return PeerId();
      });
  for (const TxnMessage& message : decoded.messages) {
    if (std::holds_alternative<DecisionInquiry>(message))
      symptoms().NoteInquiryForOtherLog(envelope.from, other, self_.name,
                                        executor()->Now());
  }
  Enqueue(Received{*from, HorizonRequest{self_.self, TxnNumber()}});
}

void Coordinator::Impl::Drain(Callback done) {
  if (IsForked()) return std::move(done)();
  EndRequests(absl::CancelledError("the coordinator is draining"));
  {
    const internal::MutexLock lock(&calls_mu_);
    draining_ = true;
  }
  // A request queues its caller's callback only inside a callback of its try.
  // `done` must run after both, so it takes the same two steps.
  AwaitDrained([this, drained = std::move(done)]() mutable {
    CallBack(std::move(drained));
  });
}

// --- Effects ----------------------------------------------------------------

void Coordinator::Impl::Perform(Effects& effects) {
  // Stop comes first, so that Health() already explains an unknown outcome when
  // the caller's callback runs. Report comes before any call into the host's
  // code, so that the callbacks are queued even if such a call destroys the
  // coordinator. The batch's writes go to the log even after a stop, because
  // their callers are answered only when those appends complete.
  if (effects.stopped.has_value()) {
    const absl::Status why = ErrorOfStop(*effects.stopped, effects.loss);
    Stop(why);
    EndRequests(absl::UnavailableError("the coordinator has stopped: " +
                                       why.ToString()));
  }
  Report(effects);
  WriteAndSend(effects);
  CheckDrained();
}

void Coordinator::Impl::Report(Effects& effects) {
  const auto take = [this](uint64_t call) {
    const internal::MutexLock lock(&calls_mu_);
    auto taken = calls_.extract(call);
    TRIVET_INVARIANT(!taken.empty(), "a call is answered once");
    return std::move(taken.mapped());
  };
  for (internal::TxnStep& step : effects.observed) {
    TxnId id = {self_.name, step.number};
    std::string participant = peers().Read(
        [&](const PeerTable& table) { return table.Name(step.participant); });
    Observe(std::move(id), std::move(participant), std::move(step));
  }
  for (CoordinatorMachine::Refused& refused : effects.refused) {
    // The machine's error would quote the default advice after a loss.
    if (absl::IsFailedPrecondition(refused.status)) {
      refused.status = absl::FailedPreconditionError(
          "the coordinator has stopped: " + Health().ToString());
    }
    Complete(take(refused.call).done, std::move(refused.status));
  }
  for (CoordinatorMachine::Finished& finished : effects.finished) {
    Call call = take(finished.call);
    if (!call.is_look_up) Count(CounterOf(finished.decision));
    Outcome outcome = {
        {self_.name, finished.number}, finished.decision,
        std::move(finished.reason),    internal::RetryCause::kNone,
        std::move(finished.results),   finished.is_refusal};
    outcome.key_has_committed = finished.key_has_committed;
    outcome.obstacle = finished.obstacle;
    outcome.refusal_code = finished.refusal_code;
    outcome.cause = finished.cause;
    for (const PeerId silent : finished.silent)
      AddSilent(silent, call.request, &outcome);
    if (const std::optional<PeerId> voter = finished.no_voter) {
      outcome.no_voter = peers().Read(
          [&voter](const PeerTable& table) { return table.Name(*voter); });
    }
    Answer(finished.call, std::move(call), std::move(outcome),
           finished.is_awaited);
  }
  for (const uint64_t call : effects.released) Release(call);
}

void Coordinator::Impl::Answer(uint64_t number, Call call, Outcome outcome,
                               bool is_awaited) {
  Callback last = [done = std::move(call.done),
                   result = std::move(outcome)]() mutable {
    std::move(done)(std::move(result));
  };
  if (call.released != nullptr)
    CallBack(std::exchange(last, std::move(call.released)));
  if (!is_awaited) return CallBack(std::move(last));
  const internal::MutexLock lock(&calls_mu_);
  awaited_.emplace(number, std::move(last));
}

void Coordinator::Impl::Release(uint64_t call) {
  Callback last;
  {
    const internal::MutexLock lock(&calls_mu_);
    auto taken = awaited_.extract(call);
    TRIVET_INVARIANT(!taken.empty(), "a call is released once");
    last = std::move(taken.mapped());
  }
  CallBack(std::move(last));
}

// Adds a participant that has not voted in time to `outcome`. The reason then
// ends with a list of such participants, like `: "a", "b"`.
void Coordinator::Impl::AddSilent(PeerId participant, size_t request,
                                  Outcome* outcome) {
  std::string name = peers().Read([participant](const PeerTable& table) {
    return table.Name(participant);
  });
  absl::StrAppend(&outcome->reason, outcome->silent.empty() ? ": " : ", ",
                  internal::Quoted(name));
  symptoms().NoteSilence(name, request, executor()->Now());
  outcome->silent.push_back(std::move(name));
}

void Coordinator::Impl::CheckDrained() {
  {
    const internal::MutexLock lock(&calls_mu_);
    if (!draining_ || !calls_.empty()) return;
  }
  // While draining, this count can only decrease.
  const size_t in_flight = Inspect(
      [](const CoordinatorMachine& machine) { return machine.in_flight(); });
  if (!Health().ok()) return CompleteDrains();
  if (in_flight > 0) return;
  if (!std::exchange(has_sent_last_horizons_, true)) return SendLastHorizons();
  CompleteDrains();
}

// A participant keeps its finished branches, and keeps asking, until it gets a
// horizon above them (PA-29). A coordinator that has drained may never return,
// so it answers that question in advance (CO-23).
void Coordinator::Impl::SendLastHorizons() {
  std::vector<Event> events;
  for (const std::string& participant : symptoms().Senders()) {
    // It is filled in place, because g++ 14 warns falsely about a moved one.
    auto& request = std::get<Received>(events.emplace_back(Received()));
    request.from = peers().Intern(participant);
    request.message = HorizonRequest{self_.self, std::nullopt};
  }
  events.emplace_back(Ticked{});  // So CheckDrained runs even without a peer.
  EnqueueAll(std::move(events));
}

// The first Close stops the machine. The second Close runs the callbacks that
// were queued in between, and any further callbacks that those queue.
void Coordinator::Impl::Shutdown() {
  Close();
  if (auto* const requests =
          EndRequests(absl::CancelledError("the coordinator was destroyed")))
    requests->Close();
  EndObservations();
  Calls calls;
  absl::btree_map<uint64_t, Callback> awaited;
  {
    const internal::MutexLock lock(&calls_mu_);
    calls.swap(calls_);
    awaited.swap(awaited_);
  }
  for (auto& [number, last] : awaited) CallBack(std::move(last));
  for (auto& [number, call] : calls) {
    Complete(std::move(call.done),
             absl::CancelledError("the coordinator was destroyed; the "
                                  "transaction may still commit"));
  }
  CompleteDrains();
  Close();
}

// --- Coordinator ------------------------------------------------------------

absl::StatusOr<std::unique_ptr<Coordinator>> Coordinator::Open(
    Executor* executor, Transport* transport, LogStore* log, std::string name,
    CoordinatorOptions options) {
  return internal::RoleAccess::Open(executor, transport, log, std::move(name),
                                    std::move(options), /*own_remedy=*/nullptr);
}

absl::StatusOr<std::unique_ptr<Coordinator>> internal::RoleAccess::Open(
    Executor* executor, Transport* transport, LogStore* log, std::string name,
    CoordinatorOptions options, const char* own_remedy) {
  if (absl::Status status = options.Validate(); !status.ok()) return status;
  if (options.epoch == Epoch{0}) {
    return absl::InvalidArgumentError(
        "CoordinatorOptions.epoch is 0; pass a fencing token, or leave it "
        "unset to claim the next epoch");
  }
  if (absl::Status status = CheckSize("name", name, 1, kNameBytesMax);
      !status.ok()) {
    return status;
  }
  if (absl::Status status = CheckRecordSize(
          *log, "CoordinatorOptions.max_branches", options.max_branches,
          options.max_branches * 514 + 1024);
      !status.ok()) {
    return status;
  }
  const std::string owner = absl::StrCat("coordinator ", Quoted(name));
  PeerTable table;
  absl::StatusOr<ClaimedLog> claimed = ClaimLog(
      log, options.epoch.value_or(0), owner, BelongsToCoordinator, &table);
  if (!claimed.ok()) return claimed.status();
  absl::StatusOr<std::string> id = IdentityOf(claimed->records, name);
  if (!id.ok()) return LogReplayError(owner, id.status());

  RoleIdentity self;
  self.name = absl::StrCat(name, "#", *id);
  self.self = table.Intern(self.name);
  self.epoch = claimed->epoch;
  if (const absl::Status own = CheckLogOwner(claimed->records, self, table);
      !own.ok()) {
    return LogReplayError(owner, own);
  }
  if (const absl::Status current =
          CheckNotOutdated(claimed->records, own_remedy);
      !current.ok()) {
    return LogReplayError(owner, current);
  }
  if (NamesAnotherOwner(*id, name)) {
    return LogReplayError(
        owner, absl::DataLossError(absl::StrCat(
                   "it belongs to a coordinator with another name; open it "
                   "under that name, which precedes \"#",
                   *id, "\" in its transaction ids")));
  }
  const uint64_t seed = JitterSeed(name, self.epoch);
  CoordinatorMachine machine(self, options, seed, claimed->records);
  StepHook<CoordinatorMachine> hook;
  if (const auto make = StepHooksOfThisThread().coordinator) {
    hook = make(self, options, seed, claimed->records, table);
  }
  const TxnPorts ports = {executor,        transport,         log,
                          std::move(name), options.event_log, options.observer,
                          own_remedy};
  auto impl = MakeForkSafe<Coordinator::Impl>(
      ports, std::move(self), std::move(table), std::move(options),
      std::move(machine), std::move(hook));
  impl->Start();
  impl->ForgetUntold();
  return std::unique_ptr<Coordinator>(new Coordinator(std::move(impl)));
}

Coordinator::Coordinator(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Coordinator::~Coordinator() {
  if (!impl_->IsForked()) impl_->Shutdown();
}

CommitResult Coordinator::Commit(std::string key, std::vector<Branch> branches,
                                 absl::Duration timeout,
                                 CommitOptions options) {
  if (!impl_->executor()->MayBlock()) return internal::WouldBlock();
  return internal::Block<CommitResult>([&](CommitDone done) {
    CommitAsync(std::move(key), std::move(branches), timeout, std::move(done),
                std::move(options));
  });
}

void Coordinator::CommitAsync(std::string key, std::vector<Branch> branches,
                              absl::Duration timeout, CommitDone done,
                              CommitOptions options) {
  impl_->Request(
      this, RunOptions::ForCommit(std::move(key), std::move(options)),
      std::move(branches), timeout, internal::PassResultsTo(std::move(done)));
}

CommitResult Coordinator::TryCommit(std::vector<Branch> branches,
                                    CommitOptions options) {
  if (!impl_->executor()->MayBlock()) return internal::WouldBlock();
  return internal::Block<CommitResult>([&](CommitDone done) {
    TryCommitAsync(std::move(branches), std::move(done), std::move(options));
  });
}

void Coordinator::TryCommitAsync(std::vector<Branch> branches, CommitDone done,
                                 CommitOptions options) {
  impl_->TryCommit(std::move(branches), std::move(options), std::move(done));
}

void Coordinator::Receive(Envelope envelope) {
  impl_->Receive(std::move(envelope));
}

void Coordinator::Drain(absl::AnyInvocable<void() &&> done) {
  impl_->Drain(std::move(done));
}

absl::Status Coordinator::Health() const { return impl_->Health(); }

void Coordinator::OnStop(absl::AnyInvocable<void() &&> callback) {
  impl_->OnStop(std::move(callback));
}

RoleStatus Coordinator::Status() const { return impl_->Describe().status; }

void internal::RoleAccess::Try(Coordinator& role, std::vector<Branch> branches,
                               RunOptions options, RunDone done,
                               absl::AnyInvocable<void() &&> released) {
  role.impl_->Try(std::move(branches), std::move(options), std::move(done),
                  std::move(released));
}

void internal::RoleAccess::Request(Coordinator& role, RunOptions options,
                                   std::vector<Branch> branches,
                                   absl::Duration timeout, RunDone done) {
  role.impl_->Request(&role, std::move(options), std::move(branches), timeout,
                      std::move(done));
}

internal::RoleReport internal::RoleAccess::Of(const Coordinator& role) {
  return role.impl_->Describe();
}

bool internal::RoleAccess::HasDrained(const Coordinator& role) {
  return role.impl_->HasDrained();
}

internal::RequestEndings* internal::RoleAccess::EndingsOf(Coordinator& role) {
  return role.impl_->endings();
}

Epoch internal::RoleAccess::EpochOf(const Coordinator& role) {
  return role.impl_->term();
}

internal::RequestLimits internal::RoleAccess::LimitsOf(
    const Coordinator& role) {
  return role.impl_->limits();
}

TxnCounters Coordinator::Counters() const {
  return impl_->IsForked() ? TxnCounters()
                           : impl_->endings()->AddedTo(impl_->Counters());
}

TRIVET_NAMESPACE_END
}  // namespace trivet

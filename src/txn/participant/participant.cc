// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/participant.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/fork_generation.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/txn/audit/markers.h"
#include "src/txn/codec.h"
#include "src/txn/log_writer.h"
#include "src/txn/mailer.h"
#include "src/txn/participant/branch_trace.h"
#include "src/txn/participant/participant_opening.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/peer_table.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "src/txn/status/txn_tracker.h"
#include "src/txn/step_hook.h"
#include "src/txn/txn_driver.h"
#include "src/txn/vote_cause.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using ::trivet::internal::PeerTable;
using ::trivet::internal::RoleReport;
using ::trivet::internal::TxnStep;
using Machine = ParticipantMachine;

Vote VoteOnLookUp(absl::StatusOr<std::optional<std::string>> found) {
  if (!found.ok()) {
    Vote no = Vote::Failure(std::string(found.status().message()));
    no.is_refusal = absl::IsUnimplemented(found.status());
    return no;
  }
  std::optional<std::string>& result = *found;
  return result.has_value() ? Vote::ReadOnly(*std::move(result))
                            : internal::VoteBecause(Vote::kKeyNotFound);
}

}  // namespace

class Participant::Impl final : public internal::TxnDriver<ParticipantMachine> {
 public:
  using TxnDriver::peers;
  using TxnDriver::symptoms;
  Impl(const internal::TxnPorts& ports, Resource* resource,
       const RoleIdentity& self, bool announces_markers, PeerTable table,
       Machine machine, internal::StepHook<Machine> hook)
      : TxnDriver(ports, self.epoch, internal::Mailer::Peers::kCoordinators,
                  std::move(table), std::move(machine), std::move(hook)),
        resource_(resource),
        hides_markers_(announces_markers && !self.has_markers) {}

  void Receive(Envelope&& envelope);
  std::vector<Doubt> InDoubt() const;
  absl::Status Resolve(const TxnId& id, Decision decision);
  std::vector<Verdict> Verdicts() const;
  RoleReport Describe() const override;
  void Drain(Callback done);
  void Shutdown();

 private:
  void Perform(Effects& effects) override;
  void CheckDrained(size_t refused);
  void ListPrepared();
  void Prepare(Machine::Prepare prepare);
  size_t VoteSizeMax(const TxnKey& txn);
  Machine::Voted CheckedVote(const TxnKey& txn, Vote vote, size_t size_max);
  void Apply(Machine::Apply apply);
  void Audit(Machine::Audit audit);
  void WarnOfAudits(RoleReport* report) const;
  void WarnOfMemory(RoleReport* report) const;
  std::vector<TxnKey> KeysOf(const std::vector<TxnId>& ids);
  void ObserveOwn(const TxnKey& txn, TxnStep::Kind kind, TxnStep step = {});

  // Returns a `done` callback for the resource. It enqueues the event that
  // `to_event` makes of the result, unless the participant has been destroyed.
  template <typename ToEvent>
  auto MakeCompletion(ToEvent to_event) {
    return [weak = weak_from_this(),
            to_event = std::move(to_event)](auto&& result) mutable {
      const auto self = std::static_pointer_cast<Impl>(weak.lock());
      if (self == nullptr) return;
      self->Enqueue(to_event(*self, std::forward<decltype(result)>(result)));
    };
  }

  // Returns the full id of `txn`, which is valid until the next call. To save
  // allocations, the coordinator's name is copied only when it changes. Only
  // the pump's runner may call this method.
  const TxnId& IdOf(const TxnKey& txn) {
    if (std::exchange(id_coordinator_, txn.coordinator) != txn.coordinator) {
      id_ = peers().IdOf(txn);
    }
    id_.number = txn.number;
    return id_;
  }

  Resource* const resource_;
  const bool hides_markers_;
  std::optional<PeerId> id_coordinator_;
  TxnId id_;

  std::atomic<bool> draining_{false};
};

// --- Calls ------------------------------------------------------------------

void Participant::Impl::Receive(Envelope&& envelope) {
  HandleEnvelope(
      envelope,
      [&](std::string_view coordinator) -> std::optional<PeerId> {
        if (internal::AddressOf(coordinator) != envelope.from) {
          Count(&TxnCounters::misaddressed);
          return std::nullopt;
        }
        const auto peer = peers().InternBounded(coordinator);
        if (!peer.has_value()) Count(&TxnCounters::bad_names);
        return peer;
      },
      [](TxnMessage&& message) {
        const PeerId from = internal::CoordinatorOf(message);
        return Received{from, std::move(message)};
      });
}

std::vector<Participant::Doubt> Participant::Impl::InDoubt() const {
  if (IsForked()) return {};
  const std::vector<Machine::Doubt> doubts =
      Inspect([](const Machine& machine) { return machine.InDoubt(); });
  const MonotonicTime now = executor()->Now();
  std::vector<Doubt> named;
  named.reserve(doubts.size());
  for (const Machine::Doubt& doubt : doubts) {
    named.push_back({peers().IdOf(doubt.txn), now - doubt.since});
  }
  return named;
}

std::vector<Participant::Verdict> Participant::Impl::Verdicts() const {
  if (IsForked()) return {};
  const std::vector<Machine::Verdict> verdicts =
      Inspect([](const Machine& machine) { return machine.Verdicts(); });
  std::vector<Verdict> named;
  named.reserve(verdicts.size());
  for (const Machine::Verdict& verdict : verdicts) {
    named.push_back(
        {peers().IdOf(verdict.txn), verdict.decision, verdict.answer});
  }
  return named;
}

absl::Status Participant::Impl::Resolve(const TxnId& id, Decision decision) {
  if (const absl::Status health = Health(); !health.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the participant has stopped: ", health.message()));
  }
  const auto coordinator = peers().Find(id.coordinator);
  if (coordinator.has_value()) {
    const TxnKey key{*coordinator, id.number};
    for (const Machine::Doubt& doubt :
         Inspect([](const Machine& m) { return m.InDoubt(); })) {
      if (doubt.txn != key) continue;
      if (decision == Decision::kCommit && !doubt.can_commit) {
        return absl::FailedPreconditionError(
            id.ToString() +
            " is not in the participant's log, so Apply would lack its work; "
            "commit it in the resource, and then abort it here");
      }
      Enqueue(Machine::ResolveRequested{key, decision});
      return absl::OkStatus();
    }
    for (const Machine::Verdict& verdict :
         Inspect([](const Machine& m) { return m.Verdicts(); })) {
      if (!(verdict.txn == key)) continue;
      if (!verdict.answer.has_value()) {
        return absl::FailedPreconditionError(
            absl::StrCat(id.ToString(),
                         " is already resolved; its verdict cannot be removed "
                         "until the coordinator answers"));
      }
      Enqueue(Machine::ForgetRequested{key});
      return absl::OkStatus();
    }
  }
  return absl::NotFoundError(absl::StrCat(id.ToString(), " is not in doubt"));
}

RoleReport Participant::Impl::Describe() const {
  RoleReport report = TxnDriver::Describe();
  if (IsForked()) return report;
  if (hides_markers_) {
    report.Warn({"safety_warning",
                 "a wrapper hides the resource's markers, so commits that a "
                 "restore loses go unnoticed; derive it from ResourceWrapper",
                 "markers"});
  }
  if (!report.status.health.ok()) return report;
  std::vector<internal::Problem> warnings;
  internal::AddSafetyWarnings(resource_->SafetyWarnings(), &warnings);
  for (internal::Problem& warning : warnings) report.Warn(std::move(warning));
  WarnOfAudits(&report);
  WarnOfMemory(&report);
  const absl::Status scan =
      Inspect([](const Machine& machine) { return machine.scan_error(); });
  if (!scan.ok()) {
    report.Warn({internal::event_name::kScanFailing,
                 "branches orphaned by a crash stay prepared until "
                 "Resource::ListPrepared succeeds; it failed with " +
                     scan.ToString()});
  }
  return report;
}

void Participant::Impl::WarnOfAudits(RoleReport* report) const {
  for (const Machine::Audited& audit :
       Inspect([](const Machine& m) { return m.FailedAudits(); })) {
    const std::string name = peers().IdOf({audit.coordinator, {}}).coordinator;
    const std::string peer(internal::AddressOf(name));
    const absl::Status& error = audit.result.status();
    if (!absl::IsDeadlineExceeded(error)) {
      report->Warn({internal::event_name::kAuditFailing,
                    absl::StrCat("lost commits go unnoticed until an audit of "
                                 "the resource succeeds; it failed with ",
                                 error.message())});
    } else if (internal::IsConnected(transport().Diagnose(), peer) &&
               !symptoms().DescribeReplacement(name).has_value()) {
      report->Warn(
          {internal::event_name::kPeerSilent,
           internal::WithRunbook(
               internal::runbook::kRequestStuck,
               absl::StrCat("coordinator ", internal::Quoted(peer),
                            " is connected but does not answer; check that it "
                            "has a leader, and that it can reach this process "
                            "at one of its addresses")),
           peer});
      if (!symptoms().HeardAnyoneLately(executor()->Now()))
        report->status.obstacle.Update(internal::NotHeard());
    }
  }
}

void Participant::Impl::WarnOfMemory(RoleReport* report) const {
  const auto [count, most] = Inspect([](const Machine& machine) {
    return std::pair(machine.remembered(), machine.remembered_max());
  });
  if (count < most / 8) return;
  report->Warn({"memory_filling",
                internal::WithRunbook(
                    internal::runbook::kRequestStuck,
                    absl::StrCat(count,
                                 " finished branches wait for an earlier "
                                 "transaction to finish; at ",
                                 most,
                                 " (max_remembered_bytes), this participant "
                                 "refuses all work"))});
}

void Participant::Impl::Drain(Callback done) {
  if (IsForked()) return std::move(done)();
  draining_ = true;
  AwaitDrained(std::move(done));
}

void Participant::Impl::Shutdown() {
  Close();
  EndObservations();
  CompleteDrains();
  Close();  // Runs the callbacks that were just queued.
}

// --- Effects ----------------------------------------------------------------

void Participant::Impl::Perform(Effects& effects) {
  if (effects.stopped.has_value()) {
    if (absl::IsDataLoss(*effects.stopped)) SendOnly(effects);  // PA-45
    effects.stopped = ErrorOfStop(*effects.stopped, effects.loss);
    // The operator needs the full id for RestoreCommit. The driver adds it to
    // the error, because the machine does not know the coordinator's name.
    if (const std::optional<TxnKey>& lost = effects.unlogged_commit) {
      effects.stopped =
          internal::WithContext(IdOf(*lost).ToString(), *effects.stopped);
    }
    Stop(*effects.stopped);
    return CompleteDrains();
  }
  const bool draining = draining_;
  WriteAndSend(effects);
  if (effects.list_prepared && IsOpen()) ListPrepared();
  // Apply is called before Prepare, because a new branch in this batch may need
  // to see a commit from the same batch.
  for (Machine::Apply& apply : effects.applies) {
    if (IsOpen()) Apply(std::move(apply));
  }
  for (Machine::Prepare& prepare : effects.prepares) {
    if (draining) {
      Enqueue(Machine::Voted{prepare.txn,
                             {Vote::kNo, "the participant is draining"}});
    } else if (IsOpen()) {
      Prepare(std::move(prepare));
    }
  }
  for (const TxnKey& txn : effects.interrupts) {
    const auto timed = TimeCall("Resource::InterruptAbortedBranch");
    if (IsOpen()) resource_->InterruptAbortedBranch(IdOf(txn));
  }
  for (Machine::Audit& audit : effects.audits) {
    if (IsOpen()) Audit(std::move(audit));
  }
  if (draining) CheckDrained(effects.prepares.size());
}

// `refused` is the number of branches that Perform has just voted no on because
// of the drain. The machine counts them as in flight until it gets those votes.
// They are ignored here, because a steady stream of requests could otherwise
// delay the drain for ever.
void Participant::Impl::CheckDrained(size_t refused) {
  const bool is_idle = Inspect([refused](const Machine& machine) {
    return machine.in_flight() == refused && !machine.awaits_host();
  });
  if (is_idle || !Health().ok()) CompleteDrains();
}

void Participant::Impl::ListPrepared() {
  using Ids = absl::StatusOr<std::vector<TxnId>>;
  const auto timed = TimeCall("Resource::ListPrepared");
  resource_->ListPrepared(MakeCompletion([](Impl& self, Ids ids) {
    if (!ids.ok()) return Machine::Listed{ids.status()};
    return Machine::Listed{self.KeysOf(*ids)};
  }));
}

void Participant::Impl::Prepare(Machine::Prepare prepare) {
  const size_t size_max = VoteSizeMax(prepare.txn);
  if (prepare.is_look_up) {
    const auto timed = TimeCall("Resource::FindKey");
    return resource_->FindKey(
        std::move(prepare.key),
        MakeCompletion(
            [txn = prepare.txn, size_max](
                Impl& self, absl::StatusOr<std::optional<std::string>> found) {
              return self.CheckedVote(txn, VoteOnLookUp(std::move(found)),
                                      size_max);
            }));
  }
  if (is_observed()) {
    TxnStep step;
    step.key = prepare.key;
    step.trace = prepare.trace;
    ObserveOwn(prepare.txn, TxnStep::kBegin, std::move(step));
  }
  std::optional<internal::BranchTrace> traced;
  if (!prepare.trace.empty())
    traced.emplace(&IdOf(prepare.txn), &prepare.trace);
  auto done =
      MakeCompletion([txn = prepare.txn, size_max, now = executor()->Now(),
                      request = internal::Symptoms::RequestOf(
                          prepare.key, prepare.work)](Impl& self, Vote&& vote) {
        self.symptoms().NoteOwnVote(&vote, request, now);
        if (self.is_observed()) {
          TxnStep step;
          step.vote = vote;
          self.ObserveOwn(txn, TxnStep::kVote, std::move(step));
          if (vote.kind != Vote::kYes) self.ObserveOwn(txn, TxnStep::kEnd);
        }
        return self.CheckedVote(txn, std::move(vote), size_max);
      });
  if (prepare.key.empty()) {
    const auto timed = TimeCall("Resource::Prepare");
    resource_->Prepare(IdOf(prepare.txn), std::move(prepare.work),
                       std::move(done));
  } else {
    const auto timed = TimeCall("Resource::PrepareOnce");
    resource_->PrepareOnce(IdOf(prepare.txn),
                           {std::move(prepare.key), std::move(prepare.work),
                            prepare.stores_refusal},
                           std::move(done));
  }
}

// Returns the transport's limit for the vote on `txn`. It is looked up before
// the resource is called, because only the pump's runner may use the cache of
// limits, and the vote can arrive on any thread.
size_t Participant::Impl::VoteSizeMax(const TxnKey& txn) {
  const std::string to(internal::AddressOf(IdOf(txn).coordinator));
  return route_limits().Of(to, stepped_at()).bytes;
}

// PA-56: marks the vote as undeliverable if its result is too large for the
// transport. The transport is asked only if the vote may exceed `size_max`.
Machine::Voted Participant::Impl::CheckedVote(const TxnKey& txn, Vote vote,
                                              size_t size_max) {
  Machine::Voted voted = {txn, std::move(vote)};
  const size_t result_size = voted.vote.result.size();
  if (voted.vote.kind == Vote::kNo || result_size == 0 ||
      internal::VoteFrameSizeMax(result_size) <= size_max)
    return voted;
  WhileOpen([&] {
    const std::string to(internal::AddressOf(peers().IdOf(txn).coordinator));
    const absl::Status too_large = route_limits().CheckSize(
        to, internal::PayloadOf(VoteReply{txn, voted.vote}, peers()).size());
    if (too_large.ok()) return;
    voted.undeliverable = absl::StrCat("the result has ", result_size,
                                       " bytes, and ", too_large.message());
  });
  return voted;
}

void Participant::Impl::ObserveOwn(const TxnKey& txn, TxnStep::Kind kind,
                                   TxnStep step) {
  step.kind = kind;
  WhileOpen([&] { Observe(peers().IdOf(txn), address(), std::move(step)); });
}

void Participant::Impl::Apply(Machine::Apply apply) {
  if (is_observed()) {
    TxnStep step;
    step.decision = apply.decision;
    ObserveOwn(apply.txn, TxnStep::kDecision, std::move(step));
  }
  const auto timed = TimeCall("Resource::Apply");
  resource_->Apply(
      IdOf(apply.txn), apply.decision, std::move(apply.work),
      MakeCompletion([txn = apply.txn](Impl& self, absl::Status status) {
        if (self.is_observed() && status.ok()) {
          self.ObserveOwn(txn, TxnStep::kApplied);
          self.ObserveOwn(txn, TxnStep::kEnd);
        }
        return Machine::ApplyReturned{txn, std::move(status)};
      }));
}

void Participant::Impl::Audit(Machine::Audit audit) {
  const auto timed = TimeCall("the resource's audit");
  internal::ResourceAccess::MarkersOf(resource_)->Audit(
      IdOf({audit.coordinator, {}}).coordinator, std::move(audit.request),
      MakeCompletion([coordinator = audit.coordinator](
                         Impl&, absl::StatusOr<AuditResult> result) {
        return Machine::Listed{
            std::vector<TxnKey>(),
            Machine::Audited{coordinator, std::move(result)}};
      }));
}

std::vector<TxnKey> Participant::Impl::KeysOf(const std::vector<TxnId>& ids) {
  std::vector<TxnKey> keys;
  keys.reserve(ids.size());
  for (const TxnId& id : ids) {
    const auto coordinator = peers().InternBounded(id.coordinator);
    if (coordinator.has_value()) {
      keys.push_back({*coordinator, id.number});
    } else {
      Count(&TxnCounters::bad_names);
    }
  }
  return keys;
}

// --- Participant ------------------------------------------------------------

absl::StatusOr<std::unique_ptr<Participant>> Participant::Open(
    Executor* executor, Transport* transport, LogStore* log, Resource* resource,
    std::string name, ParticipantOptions options) {
  return internal::RoleAccess::Open(executor, transport, log, resource,
                                    std::move(name), options,
                                    /*own_remedy=*/nullptr);
}

absl::StatusOr<std::unique_ptr<Participant>> internal::RoleAccess::Open(
    Executor* executor, Transport* transport, LogStore* log, Resource* resource,
    std::string name, const ParticipantOptions& options,
    const char* own_remedy) {
  AppendWait wait;
  // If this thread must not block, the log may need it to complete the append.
  // The wait would then never succeed, so it gets a short timeout.
  if (!executor->MayBlock()) wait.timeout = absl::Seconds(10);
  return ParticipantOpening(executor, transport, log, resource, std::move(name),
                            options, own_remedy)
      .Await(wait);
}

void Participant::OpenAsync(Executor* executor, Transport* transport,
                            LogStore* log, Resource* resource, std::string name,
                            ParticipantOptions options, OpenDone done) {
  internal::ParticipantOpening::Run(
      std::make_unique<internal::ParticipantOpening>(
          executor, transport, log, resource, std::move(name), options),
      std::move(done));
}

std::unique_ptr<Participant> internal::ParticipantOpening::Start() {
  const uint64_t seed = JitterSeed(name_, self_.epoch);
  ParticipantMachine machine(self_, options_, seed, claimed_.records);
  StepHook<ParticipantMachine> hook;
  if (const auto make = StepHooksOfThisThread().participant) {
    hook = make(self_, options_, seed, claimed_.records, peers_);
  }
  auto impl = MakeForkSafe<Participant::Impl>(
      TxnPorts{executor_, transport_, log_, name_, options_.event_log,
               options_.observer, own_remedy_},
      resource_, self_,
      ResourceAccess::AnnouncesMarkers(resource_claim_->identity()),
      std::move(peers_), std::move(machine), std::move(hook));
  impl->Start();
  return std::unique_ptr<Participant>(new Participant(std::move(impl)));
}

Participant::Participant(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Participant::~Participant() {
  if (!impl_->IsForked()) impl_->Shutdown();
}

void Participant::Receive(Envelope envelope) {
  impl_->Receive(std::move(envelope));
}

std::vector<Participant::Doubt> Participant::InDoubt() const {
  return impl_->InDoubt();
}

absl::Status Participant::Resolve(const TxnId& id, Decision decision) {
  return impl_->Resolve(id, decision);
}

std::vector<Participant::Verdict> Participant::Verdicts() const {
  return impl_->Verdicts();
}

void Participant::Drain(absl::AnyInvocable<void() &&> done) {
  impl_->Drain(std::move(done));
}

absl::Status Participant::Health() const { return impl_->Health(); }

void Participant::OnStop(absl::AnyInvocable<void() &&> callback) {
  impl_->OnStop(std::move(callback));
}

RoleStatus Participant::Status() const { return impl_->Describe().status; }

internal::RoleReport internal::RoleAccess::Of(const Participant& role) {
  return role.impl_->Describe();
}

void internal::RoleAccess::NoteCommitBeside(Participant& role) {
  role.impl_->symptoms().ForgetFailures();
}

std::set<std::string> internal::RoleAccess::KnownTo(const Participant& role) {
  return role.impl_->peers().Read([](const PeerTable& table) {
    std::set<std::string> known;
    for (size_t id = 0; id < table.size(); ++id)
      known.emplace(AddressOf(table.Name(static_cast<PeerId>(id))));
    return known;
  });
}

bool internal::RoleAccess::HasDrained(const Participant& role) {
  return role.impl_->HasDrained();
}

TxnCounters Participant::Counters() const { return impl_->Counters(); }

TRIVET_NAMESPACE_END
}  // namespace trivet

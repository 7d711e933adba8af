// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/host_node.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/simulated_process.h"
#include "src/parts/embed/assumptions.h"
#include "src/parts/embed/host_problems.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/locks/host_locks.h"
#include "src/parts/embed/locks/serve_registers.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "src/parts/embed/loss_remedy.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"
#include "src/parts/embed/network/stamps.h"
#include "src/parts/embed/rows/local_transactions.h"
#include "src/parts/embed/rows/one_write.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/requests.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// A lock's entry is deleted from the store once the lock has been free for at
// least this long, or for StorageOptions::key_retention if that is shorter.
constexpr absl::Duration kFreeLockAgeMax = absl::Minutes(1);

// How often StopAsync checks whether the node's locks are released.
constexpr absl::Duration kReleasePollInterval = absl::Milliseconds(5);

absl::Status CheckHostOptions(const HostOptions& options) {
  const auto require = [](bool holds, const char* otherwise) {
    return holds ? absl::OkStatus() : absl::InvalidArgumentError(otherwise);
  };
  absl::Status status = internal::CheckFields(
      "HostOptions",
      {CheckNodeName("name", options.name),
       require(options.send != nullptr,
               "send is null; set it to a function that sends bytes to a node"),
       require(!options.coordinator.epoch.has_value(),
               "coordinator.epoch is set; leave it unset, since each Open "
               "claims the next one"),
       HostLocks::CheckNodes(options.lock_nodes)});
  status.Update(options.coordinator.Validate());
  status.Update(options.participant.Validate());
  return status;
}

absl::Status HostStopping() {
  return absl::UnavailableError("the node is stopping");
}

}  // namespace

HostNode::HostNode() = default;

// After this body has run, the members are destroyed. The destructors of the
// coordinator and the participant then run any callbacks that are still
// pending. Those callbacks check `is_destroyed_`, so that they do not use a
// member that is already destroyed.
HostNode::~HostNode() { is_destroyed_ = true; }

absl::Status HostNode::Open(KeyValueStore* store, HostOptions options,
                            Extension extension) {
  absl::Status status = CheckHostOptions(options);
  if (!status.ok()) return status;
  extension_ = std::move(extension);
  const EventLog* const log =
      internal::WithDefaultLog(options.storage).event_log;
  for (const EventLog** own :
       {&options.coordinator.event_log, &options.participant.event_log,
        &options.locks.event_log, &options.storage.event_log}) {
    if (*own == nullptr) *own = log;
  }
  problems_ =
      std::make_unique<HostProblems>(&options, [this] { return Observe(); });
  coordinator_observer_.Replace(&options.coordinator.observer);
  participant_observer_.Replace(&options.participant.observer);
  status = OpenExecutor(store, options);
  if (!status.ok()) return status;
  router_ = std::make_unique<Router>(
      executor_.get(), options.name, options.send,
      [this](Frame frame) { return Receive(std::move(frame)); }, log,
      /*is_of_cluster=*/extension_.rules != nullptr);
  status = locks_.Open(executor_.get(), router_.get(), options);
  if (!status.ok()) return status;

  // The resource and OneWrite each make a copy of `options.work`, the user's
  // handler. The handler may have state, which must not be duplicated. So wrap
  // the handler in a function whose copies all call one shared object.
  if (options.work != nullptr) {
    options.work = [shared = std::make_shared<RowWork>(options.work)](
                       Rows& rows, const std::string& work) {
      return (*shared)(rows, work);
    };
  }
  const StoreUser user =
      extension_.rules != nullptr ? StoreUser::kCluster : StoreUser::kHost;
  auto stores = HostStores::Open(store, user, options.name, options.storage,
                                 options.work, extension_.rules);
  if (!stores.ok()) return stores.status();
  stores_ = *std::move(stores);
  registers_ = std::make_unique<StoredRegisters>(stores_->core);
  local_ = std::make_unique<LocalTransactions>(stores_->core);
  counter_ = std::make_unique<StoredCounter>(stores_->core, locks_.registers(),
                                             options);
  std::string one_way_change;
  status = counter_->Open(&one_way_change);
  if (status.ok()) status = router_->retired_nodes().Load(&journal());
  if (status.ok()) journal().RunBlocking([&] { status = OpenRoles(options); });
  if (!status.ok()) return status;
  if (!one_way_change.empty()) problems_->WarnOfOneWayChange(one_way_change);
  counter_->CatchUp();
  SweepLocks();
  Watch();
  return journal().Call([this](Edit&) {
    return journal().BeginHosting([this] {
      executor_->Post([this] { requests_->SetHealth(journal().Health()); });
    });
  });
}

absl::Status HostNode::OpenExecutor(const KeyValueStore* store,
                                    const HostOptions& options) {
  if (auto* const process = internal::Simulator::ProcessOf(store)) {
    executor_ = process->NewExecutor();
    return absl::OkStatus();
  }
  auto polled = PolledExecutor::Create(options.wake);
  if (!polled.ok()) return polled.status();
  polled_ = polled->get();
  executor_ = *std::move(polled);
  return absl::OkStatus();
}

absl::Status HostNode::OpenRoles(const HostOptions& options) {
  const char* const remedy =
      extension_.rules != nullptr ? kClusterLossRemedy : kLossRemedy;
  auto participant = internal::RoleAccess::Open(
      executor_.get(), router_.get(), stores_->participant_log.get(),
      stores_->resource.get(), options.name, options.participant, remedy);
  if (!participant.ok()) return participant.status();
  participant_ = *std::move(participant);

  const std::string name = CoordinatorOf(options.name);
  auto coordinator = internal::RoleAccess::Open(
      executor_.get(), router_.get(), stores_->coordinator_log.get(), name,
      options.coordinator, remedy);
  if (!coordinator.ok()) return coordinator.status();
  coordinator_ = *std::move(coordinator);

  internal::Requests::Ports ports = {
      executor_.get(),
      &router_->silent_nodes(),
      name,
      options.coordinator,
      internal::RoleAccess::EndingsOf(*coordinator_),
      /*with=*/nullptr};
  one_write_ = std::make_unique<OneWrite>(stores_->core, executor_.get(),
                                          coordinator_.get(),
                                          participant_.get(), options);
  ports.run_try = [this](std::vector<Branch> branches, internal::RunOptions run,
                         internal::RunDone done) {
    if (!run.is_look_up) run.trace = WithStamp(router_->NewStamp(), run.trace);
    if (extension_.tries == nullptr)
      return RunTryHere(std::move(branches), std::move(run), std::move(done));
    extension_.tries->RunTry(std::move(branches), std::move(run),
                             std::move(done));
  };
  requests_ = std::make_unique<internal::Requests>(std::move(ports));
  const auto end_requests = [this] {
    if (!is_destroyed_) requests_->End(Health());
  };
  coordinator_->OnStop(end_requests);
  participant_->OnStop(end_requests);
  return absl::OkStatus();
}

void HostNode::SweepLocks() {
  const absl::Duration age =
      std::min(stores_->core->key_retention(), kFreeLockAgeMax);
  executor_->PostAt(executor_->Now() + age, [this, age] {
    registers_->DeleteFreeLocks(age);
    SweepLocks();
  });
}

void HostNode::Watch() {
  executor_->PostAt(executor_->Now() + internal::kProblemPoll, [this] {
    Watch();
    // Rule E6 of DESIGN.md: the empty job wakes the journal, which then checks
    // that the store's path still leads to the files that the store opened. So
    // even an idle node notices when another volume is mounted at that path.
    journal().Post([] {});
    if (locks_.lists() != nullptr) locks_.lists()->AskAgain();
    counter_->CatchUp();
    local_->EndOverdue(journal().CheckProgress(internal::kProblemPoll));
    problems_->Update(executor_->Now(), internal::RoleAccess::Of(*coordinator_),
                      internal::RoleAccess::Of(*participant_));
  });
}

HostProblems::Observation HostNode::Observe() const {
  HostProblems::Observation seen = {
      journal().Health(),
      local_->has_ended_overdue()
          ? journal().CheckProgress(internal::kProblemPoll)
          : journal().CheckProgress(),
      {},
      counter_->Health()};
  seen.store.Update(journal().HealthOfReads());
  if (locks_.lists() != nullptr) seen.lock_lists = locks_.lists()->Check();
  return seen;
}

// Runs the user's pending callbacks before any member is destroyed, so that
// those callbacks may still call the Host.
void HostNode::Close() {
  is_stopping_ = true;
  requests_->Close();
  one_write_->Close();
  local_->Close();
  // Run the callbacks before closing the lock client, because a callback may
  // own a lease, which must be released while the client is still open.
  RunLastAnswers();
  locks_.Close();
  RunLastAnswers();
}

// The number of callbacks is limited, because a callback that always retries
// its request would otherwise keep this loop running for ever.
void HostNode::RunLastAnswers() {
  size_t answers_left = kCallsDuringDestructionMax;
  {
    const internal::MutexLock lock(&mu_);
    answers_left += answers_.size();
  }
  do {
    size_t stops = 0;
    {
      const internal::MutexLock lock(&mu_);
      stops = stops_.size();
    }
    for (size_t i = 0; i < stops; ++i)
      EndStop(i, absl::CancelledError("the Host was destroyed"));
  } while (answers_left-- > 0 && RunAnswer());
}

bool HostNode::RunAnswer() {
  Executor::Task answer;
  {
    const internal::MutexLock lock(&mu_);
    if (answers_.empty()) return false;
    answer = std::move(answers_.front());
    answers_.pop_front();
  }
  std::move(answer)();  // The callback may destroy the Host.
  return true;
}

bool HostNode::Receive(Frame frame) {
  if (locks_.lists() != nullptr && locks_.lists()->Receive(frame)) return true;
  switch (frame.kind) {
    case Frame::kToParticipant:
      participant_->Receive({CoordinatorOf(frame.from), std::move(frame.to),
                             std::move(frame.payload)});
      return true;
    case Frame::kToCoordinator:
      coordinator_->Receive({std::move(frame.from), CoordinatorOf(frame.to),
                             std::move(frame.payload)});
      return true;
    case Frame::kRegisterRequest:
      return ServeRegisters(registers_.get(), counter_.get(), frame.payload,
                            [this, to = frame.from](std::string reply) {
                              router_->SendFrame(Frame::kRegisterReply, to,
                                                 std::move(reply));
                            });
    case Frame::kRegisterReply:
      return locks_.Receive(frame);
    default:
      return extension_.receive != nullptr && extension_.receive(frame);
  }
}

void HostNode::Run(internal::RunOptions options, std::vector<Branch> branches,
                   absl::Duration timeout, internal::RunDone done,
                   internal::Requests::Route route) {
  const absl::Status valid = internal::CheckSize(
      "trace", options.trace, 0, CommitOptions::kTraceBytesMax - kStampDigits);
  if (!valid.ok()) return std::move(done)(valid);
  timeout = std::min(timeout, CallTimeMax(stores_->core->key_retention()));
  requests_->RunDirectly(std::move(options), std::move(branches), timeout,
                         std::move(done), std::move(route));
}

void HostNode::RunTryHere(std::vector<Branch> branches,
                          internal::RunOptions options,
                          internal::RunDone done) {
  one_write_->RunTry(std::move(branches), std::move(options), std::move(done));
}

void HostNode::TryOnce(std::vector<Branch> branches,
                       internal::RunOptions options, internal::RunDone done) {
  options.trace = WithStamp(router_->NewStamp(), "");
  internal::RoleAccess::Try(*coordinator_, std::move(branches),
                            std::move(options), std::move(done));
}

void HostNode::Transact(LocalWork work, absl::Duration timeout,
                        LocalDone done) {
  const absl::Status health = participant_->Health();
  if (!health.ok()) return std::move(done)(health);
  local_->Start(std::move(work), timeout, std::move(done));
}

void HostNode::Stop(absl::Duration timeout, Done<absl::Status> done) {
  size_t stop = 0;
  {
    const internal::MutexLock lock(&mu_);
    stop = stops_.size();
    stops_.push_back(std::move(done));
  }
  is_stopping_ = true;
  if (locks_.client() != nullptr) locks_.client()->CancelWaits();
  requests_->End(HostStopping());
  const auto drain_here = [this, stop] {
    one_write_->Drain([this, stop] { DrainRoles(stop); });
  };
  if (extension_.tries == nullptr) {
    drain_here();
  } else {
    // First wait for the attempts that were forwarded to other nodes, because
    // such an attempt may still fall back to two-phase commit, which needs this
    // node's coordinator.
    extension_.tries->Drain(drain_here);
  }
  executor_->PostAt(executor_->Now() + timeout, [this, stop, timeout] {
    EndStop(stop, absl::DeadlineExceededError(WhyNotStopped(timeout)));
  });
}

std::string HostNode::WhyNotStopped(absl::Duration timeout) {
  const std::string after = " after " + absl::FormatDuration(timeout);
  const std::string unanswered =
      extension_.tries == nullptr ? "" : extension_.tries->DescribeUnanswered();
  if (!unanswered.empty()) {
    return absl::StrCat(unanswered, after,
                        "; it can still commit until its prepare_timeout ends");
  }
  const std::string unreleased = locks_.DescribeUnreleased();
  if (!unreleased.empty())
    return absl::StrCat("locks are left to expire", after, ": ", unreleased);
  return absl::StrCat("transactions are unfinished", after,
                      "; Status() lists them, and the next Open finishes them");
}

// The participant drains last, because the coordinator's remaining transactions
// may have branches on this node.
void HostNode::DrainRoles(size_t stop) {
  coordinator_->Drain([this, stop] {
    if (is_destroyed_) return;
    participant_->Drain([this, stop] {
      if (!is_destroyed_)
        AwaitReleases(stop, /*was_idle=*/locks_.client() == nullptr);
    });
  });
}

// Polls until the node's locks are released. Two polls in a row must find no
// unreleased lock, because one poll could miss a release that the LockClient
// has queued but not yet passed to its backend.
void HostNode::AwaitReleases(size_t stop, bool was_idle) {
  {
    const internal::MutexLock lock(&mu_);
    if (stops_[stop] == nullptr) return;
  }
  const bool is_idle = locks_.DescribeUnreleased().empty();
  if (!is_idle || !was_idle) {
    return executor_->PostAt(
        executor_->Now() + kReleasePollInterval,
        [this, stop, is_idle] { AwaitReleases(stop, is_idle); });
  }
  EndStop(stop, HealthOfRoles());
}

void HostNode::EndStop(size_t stop, absl::Status result) {
  Done<absl::Status> done;
  {
    const internal::MutexLock lock(&mu_);
    done = std::exchange(stops_[stop], nullptr);
  }
  if (done != nullptr) std::move(done)(std::move(result));
}

absl::Status HostNode::Health() const {
  absl::Status health = HealthOfRoles();
  const HostProblems::Observation seen = Observe();
  health.Update(seen.store);
  health.Update(seen.progress);
  if (is_stopping_) health.Update(HostStopping());
  health.Update(seen.lock_lists);
  health.Update(seen.counter);
  return health;
}

HostStatus HostNode::Status() const {
  return {Health(),
          StatusForHost(internal::RoleAccess::Of(*coordinator_)),
          StatusForHost(internal::RoleAccess::Of(*participant_)),
          coordinator_->Counters(),
          participant_->Counters(),
          journal().syncs(),
          journal().FailedFor()};
}

absl::Status HostNode::HealthOfRoles() const {
  absl::Status health = participant_->Health();
  health.Update(coordinator_->Health());
  return health;
}

std::set<TxnId> HostNode::UnacknowledgedCommits() const {
  const RoleStatus status = coordinator_->Status();
  std::set<TxnId> ids;
  for (const UnfinishedBranch& branch : status.unfinished)
    ids.insert(branch.id);
  return ids;
}

LockClient* HostNode::locks() {
  TRIVET_INVARIANT(locks_.client() != nullptr,
                   "REQUIRES: HostOptions.lock_nodes is not empty");
  return locks_.client();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

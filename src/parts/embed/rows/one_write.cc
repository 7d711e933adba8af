// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/one_write.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/stamps.h"
#include "src/parts/embed/rows/request_keys.h"
#include "src/parts/embed/rows/row_locks.h"
#include "src/parts/embed/rows/row_session.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/request_endings.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

template <typename RoleOptions>
bool IsTraced(const RoleOptions& role) {
  return role.observer != nullptr ||
         role.event_log->Accepts(LogEvent::Level::kDebug);
}

absl::Status ForTheCoordinator() { return absl::AbortedError(""); }

}  // namespace

class OneWrite::Request final : public RowRequest {
 public:
  Request(OneWrite* tries, Call call)
      : tries_(tries), core_(*tries->core_), call_(std::move(call)) {
    owner = static_cast<const CoreUser*>(tries);
    // Wait for a locked row for only half of the remaining time. If the row is
    // still locked by then, the attempt falls back to two-phase commit, which
    // can name the locked row in its error.
    deadline = call_.end - (call_.end - core_.Now()) / 2;
  }

  bool Try() override {
    Edit edit = core_.journal().Begin();
    std::optional<absl::StatusOr<std::string>> result = Commit(edit);
    if (!result.has_value()) return false;
    End(edit, *std::move(result));
    return true;
  }

  void GiveUp(absl::Status why) override {
    Edit edit = core_.journal().Begin();
    End(edit, std::move(why));
  }

 private:
  // An attempt must not commit after its deadline (rule RQ-2 of
  // src/txn/DESIGN.md). By then the caller may have retried the request and
  // received a rejection, which a late commit would contradict.
  bool IsLate() const { return core_.Now() >= call_.end; }

  // Whether `key` is prepared, has committed, or was refused.
  bool IsKnown(const std::string& key, NameId resource,
               RequestKeys& keys) const {
    return core_.branches().HasKey(resource, key) ||
           keys.Find(key).has_value() || keys.FindRefusal(key).has_value();
  }

  // Returns nullopt if the attempt must wait for a locked row.
  std::optional<absl::StatusOr<std::string>> Commit(Edit& edit) {
    const NameId resource = edit.IdOf(tries_->node_);
    RequestKeys keys(&edit, resource);
    const std::string& key = call_.options.key;
    const std::string& work = call_.branches[0].work;
    const bool keeps_key = core_.rules() == nullptr;
    if (IsLate() || (keeps_key && IsKnown(key, resource, keys)))
      return ForTheCoordinator();
    TxnContext context = {call_.id, key, call_.options.trace};
    TakeStamp(&context.trace);
    RowSession session(&core_, &edit, &context, &rows);
    absl::StatusOr<std::string> result =
        session.Run([&](Rows& view) { return tries_->work_(view, work); },
                    absl::StatusCode::kFailedPrecondition);
    if (edit.ok() && core_.locks().IsBlocked(*this)) return std::nullopt;
    if (!result.ok() || work.size() + result->size() > tries_->bytes_max_ ||
        IsLate())
      return ForTheCoordinator();
    if (keeps_key) keys.Add(key, {work, *result});
    call_.is_repeat = !core_.Commit(rows, &edit) && !keeps_key;
    return result;
  }

  // If the store's write fails, the journal delays its callback until after a
  // later write. The OneWrite may have been destroyed by then, so the callback
  // must not use it directly. The callback instead posts the result to the
  // executor, which runs no tasks once the OneWrite is destroyed.
  void End(Edit& edit, absl::StatusOr<std::string> result) {
    // An error can be returned without waiting for a sync, because it reveals
    // no data that a crash could still undo.
    if (!result.ok()) edit.set_urgency(Edit::kEarly);
    core_.journal().End(
        edit, std::move(result),
        [tries = tries_, executor = tries_->executor_,
         call = std::move(call_)](absl::StatusOr<std::string> durable) mutable {
          executor->Post([tries, ended = std::move(call),
                          answer = std::move(durable)]() mutable {
            tries->Finish(std::move(ended), std::move(answer));
            tries->Leave();
          });
        },
        Journal::kWaitsIfHosted);
  }

  OneWrite* const tries_;
  Core& core_;
  Call call_;
};

OneWrite::OneWrite(std::shared_ptr<Core> core, Executor* executor,
                   Coordinator* coordinator, Participant* participant,
                   const HostOptions& options)
    : CoreUser(std::move(core)),
      executor_(executor),
      coordinator_(coordinator),
      participant_(participant),
      node_(options.name),
      // The random suffix ensures that the transaction ids of one-phase commits
      // differ from the ids that the coordinator assigns.
      id_name_(CoordinatorOf(node_) + "#" + internal::UniqueId()),
      work_(options.work),
      is_traced_(IsTraced(options.coordinator) ||
                 IsTraced(options.participant)),
      bytes_max_(std::min(options.coordinator.max_work_bytes,
                          options.participant.max_work_bytes)),
      running_max_(std::min(options.coordinator.max_in_flight,
                            options.participant.max_in_flight)) {}

void OneWrite::RunTry(std::vector<Branch> branches,
                      internal::RunOptions options, internal::RunDone done) {
  Call call = {std::move(branches), std::move(options), std::move(done)};
  if (!Admit(&call)) {
    return internal::RoleAccess::Try(*coordinator_, std::move(call.branches),
                                     std::move(call.options),
                                     std::move(call.done));
  }
  core_->journal().Post([this, request = std::make_unique<Request>(
                                   this, std::move(call))]() mutable {
    core_->locks().Submit(std::move(request));
  });
}

bool OneWrite::Admit(Call* call) {
  if (work_ == nullptr || is_traced_ || call->options.is_look_up ||
      call->branches.size() != 1 || call->branches[0].participant != node_ ||
      call->branches[0].work.size() > bytes_max_ ||
      !participant_->Health().ok() || !coordinator_->Health().ok())
    return false;
  const internal::MutexLock lock(&mu_);
  if (is_draining_ || running_ >= running_max_) return false;
  ++running_;
  call->id = {id_name_, {1, ++sequence_}};
  call->end = call->options.EndOfTry(core_->Now());
  return true;
}

void OneWrite::Finish(Call call, absl::StatusOr<std::string> result) {
  const MonotonicTime now = core_->Now();
  if (!result.ok() && now < call.end) {
    call.options.prepare_timeout = call.end - now;
    return internal::RoleAccess::Try(*coordinator_, std::move(call.branches),
                                     std::move(call.options),
                                     std::move(call.done));
  }
  internal::RoleAccess::EndingsOf(*coordinator_)
      ->Count(result.ok() ? &TxnCounters::commits : &TxnCounters::aborts, now);
  internal::Outcome outcome;
  outcome.id = std::move(call.id);
  outcome.decision = result.ok() ? Decision::kCommit : Decision::kAbort;
  if (result.ok()) {
    outcome.key_has_committed = call.is_repeat;
    outcome.results.push_back(*std::move(result));
    internal::RoleAccess::NoteCommitBeside(*participant_);
  } else {
    outcome.reason = "this node's store or work was too slow";
  }
  std::move(call.done)(std::move(outcome));
}

void OneWrite::Drain(Executor::Task done) {
  {
    const internal::MutexLock lock(&mu_);
    is_draining_ = true;
    if (running_ > 0) return drains_.push_back(std::move(done));
  }
  std::move(done)();
}

void OneWrite::Leave() {
  std::vector<Executor::Task> drains;
  {
    const internal::MutexLock lock(&mu_);
    if (--running_ == 0) drains.swap(drains_);
  }
  for (Executor::Task& done : drains) std::move(done)();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

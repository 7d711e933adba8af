// SPDX-License-Identifier: Apache-2.0
//
// Performs the reads and writes of a recovery, which rebuilds a lost or
// outdated shard table. recovery.h decides what to write.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/operator/operator_calls.h"
#include "src/parts/shards/operator/recovery.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr absl::Duration kAnswerPoll = absl::Milliseconds(250);

// One recovery. The methods for its steps are defined in the order in which
// they run.
class RecoverCall : public std::enable_shared_from_this<RecoverCall> {
 public:
  RecoverCall(ClusterStore store, ShardRouter::RecoverOptions options,
              Executor* executor, absl::Duration timeout,
              VersionedStore::Done<ShardReport> done)
      : store_(std::move(store)),
        options_(std::move(options)),
        executor_(executor),
        deadline_(executor->Now() + timeout),
        done_(std::move(done)) {}

  void Start() {
    if (!options_.cluster.empty() &&
        (options_.cluster.size() != ClusterText(0).size() ||
         !absl::SimpleHexAtoi(options_.cluster, &cluster_) || cluster_ == 0)) {
      return Fail(absl::InvalidArgumentError(absl::StrCat(
          "the cluster ", Quoted(options_.cluster),
          " is not 16 hexadecimal digits; copy it from a node's Health")));
    }
    store_.ReadTable(Then(&RecoverCall::OnTable));
  }

 private:
  void ReadAgain() {
    executor_->PostAt(executor_->Now() + kAnswerPoll,
                      [self = shared_from_this()] { self->Start(); });
  }
  void RetryOrFail(const absl::Status& error) {
    const bool may_pass = absl::IsUnavailable(error) || absl::IsAborted(error);
    if (may_pass && executor_->Now() < deadline_) return ReadAgain();
    std::move(done_)(error);
  }

  ClusterStore::ViewDone Then(void (RecoverCall::*next)(ClusterView&&)) {
    return [self = shared_from_this(), next](absl::StatusOr<ClusterView> view) {
      if (!view.ok()) return self->RetryOrFail(view.status());
      (*self.*next)(*std::move(view));
    };
  }
  ClusterStore::Done AfterWrite(void (RecoverCall::*next)()) {
    return [self = shared_from_this(), next](const absl::Status& status) {
      if (!status.ok()) return self->RetryOrFail(status);
      (*self.*next)();
    };
  }

  void OnTable(ClusterView&& view) {
    if (cluster_ != 0 && cluster_ != view.head.cluster) {
      if (const absl::Status spare = CheckOthersAreGone(view); !spare.ok())
        return Fail(spare);
      const ClusterHead head = {
          cluster_, 0, RandomSeed() | 1U,
          "an operator has taken the store back from another cluster"};
      return store_.WriteAll(
          {{HeadKey(store_.name), view.head_version, EncodeHead(head)}},
          AfterWrite(&RecoverCall::OnTakenBack));
    }
    if (view.head.alarm == 0 && is_ending_) return Report();
    if (view.head.alarm == 0) {
      return Fail(absl::FailedPreconditionError(
          "no node has raised the alarm, so nothing was changed. If the store "
          "was lost or restored, start the nodes with their disks and its URL "
          "first"));
    }
    if (view.head.alarm != alarm_) return AskAgain(std::move(view));  // S51
    const ClusterStore::Ids ids = view.head.answered;
    if (!std::includes(ids.begin(), ids.end(), earlier_.begin(),
                       earlier_.end()) &&
        executor_->Now() < std::min(deadline_, asked_at_ + kTimeToAnswerAgain))
      return ReadAgain();
    store_.ReadNodes(std::move(view), ids, Then(&RecoverCall::OnAnswers));
  }

  // Raises a new alarm, so that the nodes answer again. An answer to an earlier
  // alarm may be outdated, for example if its node has since served with
  // another store.
  void AskAgain(ClusterView&& view) {
    if (alarm_ != 0 && executor_->Now() >= deadline_)
      return Fail(
          absl::AbortedError("another recovery is under way; run only one"));
    earlier_.merge(std::exchange(view.head.answered, {}));
    view.head.alarm = alarm_ = RandomSeed() | 1U;
    asked_at_ = executor_->Now();
    store_.WriteAll(
        {{HeadKey(store_.name), view.head_version, EncodeHead(view.head)}},
        AfterWrite(&RecoverCall::ReadAgain));
  }

  // Called before a recovery takes the store over from another cluster. Fails
  // if that cluster has shards on nodes that the operator has not named with
  // --gone. A recovery that was given the wrong store's URL must not stop a
  // cluster that has data.
  absl::Status CheckOthersAreGone(const ClusterView& view) const {
    if (!view.table.ok()) return absl::OkStatus();
    std::vector<std::string> holders;
    for (const ShardMember& member : view.table->members) {
      if (view.table->Listings(member.id) > 0 &&
          std::count(options_.gone.begin(), options_.gone.end(), member.id) ==
              0)
        holders.push_back(member.id);
    }
    if (holders.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("this store's cluster has shards on ", NodesText(holders),
                     ", so nothing was changed; check the URL. To give that "
                     "cluster up, pass --gone for each of its nodes"));
  }

  void OnTakenBack() {
    Fail(absl::UnavailableError(
        absl::StrCat("it now belongs to cluster ", options_.cluster,
                     "; restart that cluster's nodes, and try again")));
  }

  void OnAnswers(ClusterView&& view) {
    const ClusterStore::Ids ids = NodesToRecover(view);
    store_.ReadNodes(std::move(view), ids, Then(&RecoverCall::OnNodes));
  }

  void OnNodes(ClusterView&& view) {
    absl::StatusOr<Recovery> plan =
        PlanRecovery(store_.name, view, options_, RandomSeed());
    if (!plan.ok()) return RetryOrFail(OfTable(store_.name, plan.status()));
    plan_ = *std::move(plan);
    store_.ReadTable(Then(&RecoverCall::OnHeadAgain));
  }

  // Checks that the head has not changed since the recovery was planned, and
  // then replaces the table. An unchanged head proves that the alarm was still
  // in force when the old table was read. Without this check, the write could
  // replace a table that another recovery has just put into service.
  void OnHeadAgain(ClusterView&& view) {
    if (view.head_version != plan_.head.expected) {
      return RetryOrFail(OfTable(
          store_.name,
          absl::AbortedError("a node has just answered, or another recovery "
                             "has ended; try again")));
    }
    cluster_ = view.head.cluster;
    store_.WriteAll(
        {{store_.name, plan_.table.version, EncodeShardTable(plan_.table)}},
        AfterWrite(&RecoverCall::Repair));
  }

  void Repair() {
    if (plan_.repairs.empty()) return EndAlarm();
    std::vector<RegisterWrite> batch = std::move(plan_.repairs.front());
    plan_.repairs.erase(plan_.repairs.begin());
    store_.WriteAll(std::move(batch), AfterWrite(&RecoverCall::Repair));
  }
  void EndAlarm() {
    is_ending_ = true;
    store_.WriteAll({plan_.head}, AfterWrite(&RecoverCall::Report));
  }

  void Report() {
    ShardReport report = Summarize(plan_.table, {});
    report.cluster = ClusterText(cluster_);
    std::move(done_)(std::move(report));
  }

  void Fail(const absl::Status& error) {
    std::move(done_)(OfTable(store_.name, error));
  }

  const ClusterStore store_;
  const ShardRouter::RecoverOptions options_;
  Executor* const executor_;
  const MonotonicTime deadline_;
  VersionedStore::Done<ShardReport> done_;
  uint64_t alarm_ = 0;  // The alarm that this call has raised.
  MonotonicTime asked_at_;
  ClusterStore::Ids earlier_;  // The nodes that answered earlier alarms.
  bool is_ending_ = false;
  uint64_t cluster_ = 0;
  Recovery plan_;
};

}  // namespace

void OperatorCalls::Recover(const ShardRouter::RecoverOptions& options,
                            Executor* executor, absl::Duration timeout,
                            VersionedStore::Done<ShardReport> done) const {
  std::make_shared<RecoverCall>(*this, options, executor, timeout,
                                std::move(done))
      ->Start();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

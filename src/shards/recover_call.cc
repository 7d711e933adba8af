// SPDX-License-Identifier: Apache-2.0
//
// The reads and writes of a recovery. recovery.h makes its plan.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/shards/cluster_format.h"
#include "src/shards/cluster_view.h"
#include "src/shards/operator_calls.h"
#include "src/shards/recovery.h"
#include "src/shards/report.h"
#include "src/shards/table_format.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_report.h"
#include "trivet/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// The methods run in their order.
class RecoverCall : public std::enable_shared_from_this<RecoverCall> {
 public:
  RecoverCall(ClusterStore store, ShardRouter::RecoverOptions options,
              VersionedStore::Done<ShardReport> done)
      : store_(std::move(store)),
        options_(std::move(options)),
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
  ClusterStore::ViewDone Then(void (RecoverCall::*next)(ClusterView&&)) {
    return [self = shared_from_this(), next](absl::StatusOr<ClusterView> view) {
      if (!view.ok()) return std::move(self->done_)(view.status());
      (*self.*next)(*std::move(view));
    };
  }
  ClusterStore::Done AfterWrite(void (RecoverCall::*next)()) {
    return [self = shared_from_this(), next](const absl::Status& status) {
      if (!status.ok()) return std::move(self->done_)(status);
      (*self.*next)();
    };
  }

  void OnTable(ClusterView&& view) {
    if (cluster_ != 0 && cluster_ != view.head.cluster) {
      const ClusterHead head = {
          cluster_, 0, RandomSeed() | 1U,
          "an operator has taken the store back from another cluster"};
      return store_.WriteAll(
          {{HeadKey(store_.name), view.head_version, EncodeHead(head)}},
          AfterWrite(&RecoverCall::OnTakenBack));
    }
    if (view.head.alarm == 0) {
      return Fail(absl::FailedPreconditionError(
          "no node has raised the alarm, so nothing was changed. If the store "
          "was lost or restored, start the nodes with their disks and its URL "
          "first"));
    }
    const ClusterStore::Ids ids = view.head.answered;
    store_.ReadNodes(std::move(view), ids, Then(&RecoverCall::OnAnswers));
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
    if (!plan.ok()) return Fail(plan.status());
    plan_ = *std::move(plan);
    store_.ReadTable(Then(&RecoverCall::OnHeadAgain));
  }

  // The table that is replaced must have been read during this alarm.
  void OnHeadAgain(ClusterView&& view) {
    if (view.head_version != plan_.head.expected) {
      return Fail(
          absl::AbortedError("a node has just answered, or another recovery "
                             "has ended; try again"));
    }
    cluster_ = view.head.cluster;
    store_.WriteAll(
        {{store_.name, plan_.table.version, EncodeShardTable(plan_.table)}},
        AfterWrite(&RecoverCall::Repair));
  }

  void Repair() {
    store_.WriteAll(std::move(plan_.repairs),
                    AfterWrite(&RecoverCall::EndAlarm));
  }
  void EndAlarm() {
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
  VersionedStore::Done<ShardReport> done_;
  uint64_t cluster_ = 0;
  Recovery plan_;
};

}  // namespace

void OperatorCalls::Recover(const ShardRouter::RecoverOptions& options,
                            VersionedStore::Done<ShardReport> done) const {
  std::make_shared<RecoverCall>(*this, options, std::move(done))->Start();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

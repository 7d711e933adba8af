// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/group_calls.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/txn/outcome.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// A local transaction may be postponed while its group is moving to another
// node. The transaction is then retried after this pause.
constexpr absl::Duration kPostponedPause = absl::Milliseconds(10);

// `outcome` has one result for each branch. Returns the same outcome with one
// result for each element of `parts`.
absl::StatusOr<internal::Outcome> WithResultsOf(
    const std::vector<Part>& parts, absl::StatusOr<internal::Outcome> outcome) {
  if (!outcome.ok() || outcome->decision != Decision::kCommit) return outcome;
  ByGroup results;
  for (const std::string& bytes : std::exchange(outcome->results, {}))
    results.merge(Unseal<ByGroup>(bytes).value_or(ByGroup()));
  outcome->results.resize(parts.size());
  for (size_t i = parts.size(); i-- > 0;) {
    std::vector<std::string>& left = results[parts[i].group];
    if (left.empty())
      return absl::InternalError(
          "the request has committed, but its results are unreadable");
    outcome->results[i] = std::move(left.back());
    left.pop_back();
  }
  return outcome;
}

}  // namespace

GroupCalls::GroupCalls(HostNode* node, Keeper* keeper,
                       const HostOptions& options)
    : node_(node),
      keeper_(keeper),
      self_(options.name),
      bytes_max_(std::min(options.coordinator.max_work_bytes,
                          options.participant.max_work_bytes)) {}

absl::Status GroupCalls::Check(const ByGroup& work) const {
  if (work.empty())
    return absl::InvalidArgumentError("parts is empty; at least 1 is required");
  if (work.count("") > 0)
    return absl::InvalidArgumentError(
        "a part's group is empty; use TransactAsync for local rows");
  // In addition to `work`, a branch's payload holds a Verb and the cluster's
  // id. These two fields take at most this many bytes together.
  constexpr size_t kHeadBytesMax = 11;
  const size_t size = kHeadBytesMax + Seal(work).size();
  if (size <= bytes_max_) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the parts have ", size,
                   " bytes together; max_work_bytes is ", bytes_max_));
}

// Splits `work` into one branch for each node that owns any of its groups. If
// this node is still joining the cluster, all of the work instead goes into one
// branch for this node. This node votes no on that branch with a retryable
// conflict, so the request is retried until this node has become a member.
absl::StatusOr<std::vector<Branch>> GroupCalls::Route(
    Verb verb, const ByGroup& work) const {
  const auto view = keeper_->view();
  const bool is_member = view->HasMember(self_);
  if (!is_member && view->is_founded() && view->list.nodes.count(self_) == 0)
    return NotAMember(self_, *view);
  std::map<std::string, ByGroup> by_node;
  for (const auto& [group, parts] : work)
    by_node[is_member ? view->Owner(view->TokenOf(group)) : self_][group] =
        parts;
  std::vector<Branch> branches;
  branches.reserve(by_node.size());
  for (auto& [node, share] : by_node)
    branches.push_back(
        {node, Seal(GroupOrder{verb, view->cluster, std::move(share)})});
  return branches;
}

void GroupCalls::Run(Verb verb, internal::RunOptions options,
                     std::vector<Part> parts, absl::Duration timeout,
                     internal::RunDone done) {
  ByGroup work;
  for (Part& part : parts) work[part.group].push_back(std::move(part.work));
  if (const absl::Status valid = Check(work); !valid.ok())
    return std::move(done)(valid);
  node_->Run(
      std::move(options), {}, timeout,
      [order = std::move(parts), reply = std::move(done)](
          absl::StatusOr<internal::Outcome> outcome) mutable {
        std::move(reply)(WithResultsOf(order, std::move(outcome)));
      },
      [this, verb, all = std::move(work)] { return Route(verb, all); });
}

void GroupCalls::Transact(const std::string& group, const LocalWork& work,
                          MonotonicTime deadline, LocalDone done) {
  node_->Transact(
      [this, group, work](Rows& rows) {
        return keeper_->RunLocal(rows, group, work);
      },
      deadline - node_->executor().Now(),
      [this, group, work, deadline,
       reply = std::move(done)](absl::StatusOr<std::string> result) mutable {
        if (!IsPostponed(result.status()))
          return std::move(reply)(std::move(result));
        if (node_->executor().Now() >= deadline)
          return std::move(reply)(
              absl::DeadlineExceededError(result.status().message()));
        RetrySoon(
            [this, group, work, deadline, later = std::move(reply)]() mutable {
              Transact(group, work, deadline, std::move(later));
            });
      });
}

// Runs `retry` after a short delay, or at once after Close. A retry hands its
// transaction to the HostNode, which cancels all its transactions when it
// closes. A delayed retry would miss that, and its caller would get no answer.
void GroupCalls::RetrySoon(Executor::Task retry) {
  {
    const internal::MutexLock lock(&mu_);
    retries_.push_back(std::move(retry));
    if (!is_closed_) {
      if (retries_.size() > 1) return;
      return node_->executor().PostAt(node_->Now() + kPostponedPause,
                                      [this] { RunRetries(); });
    }
  }
  RunRetries();
}

void GroupCalls::RunRetries() {
  std::vector<Executor::Task> retries;
  {
    const internal::MutexLock lock(&mu_);
    retries.swap(retries_);
  }
  for (Executor::Task& retry : retries) std::move(retry)();
}

void GroupCalls::Close() {
  {
    const internal::MutexLock lock(&mu_);
    is_closed_ = true;
  }
  RunRetries();
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

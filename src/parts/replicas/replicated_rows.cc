// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/replicas/replicated_rows.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/attachment.h"
#include "src/parts/embed/rows/group_rule.h"
#include "src/parts/replicas/access.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/replica_node.h"
#include "src/parts/shards/table/key_hash.h"
#include "src/txn/outcome.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace {

using replicas::Reply;
using replicas::Request;

absl::Status CheckReplicatedOptions(const ReplicatedOptions& options) {
  const auto require = [](bool holds, const char* otherwise) {
    return holds ? absl::OkStatus() : absl::InvalidArgumentError(otherwise);
  };
  const ShardOptions& shards = options.shards;
  return internal::CheckFields(
      "ReplicatedOptions",
      {internal::CheckSize("name", options.name, 1, 255),
       require(options.send != nullptr,
               "send is null; set it to a function that sends bytes to a node"),
       require(options.work != nullptr,
               "work is null; set it to the function that runs a part"),
       ValidateGroupRule(options.groups),
       require(
           shards.local == nullptr && shards.kept_data && !shards.begin_anew,
           "shards is not for data in this store; begin with "
           "ShardOptions::Durable(nullptr, copies)"),
       internal::CheckDuration("key_retention", options.key_retention,
                               absl::Seconds(1), absl::InfiniteDuration())});
}

absl::Status CheckPart(const Part& part) {
  return internal::CheckFields(
      "Part",
      {internal::CheckSize("group", part.group, 1, replicas::kRowKeyBytesMax),
       internal::CheckSize("work", part.work, 0, replicas::kRequestBytesMax)});
}

// Returns the error of a reply whose code is not kOk.
absl::Status ErrorOfReply(Reply reply) {
  if (reply.code != absl::StatusCode::kFailedPrecondition)
    return {reply.code, reply.text};
  internal::Outcome refusal;
  refusal.decision = Decision::kAbort;
  refusal.is_refusal = true;
  refusal.reason = std::move(reply.text);
  refusal.refusal_code = reply.refusal_code;
  if (reply.is_repeated_refusal) refusal.cause = Vote::kRepeatedRefusal;
  return refusal.ToStatus();
}

// Adapts a user's callback to a Reply. `done` gets the reply's error, or else
// the value that `convert` makes of the reply.
template <typename T, typename Convert>
ReplicatedRows::Done<Reply> Converted(ReplicatedRows::Done<T> done,
                                      Convert convert) {
  return [last = std::move(done), convert](Reply&& reply) mutable {
    if (last == nullptr) return;
    if (reply.code != absl::StatusCode::kOk)
      return std::move(last)(ErrorOfReply(std::move(reply)));
    std::move(last)(convert(std::move(reply)));
  };
}

std::string TextOfReply(Reply reply) { return std::move(reply.text); }

// Returns a group (a partition key) that hashes to `shard`. On average, the
// search tries about `shards` candidates.
//
// ListAsync must address a shard, but a Request has no field for a shard. In
// every release of trivet, the leader finds the shard by hashing the request's
// group. So ListAsync sends the group that this function returns.
std::string AnyGroupOf(ShardId shard, uint32_t shards) {
  for (uint64_t number = 0;; ++number) {
    std::string group = absl::StrCat(number);
    if (internal::ShardOfKey(group, shards) == shard) return group;
  }
}

}  // namespace

class ReplicatedRows::Impl final : public replicas::ReplicaNode {
 public:
  using ReplicaNode::ReplicaNode;
};

absl::StatusOr<std::unique_ptr<ReplicatedRows>> replicas::Access::Open(
    Executor* executor, VersionedStore* table, LockBackend* locks,
    KeyValueStore* store, ReplicatedOptions options) const {
  if (executor == nullptr || table == nullptr || locks == nullptr ||
      store == nullptr)
    return absl::InvalidArgumentError(
        "executor, table, locks or store is null; all four are required");
  absl::Status status = CheckReplicatedOptions(options);
  status.Update(options.shards.Validate());
  if (!status.ok()) return status;
  options.shards = internal::WithDefaultLog(options.shards);
  const ShardRouter router(table, options.shards.table);
  std::unique_ptr<ReplicatedRows> rows(
      new ReplicatedRows(internal::MakeForkSafe<ReplicatedRows::Impl>(
          executor, router, std::move(options), *this)));
  status = rows->impl_->Start(table, locks, store);
  if (!status.ok()) return status;
  return rows;
}

absl::StatusOr<std::unique_ptr<ReplicatedRows>> ReplicatedRows::Open(
    Executor* executor, VersionedStore* table, LockBackend* locks,
    KeyValueStore* store, ReplicatedOptions options) {
  return replicas::Access().Open(executor, table, locks, store,
                                 std::move(options));
}

ReplicatedRows::ReplicatedRows(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

ReplicatedRows::~ReplicatedRows() {
  if (attachment_ != nullptr) attachment_->Detach();
  impl_->Shutdown();
}

bool ReplicatedRows::Deliver(std::string_view bytes) {
  return impl_->Deliver(bytes);
}

void ReplicatedRows::CommitAsync(std::string key, Part part,
                                 absl::Duration timeout, Done<Result> done) {
  absl::Status valid = CheckPart(part);
  valid.Update(internal::CheckSize("key", key, 1, CommitOptions::kKeyBytesMax));
  impl_->Call(valid,
              {Request::Verb::kRun, std::move(key), std::move(part.group),
               std::move(part.work)},
              timeout, Converted(std::move(done), TextOfReply));
}

void ReplicatedRows::ReadAsync(Part part, absl::Duration timeout,
                               Done<Result> done) {
  const absl::Status valid = CheckPart(part);
  impl_->Call(
      valid,
      {Request::Verb::kRead, "", std::move(part.group), std::move(part.work)},
      timeout, Converted(std::move(done), TextOfReply));
}

// A cursor has the form "SHARD:ROW": the shard and the row key at which the
// listing continues.
void ReplicatedRows::ListAsync(const std::string& cursor,
                               absl::Duration timeout,
                               Done<absl::StatusOr<RowPage>> done) {
  const uint32_t shards = impl_->shards();
  const size_t colon = cursor.find(':');
  const std::string row = cursor.substr(colon + 1);
  ShardId shard = 0;
  absl::Status valid;
  if (!cursor.empty() &&
      (colon == std::string::npos ||
       !absl::SimpleAtoi(cursor.substr(0, colon), &shard) || shard >= shards ||
       row.size() > replicas::kRowKeyBytesMax))
    valid = internal::InvalidValue("cursor", internal::Quoted(cursor),
                                   "empty, or a RowPage::next");
  const auto to_page = [shard, shards](Reply reply) {
    const ShardId next = reply.text.empty() ? shard + 1 : shard;
    return RowPage{std::move(reply.rows),
                   next < shards ? absl::StrCat(next, ":", reply.text) : ""};
  };
  impl_->Call(
      valid,
      {Request::Verb::kList, "", AnyGroupOf(shard % shards, shards), row},
      timeout, Converted(std::move(done), to_page));
}

void ReplicatedRows::StopAsync(absl::Duration timeout,
                               Done<absl::Status> done) {
  impl_->Stop(timeout, Converted(std::move(done), [](const Reply&) {
                return absl::OkStatus();
              }));
}

absl::Status ReplicatedRows::Health() const { return Status().health; }

ReplicatedStatus ReplicatedRows::Status() const { return impl_->Status(); }

ShardNode* ReplicatedRows::node() { return impl_->node(); }

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/zookeeper/zookeeper_fence.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/zookeeper/option_checks.h"
#include "src/adapters/zookeeper/zookeeper_acl.h"
#include "src/adapters/zookeeper/zookeeper_client.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/background_log.h"
#include "src/store/fenced_write.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::ZooKeeperOperation;
using internal::ZooKeeperRequest;
using internal::ZooKeeperResponse;

class ZooKeeperFence::Impl : public internal::ForkGuard {
 public:
  explicit Impl(const ZooKeeperOptions& options)
      : has_login_(!options.username.empty()), client_(options) {}

  absl::Status Start() { return client_.Start(); }

  // Each response is kOk or kNoNode.
  absl::StatusOr<std::vector<ZooKeeperResponse>> Get(
      const std::vector<std::string>& paths) {
    if (IsForked()) return CheckNotForked();
    // Without a write before them, a follower could serve stale reads.
    std::vector<ZooKeeperRequest> requests;
    requests.push_back(
        {ZooKeeperRequest::Kind::kQuorumCheck, "/", "", nullptr});
    for (const std::string& path : paths) {
      if (path == "/" || !internal::IsZooKeeperPath(path)) {
        return absl::InvalidArgumentError(absl::StrCat(
            "the path ", internal::Quoted(path),
            " is invalid; use printable ASCII like /a/b, outside /zookeeper"));
      }
      requests.push_back({ZooKeeperRequest::Kind::kRead, path, "", nullptr});
    }
    std::vector<ZooKeeperResponse> nodes = client_.Call(requests);
    for (const ZooKeeperResponse& node : nodes) {
      if (!node.status.ok() && node.code != ZooKeeperResponse::kNoNode)
        return node.status;
    }
    nodes.erase(nodes.begin());
    return nodes;
  }

  absl::StatusOr<bool> TryWrite(const std::string& fence, FencingToken token,
                                Changes changes) {
    changes[fence] = ToString(token);
    std::vector<std::string> paths;
    for (const auto& [path, value] : changes) paths.push_back(path);
    const auto nodes = Get(paths);
    if (!nodes.ok()) return nodes.status();

    // Sorted paths create parents first. Deletions need the reverse order.
    std::vector<ZooKeeperOperation> operations;
    auto next = nodes->begin();
    for (const auto& [path, value] : changes) {
      const ZooKeeperResponse& node = *next++;
      const bool exists = node.status.ok();
      if (!value.has_value()) {
        if (exists)
          operations.insert(operations.begin(),
                            {ZooKeeperOperation::kDelete, path});
      } else if (!exists) {
        operations.push_back({ZooKeeperOperation::kCreate, path, *value});
      } else if (path != fence) {
        operations.push_back({ZooKeeperOperation::kSetData, path, *value});
      } else {
        absl::Status admitted =
            internal::CheckStoredFence(fence, node.text, token);
        if (!admitted.ok()) return admitted;
        // The fence is written only if the token is new, so that the threads of
        // one holder can write without conflicts.
        const auto type = node.text == *value ? ZooKeeperOperation::kCheck
                                              : ZooKeeperOperation::kSetData;
        operations.push_back({type, path, *value, node.version});
      }
    }
    absl::Status status = InheritAcls(&operations);
    if (!status.ok()) return status;
    return Commit(operations);
  }

 private:
  // Gives each new node its parent's ACL. REQUIRES: parents come first.
  absl::Status InheritAcls(std::vector<ZooKeeperOperation>* operations) {
    std::map<std::string, internal::ZooKeeperAcl> acls;  // By path.
    for (ZooKeeperOperation& node : *operations) {
      if (!has_login_ || node.type != ZooKeeperOperation::kCreate) continue;
      const std::string parent = node.path.substr(0, node.path.rfind('/'));
      if (acls.count(parent) == 0) {
        std::vector<ZooKeeperRequest> request;
        request.push_back({ZooKeeperRequest::Kind::kReadAcl,
                           parent.empty() ? "/" : parent, "", nullptr});
        const ZooKeeperResponse read = client_.Call(request)[0];
        if (!read.status.ok() && read.code != ZooKeeperResponse::kNoNode &&
            read.code != ZooKeeperResponse::kNoAuth)
          return read.status;
        acls[parent] = internal::InheritedAcl(read.acl);
      }
      node.acl = acls[node.path] = acls[parent];
    }
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Commit(
      const std::vector<ZooKeeperOperation>& operations) {
    std::vector<ZooKeeperRequest> request;
    request.push_back(
        {ZooKeeperRequest::Kind::kTransaction, "", "", nullptr, operations});
    const ZooKeeperResponse response = client_.Call(request)[0];
    if (response.status.ok()) return true;
    if (response.failed_operation >= operations.size()) return response.status;
    const ZooKeeperOperation& failed = operations[response.failed_operation];
    const std::string node = "the node " + internal::Quoted(failed.path, 512);
    switch (response.code) {
      case ZooKeeperResponse::kNoNode:
        if (failed.type != ZooKeeperOperation::kCreate) return false;
        return absl::NotFoundError(
            node + " has no parent; add the parent to the write");
      case ZooKeeperResponse::kNotEmpty:
        return absl::InvalidArgumentError(node +
                                          " has children; delete them too");
      case ZooKeeperResponse::kBadVersion:
      case ZooKeeperResponse::kNodeExists:
        return false;
      default:
        return response.status;
    }
  }

  const bool has_login_;
  internal::ZooKeeperClient client_;
};

absl::StatusOr<std::unique_ptr<ZooKeeperFence>> ZooKeeperFence::Open(
    const ZooKeeperOptions& options) {
  absl::Status status = internal::CheckZooKeeperOptions(options);
  ZooKeeperOptions own = options;
  if (status.ok()) status = internal::MoveToBackground(&own.log);
  if (!status.ok()) return status;
  auto impl = internal::MakeForkSafe<Impl>(own);
  status = impl->Start();
  if (!status.ok()) return status;
  return std::unique_ptr<ZooKeeperFence>(new ZooKeeperFence(std::move(impl)));
}

ZooKeeperFence::ZooKeeperFence(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

ZooKeeperFence::~ZooKeeperFence() = default;

absl::Status ZooKeeperFence::Write(const std::string& fence, FencingToken token,
                                   const Changes& changes) {
  absl::Status valid = internal::CheckFencedWrite(fence, token, changes);
  if (!valid.ok()) return valid;
  return internal::Unmarked(internal::RetryOnConflict(
      [&] { return impl_->TryWrite(fence, token, changes); }));
}

absl::StatusOr<std::optional<std::string>> ZooKeeperFence::Read(
    const std::string& path) {
  const auto nodes = impl_->Get({path});
  if (!nodes.ok()) return internal::Unmarked(nodes.status());
  if (!nodes->front().status.ok()) return std::nullopt;
  return nodes->front().text;
}

TRIVET_NAMESPACE_END
}  // namespace trivet

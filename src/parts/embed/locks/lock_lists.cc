// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/lock_lists.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// Once a node has been silent for this many seconds, its list of lock nodes is
// ignored. Otherwise a decommissioned node with a different list would block
// locking for ever.
constexpr int kSilentSecondsMax = 10;

std::optional<std::string> ListIn(const Frame& frame) {
  if (frame.kind == Frame::kRegisterRequest) {
    const auto request = Unseal<RegisterRequest>(frame.payload);
    if (request.has_value() && request->id == kLockListId)
      return request->value;
  } else if (frame.kind == Frame::kRegisterReply) {
    const auto reply = Unseal<RegisterReply>(frame.payload);
    if (reply.has_value() && reply->id == kLockListId && reply->code == 0)
      return reply->value;
  }
  return std::nullopt;
}

}  // namespace

LockLists::LockLists(Router* router, const std::vector<std::string>& nodes)
    : router_(router), own_(absl::StrJoin(nodes, ", ")) {
  for (const std::string& node : nodes) peers_[node] = {};
  AskAgain();
}

bool LockLists::Receive(const Frame& frame) {
  const std::optional<std::string> list = ListIn(frame);
  bool is_new = false;
  {
    const internal::MutexLock lock(&mu_);
    is_new = peers_.count(frame.from) == 0;
    Peer& peer = peers_[frame.from];
    peer.silent_seconds = 0;
    // A node that takes no locks sends an empty list, which counts as equal to
    // this node's list.
    if (list.has_value()) peer.list = list->empty() ? own_ : *list;
  }
  if (!list.has_value()) {
    if (is_new) Ask(frame.from);
  } else if (frame.kind == Frame::kRegisterRequest) {
    router_->SendFrame(Frame::kRegisterReply, frame.from,
                       Seal(RegisterReply{kLockListId, 0, own_}));
  }
  return list.has_value();
}

void LockLists::AskAgain() {
  std::vector<std::string> nodes;
  {
    const internal::MutexLock lock(&mu_);
    for (const auto& [node, peer] : peers_) {
      if (peer.list != own_) nodes.push_back(node);
    }
    for (const std::string& node : nodes) {
      if (++peers_[node].silent_seconds > kSilentSecondsMax) peers_.erase(node);
    }
  }
  for (const std::string& node : nodes) Ask(node);
}

void LockLists::Ask(const std::string& node) {
  router_->SendFrame(
      Frame::kRegisterRequest, node,
      Seal(RegisterRequest{kLockListId, kLockListKey, std::nullopt, own_}));
}

absl::Status LockLists::Check() const {
  const internal::MutexLock lock(&mu_);
  for (const auto& entry : peers_) {
    const std::optional<std::string>& list = entry.second.list;
    if (!list.has_value() || *list == own_) continue;
    return absl::UnavailableError(absl::StrCat(
        "lock_nodes is [", own_, "] on this node, but [", *list, "] on node ",
        internal::Quoted(entry.first),
        "; no lock is taken or renewed until all nodes have the same list"));
  }
  return absl::OkStatus();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

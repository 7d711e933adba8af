// SPDX-License-Identifier: Apache-2.0

#include "tests/adapters/zookeeper/toy_zookeeper.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_request.h"

namespace trivet {
namespace {

using internal::ZooKeeperLeases;
using internal::ZooKeeperOperation;
using internal::ZooKeeperRequest;
using internal::ZooKeeperResponse;

ZooKeeperResponse Refuse(int code) {
  ZooKeeperResponse answer;
  answer.code = code;
  answer.status = absl::UnavailableError("the toy refuses");
  return answer;
}

std::string ParentOf(const std::string& path) {
  return path.substr(0, path.rfind('/'));
}

}  // namespace

std::vector<std::string> ToyZooKeeper::ChildrenOf(
    const std::string& path) const {
  std::vector<std::string> children;
  const auto end = nodes_.lower_bound(path + "0");  // '0' follows '/'.
  for (auto at = nodes_.lower_bound(path + "/"); at != end; ++at) {
    if (ParentOf(at->first) != path) continue;
    children.push_back(at->first.substr(path.size() + 1));
  }
  return children;
}

void ToyZooKeeper::Delete(const std::string& path) {
  nodes_.erase(path);
  ++transactions_;
  for (auto at = watches_.begin(); at != watches_.end();) {
    if (at->second != path) {
      ++at;
      continue;
    }
    changes_.push_back(*at);
    at = watches_.erase(at);
  }
}

void ToyZooKeeper::EndSession(int64_t session) {
  std::vector<std::string> places;
  for (const auto& [path, node] : nodes_) {
    if (node.session == session && session != 0) places.push_back(path);
  }
  for (const std::string& place : places) Delete(place);
}

void ToyZooKeeper::RemoveLines() {
  std::vector<std::string> lines;
  for (const auto& [path, node] : nodes_) {
    if (node.is_line && ChildrenOf(path).empty()) lines.push_back(path);
  }
  for (const std::string& line : lines) Delete(line);
}

size_t ToyZooKeeper::Places() const {
  return static_cast<size_t>(
      std::count_if(nodes_.begin(), nodes_.end(),
                    [](const auto& node) { return node.second.session != 0; }));
}

ZooKeeperResponse ToyZooKeeper::Make(int64_t session,
                                     const ZooKeeperRequest& question) {
  const auto parent = nodes_.find(ParentOf(question.path));
  if (parent == nodes_.end()) return Refuse(ZooKeeperResponse::kNoNode);
  ZooKeeperResponse answer;
  answer.text = question.path;
  Node node;
  node.data = question.data;
  node.is_line = question.kind == ZooKeeperRequest::Kind::kCreateQueue;
  if (question.kind == ZooKeeperRequest::Kind::kCreateEntry) {
    answer.text += absl::StrFormat("%010d", parent->second.next_place++);
    node.session = session;
  }
  if (nodes_.count(answer.text) > 0)
    return Refuse(ZooKeeperResponse::kNodeExists);
  node.czxid = answer.czxid = ++transactions_;
  node.changed_at = answer.changed_at = time_;
  nodes_[answer.text] = node;
  return answer;
}

std::map<std::string, std::string> ToyZooKeeper::Contents() const {
  std::map<std::string, std::string> contents;
  for (const auto& [path, node] : nodes_) contents[path] = node.data;
  return contents;
}

int ToyZooKeeper::Apply(const ZooKeeperOperation& operation) {
  if (operation.type == ZooKeeperOperation::kCreate) {
    return Make(0, {ZooKeeperRequest::Kind::kCreateParent, operation.path,
                    operation.data, nullptr})
        .code;
  }
  const auto node = nodes_.find(operation.path);
  if (node == nodes_.end()) return ZooKeeperResponse::kNoNode;
  if (operation.version != -1 && operation.version != node->second.version)
    return ZooKeeperResponse::kBadVersion;
  if (operation.type == ZooKeeperOperation::kSetData) {
    node->second.data = operation.data;
    node->second.changed_at = time_;
    ++node->second.version;
  } else if (operation.type == ZooKeeperOperation::kDelete) {
    if (!ChildrenOf(operation.path).empty())
      return ZooKeeperResponse::kNotEmpty;
    Delete(operation.path);
  }
  return ZooKeeperResponse::kOk;
}

// No transaction of the leases fails after its first operation, so the toy
// needs no rollback.
ZooKeeperResponse ToyZooKeeper::Transact(
    const std::vector<ZooKeeperOperation>& operations) {
  const uint64_t id = transactions_ + 1;
  for (const ZooKeeperOperation& operation : operations) {
    transactions_ = id - 1;  // All operations share one id.
    const int code = Apply(operation);
    if (code == ZooKeeperResponse::kOk) continue;
    if (&operation != &operations.front()) std::abort();
    return Refuse(code);
  }
  return {};
}

ZooKeeperResponse ToyZooKeeper::Do(int64_t session,
                                   const ZooKeeperRequest& question) {
  using Kind = ZooKeeperRequest::Kind;
  const std::string& path = question.path;
  const auto node = nodes_.find(path);
  ZooKeeperResponse answer;
  switch (question.kind) {
    case Kind::kCreateParent:
    case Kind::kCreateQueue:
    case Kind::kCreateEntry:
      return Make(session, question);
    case Kind::kTransaction:
      return Transact(question.operations);
    case Kind::kQuorumCheck:
    case Kind::kSync:
    case Kind::kReadAcl:
      return answer;
    case Kind::kList:
      if (node == nodes_.end()) return Refuse(ZooKeeperResponse::kNoNode);
      answer.children = ChildrenOf(path);
      return answer;
    case Kind::kReadAndWatch:
    case Kind::kRead:
      if (node == nodes_.end()) return Refuse(ZooKeeperResponse::kNoNode);
      if (question.kind == Kind::kReadAndWatch) {
        watches_.emplace_back(session, path);
      }
      answer.text = node->second.data;
      answer.has_children = !ChildrenOf(path).empty();
      answer.czxid = node->second.czxid;
      answer.version = node->second.version;
      answer.changed_at = node->second.changed_at;
      answer.session = node->second.session;
      return answer;
    case Kind::kDelete:
      if (node == nodes_.end()) return Refuse(ZooKeeperResponse::kNoNode);
      if (!ChildrenOf(path).empty())
        return Refuse(ZooKeeperResponse::kNotEmpty);
      Delete(path);
      return answer;
  }
  return Refuse(ZooKeeperResponse::kNoAuth);
}

void ToyClient::Do(absl::FunctionRef<void(ZooKeeperLeases*)> act) {
  leases_.PassTime(now_, {session_, until_});
  act(&leases_);
  ZooKeeperLeases::Effects effects = leases_.Take();
  for (ZooKeeperRequest& question : effects.requests) {
    asked_.push_back(std::move(question));
  }
  for (auto& call : effects.calls) std::move(call)();
}

void ToyClient::Answer() {
  if (session_ == 0) session_ = keeper_.BeginSession();
  ZooKeeperRequest question = std::move(asked_.front());
  asked_.pop_front();
  const ZooKeeperResponse answer = keeper_.Do(session_, question);
  Do([&](ZooKeeperLeases*) { std::move(question.done)(answer); });
}

void ToyClient::AnswerAll() {
  while (!asked_.empty()) Answer();
}

void ToyClient::Fail(int code) {
  ZooKeeperResponse answer;
  answer.code = code;
  answer.unknown = code != ZooKeeperResponse::kNoAuth;
  answer.status = answer.unknown ? absl::UnavailableError("lost")
                                 : absl::PermissionDeniedError("denied");
  // What is asked on hearing it is not lost with it.
  std::deque<ZooKeeperRequest> lost = std::exchange(asked_, {});
  for (ZooKeeperRequest& question : lost) {
    Do([&](ZooKeeperLeases*) { std::move(question.done)(answer); });
  }
}

void ToyClient::LoseConnection(size_t done) {
  if (session_ == 0) session_ = keeper_.BeginSession();
  for (size_t i = 0; i < done; ++i) keeper_.Do(session_, asked_[i]);
  Fail(ZooKeeperResponse::kConnectionLoss);
}

void ToyClient::Deny() { Fail(ZooKeeperResponse::kNoAuth); }

void ToyClient::LoseSession() {
  session_ = 0;
  Do([](ZooKeeperLeases* leases) { leases->SessionEnded(); });
  Fail(ZooKeeperResponse::kSessionEnded);
}

void ToyClient::HearChanges(
    const std::vector<std::pair<int64_t, std::string>>& changes) {
  for (const auto& change : changes) {
    if (change.first != session_) continue;
    Do([&](ZooKeeperLeases* leases) { leases->Changed(change.second); });
  }
}

}  // namespace trivet

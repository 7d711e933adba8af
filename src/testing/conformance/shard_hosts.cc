// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/shard_hosts.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/conformance/trial.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kPiecesMax = 1000;  // The promises use a few keys.

}  // namespace

ShardHosts::ShardHosts(testing::ShardHostSubject* subject, const Setup& setup)
    : trial(subject->pace()),
      subject_(*subject),
      store_(setup.first_version),
      locks_(subject->executor(), &store_),
      ids_{setup.id_prefix + "a", setup.id_prefix + "b",
           setup.id_prefix + "c"} {
  has_wire_ = subject->SetWire(
      [tap = tap_, pace = trial.pace()](const std::string& to,
                                        const std::function<void()>& deliver) {
        Wire current;
        pace.Update([&] { current = *tap; });
        if (current != nullptr) return current(to, deliver);
        deliver();
        return true;
      });
  const uint32_t replicas = has_wire_ ? setup.replicas : 2;
  ids_.resize(replicas);
  ShardOptions options;
  options.create_table = true;
  options.kept_data = false;
  options.shards = 1;
  options.replicas = replicas;
  options.ttl = absl::Hours(1);
  options.steady = options.poll = absl::Milliseconds(10);
  for (const std::string& id : ids_) {
    nodes_[id] = *ShardNode::Join(subject->executor(), &store_, &locks_, this,
                                  {id, 1, ""}, options);
    hosts_[id] = subject->AddHost(id, nodes_[id].get());
  }
  for (absl::Duration waited; !IsReady(); waited += options.poll) {
    if (!trial.Expect(waited < trial.pace().patience(),
                      "the nodes did not start; does the executor run?"))
      return;
    trial.pace().Pass(options.poll);
  }
  OpenAll();
}

void ShardHosts::Open(const ShardStamp&, std::vector<std::string>, Done done) {
  std::move(done)(absl::OkStatus());
}

void ShardHosts::Send(const ShardStamp&, std::string, Done done) {
  std::move(done)(absl::OkStatus());
}

void ShardHosts::Drop(ShardId, Done done) { std::move(done)(absl::OkStatus()); }

bool ShardHosts::IsReady() {
  std::rotate(ids_.begin(), ids_.begin() + 1, ids_.end());
  const auto pass = nodes_[leader()]->Write("", 0);
  if (!pass.ok() || pass->others().size() + 1 < ids_.size()) return false;
  std::copy(pass->others().begin(), pass->others().end(), ids_.begin() + 1);
  const ShardStamp stamp = pass->NextStamp();
  return std::all_of(ids_.begin() + 1, ids_.end(), [&](const std::string& id) {
    return nodes_[id]->Admit(stamp).status().ok();
  });
}

ShardStamp ShardHosts::NextStamp() {
  const auto pass = nodes_[leader()]->Write("", 0);
  return trial.Expect(pass.ok(), "the leader's node has stopped")
             ? pass->NextStamp()
             : ShardStamp();
}

absl::Status ShardHosts::Write(const std::string& key, uint64_t value) {
  if (!trial.ok()) return absl::CancelledError("the promise is already broken");
  return trial.Noted("Write", subject_.Write(leader(), key, value));
}

void ShardHosts::OpenAll() {
  const ShardStamp stamp = NextStamp();
  for (auto id = ids_.rbegin(); id != ids_.rend(); ++id) {
    trial.Expect(Call("Open",
                      [&](Done done) {
                        hosts_[*id]->Open(stamp, ids_, std::move(done));
                      }),
                 "Open failed");
  }
}

void ShardHosts::DropOn(const std::string& id, ShardId shard) {
  trial.Expect(
      Call("Drop",
           [&](Done done) { hosts_[id]->Drop(shard, std::move(done)); }),
      "Drop failed");
}

bool ShardHosts::SendPiece(bool first) {
  const absl::StatusOr<bool> more = CallSendAhead(NextStamp(), first);
  return trial.Expect(more.ok(), "SendAhead failed") && *more;
}

void ShardHosts::SendPieces(bool first) {
  for (int pieces = 0; SendPiece(first && pieces == 0); ++pieces)
    trial.Expect(pieces < kPiecesMax, "SendAhead never reports false");
}

void ShardHosts::SendRest() {
  trial.Expect(CallSend(NextStamp()), "Send failed");
}

void ShardHosts::SendAll() {
  SendPieces(/*first=*/true);
  SendRest();
}

bool ShardHosts::SendAllWith(const ShardStamp& stamp) {
  return CallSendAhead(stamp, /*first=*/true).ok() && CallSend(stamp);
}

void ShardHosts::Expect(const std::string& id, const char* key, uint64_t value,
                        const char* failure) {
  trial.Expect(Get(id, key) == value, failure);
}

bool ShardHosts::Call(const char* method,
                      const std::function<void(Done)>& start) {
  if (!trial.ok()) return false;
  const auto call = std::make_shared<TrialCall<absl::Status>>();
  start(trial.CallbackOf(call, method));
  return trial.ResultOf(*call, absl::UnknownError("no answer")).ok();
}

absl::StatusOr<bool> ShardHosts::CallSendAhead(const ShardStamp& stamp,
                                               bool first) {
  absl::StatusOr<bool> missing = absl::UnknownError("no answer");
  if (!trial.ok()) return missing;
  const auto call = std::make_shared<TrialCall<absl::StatusOr<bool>>>();
  hosts_[leader()]->SendAhead(stamp, follower(), first,
                              trial.CallbackOf(call, "SendAhead"));
  return trial.ResultOf(*call, std::move(missing));
}

bool ShardHosts::CallSend(const ShardStamp& stamp) {
  return Call("Send", [&](Done done) {
    hosts_[leader()]->Send(stamp, follower(), std::move(done));
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

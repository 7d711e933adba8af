// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/shard_host_suite.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/testing/conformance/memory_registers.h"
#include "src/testing/conformance/trial.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_node.h"
#include "trivet/shards/shard_options.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

// A leader and a follower of one shard. Their nodes call this object, so that
// the hosts under test get only the calls of the promise.
class HostPair final : public ShardHost {
 public:
  explicit HostPair(ShardHostSubject* subject)
      : trial(subject->pace()),
        subject_(*subject),
        locks_(subject->executor(), &store_) {
    ShardOptions options;
    options.create_table = true;
    options.shards = 1;
    options.replicas = 2;
    options.ttl = absl::Hours(1);
    options.steady = options.poll = absl::Milliseconds(10);
    for (const char* const id : {"a", "b"}) {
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
    OpenBoth();
  }
  ~HostPair() override { nodes_.clear(); }

  void Open(const ShardStamp&, std::vector<std::string>, Done done) override {
    std::move(done)(absl::OkStatus());
  }
  void Drop(ShardId, Done done) override { std::move(done)(absl::OkStatus()); }

  void OpenBoth() {
    for (const std::string& id : {follower, leader}) {
      trial.Expect(
          Call([&](Done done) {
            hosts_[id]->Open(stamp, {leader, follower}, std::move(done));
          }),
          "Open failed");
    }
    ++stamp.order;
  }
  bool SendWith(const ShardStamp& with) {
    return Call([&](Done done) {
      hosts_[leader]->Send(with, follower, std::move(done));
    });
  }
  void SendNext() {
    ++stamp.order;
    trial.Expect(SendWith(stamp), "Send failed");
  }
  void DropFollower() {
    trial.Expect(
        Call([&](Done done) { hosts_[follower]->Drop(0, std::move(done)); }),
        "Drop failed");
  }
  void Expect(const std::string& id, const char* key, uint64_t value,
              const char* failure) {
    trial.Expect(subject_.Get(id, key) == value, failure);
  }

  internal::Trial trial;
  std::string leader = "a";
  std::string follower = "b";
  ShardStamp stamp;

 private:
  bool IsReady() {
    leader.swap(follower);
    const auto pass = nodes_[leader]->Write("", 0);
    if (!pass.ok() || pass->others().empty()) return false;
    stamp = pass->NextStamp();
    return nodes_[follower]->Admit(stamp).ok();
  }

  // Returns whether the call succeeded.
  bool Call(absl::FunctionRef<void(Done)> start) {
    if (!trial.ok()) return false;
    const auto call = std::make_shared<internal::TrialCall<absl::Status>>();
    start(trial.CallbackOf(call));
    return trial.ResultOf(*call, absl::UnknownError("no answer")).ok();
  }

  ShardHostSubject& subject_;
  internal::MemoryRegisters store_;
  CasLockBackend locks_;
  std::map<std::string, ShardHost*> hosts_;
  std::map<std::string, std::unique_ptr<ShardNode>> nodes_;
};

Finding OpenKeepsTheData(ShardHostSubject& subject) {
  HostPair pair(&subject);
  for (const char* const id : {"a", "b"}) subject.Put(id, "k", 1);
  pair.OpenBoth();
  for (const char* const id : {"a", "b"})
    pair.Expect(id, "k", 1, "Open lost data");
  return pair.trial.Result();
}

Finding SendReplaces(ShardHostSubject& subject) {
  HostPair pair(&subject);
  subject.Put(pair.leader, "k", 1);
  subject.Put(pair.follower, "k", 2);
  subject.Put(pair.follower, "extra", 3);
  pair.SendNext();
  pair.Expect(pair.follower, "k", 1, "the receiver lacks the sender's value");
  pair.Expect(pair.follower, "extra", 0,
              "the receiver kept a key that the sender lacks");
  pair.Expect(pair.leader, "k", 1, "the sender lost its data before Drop");
  return pair.trial.Result();
}

Finding SendOfNothingClears(ShardHostSubject& subject) {
  HostPair pair(&subject);
  subject.Put(pair.follower, "k", 1);
  pair.SendNext();
  pair.Expect(pair.follower, "k", 0, "an empty shard did not replace old data");
  return pair.trial.Result();
}

template <uint64_t ShardStamp::*Field>
Finding LowerStampIsRefused(ShardHostSubject& subject) {
  HostPair pair(&subject);
  pair.SendNext();
  subject.Put(pair.follower, "k", 2);
  subject.Put(pair.leader, "k", 1);
  --(pair.stamp.*Field);
  pair.trial.Expect(
      !pair.SendWith(pair.stamp),
      "Send with a stale stamp succeeded; call Admit and return its error");
  pair.Expect(pair.follower, "k", 2, "a refused Send changed data");
  return pair.trial.Result();
}

Finding DropDeletesAndMayRepeat(ShardHostSubject& subject) {
  HostPair pair(&subject);
  for (const char* const id : {"a", "b"}) subject.Put(id, "k", 1);
  pair.DropFollower();
  pair.Expect(pair.follower, "k", 0, "Drop left data");
  pair.DropFollower();
  pair.SendNext();
  pair.Expect(pair.follower, "k", 1, "a dropped shard could not return");
  return pair.trial.Result();
}

}  // namespace

const std::vector<Promise<ShardHostSubject>>& ShardHostSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<ShardHostSubject>>{
          {"OpenKeepsTheData", OpenKeepsTheData},
          {"SendReplaces", SendReplaces},
          {"SendOfNothingClears", SendOfNothingClears},
          {"LateOrderIsRefused", LowerStampIsRefused<&ShardStamp::order>},
          {"OtherEpochIsRefused", LowerStampIsRefused<&ShardStamp::epoch>},
          {"DropDeletesAndMayRepeat", DropDeletesAndMayRepeat},
      };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// ShardHosts: the hosts of a ShardHostSubject, as the copies of one shard. The
// hosts' ShardNodes call this object instead of the hosts, so that the hosts
// get only the calls that a promise makes.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_SHARD_HOSTS_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_SHARD_HOSTS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/testing/conformance/memory_registers.h"
#include "src/testing/conformance/trial.h"
#include "trivet/config.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ShardHosts final : public ShardHost {
 public:
  using Wire = testing::ShardHostSubject::Wire;

  struct Setup {
    uint32_t replicas = 2;  // A subject without a wire always gets two hosts.
    uint64_t first_version = 1;  // Epochs are above the store's versions.
    std::string id_prefix = {};  // It precedes the ids "a", "b" and "c".
  };
  ShardHosts(testing::ShardHostSubject* subject, const Setup& setup);
  explicit ShardHosts(testing::ShardHostSubject* subject)
      : ShardHosts(subject, Setup()) {}
  ~ShardHosts() override { nodes_.clear(); }

  void Open(const ShardStamp&, std::vector<std::string>, Done done) override;
  void Send(const ShardStamp&, std::string, Done done) override;
  void Drop(ShardId, Done done) override;

  const std::string& leader() const { return ids_[0]; }
  const std::string& follower(size_t index = 0) const {
    return ids_[1 + index];
  }
  const std::vector<std::string>& ids() const { return ids_; }
  ShardHost& host(const std::string& id) { return *hosts_[id]; }
  ShardStamp NextStamp();

  bool has_wire() const { return has_wire_; }
  // Routes the requests between the hosts through `tap`. Without a tap, each
  // request is delivered once.
  void Tap(Wire tap) {
    trial.pace().Update([&] { *tap_ = std::move(tap); });
  }

  // These call the subject's methods, unless the trial has failed: a host may
  // then not be open.
  void Put(const std::string& id, const std::string& key, uint64_t value) {
    if (trial.ok()) subject_.Put(id, key, value);
  }
  uint64_t Get(const std::string& id, const std::string& key) {
    return trial.ok() ? subject_.Get(id, key) : 0;
  }
  absl::Status Write(const std::string& key, uint64_t value);

  // These call the hosts, and fail the trial after an error. Data goes from the
  // leader to the first follower.
  void OpenAll();
  void DropOn(const std::string& id, ShardId shard = 0);
  bool SendPiece(bool first);  // Returns whether more follow.
  void SendPieces(bool first);
  void SendRest();
  void SendAll();

  // Returns whether all calls succeed, each with this stamp.
  bool SendAllWith(const ShardStamp& stamp);
  bool CallSend(const ShardStamp& stamp);

  // Whether the leader's node knows that the latest write has failed on `id`.
  bool WasNoted(const std::string& id) {
    const auto pass = nodes_[leader()]->Write("", 0);
    return pass.ok() && pass->others().back() == id;
  }

  void Expect(const std::string& id, const char* key, uint64_t value,
              const char* failure);

  Trial trial;

 private:
  bool IsReady();
  // Call returns whether the host's call succeeded, and CallSendAhead returns
  // the host's answer.
  bool Call(const char* method, const std::function<void(Done)>& start);
  absl::StatusOr<bool> CallSendAhead(const ShardStamp& stamp, bool first);

  testing::ShardHostSubject& subject_;
  const std::shared_ptr<Wire> tap_ = std::make_shared<Wire>();
  bool has_wire_ = false;
  MemoryRegisters store_;
  CasLockBackend locks_;
  std::vector<std::string> ids_;  // The leader first.
  std::map<std::string, ShardHost*> hosts_;
  std::map<std::string, std::unique_ptr<ShardNode>> nodes_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_SHARD_HOSTS_H_

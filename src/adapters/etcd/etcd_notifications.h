// SPDX-License-Identifier: Apache-2.0
//
// EtcdNotifications: notifies a waiter when it reaches the head of the queue.
//
// Each waiter watches its predecessor, so a release wakes one waiter. If the
// predecessor is deleted without having held the lock, the waiter finds its new
// predecessor and watches that.
//
// If a watch fails, the waiter is woken to retry. A failure in the first second
// is left to the waiter's own timer, so that a persistent error causes no busy
// loop.
//
// Thread safety: thread-safe. Hints run on the client's thread, with no lock
// held.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_NOTIFICATIONS_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_NOTIFICATIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdNotifications {
 public:
  using Hint = absl::AnyInvocable<void() &&>;

  // `client` must outlive it.
  explicit EtcdNotifications(EtcdClient* client) : client_(client) {}

  // Registers `hint` for the key `entry`, replacing any earlier hint.
  void Await(const EtcdQueue& queue, const std::string& entry, Hint hint);
  void Cancel(const std::string& entry);

  // Returns and clears the turn that the entry's last notification found, if
  // any.
  std::optional<EtcdTurn> TakeTurn(const std::string& entry);

 private:
  // Identifies one Await across its asynchronous steps.
  struct Wait {
    EtcdQueue queue;
    std::string entry;
    uint64_t number;
  };
  struct Waiter {
    uint64_t number = 0;
    Hint hint;  // Null once called.
    uint64_t watch = 0;
    MonotonicTime since;
    std::optional<EtcdTurn> turn;
  };

  void ReadEntry(const Wait& wait);
  void FindPredecessor(const Wait& wait, const trivet_etcd::KeyValue& own);
  void Watch(const Wait& wait, const trivet_etcd::KeyValue& own,
             const std::string& predecessor, int64_t revision);
  void Notify(const Wait& wait, std::optional<EtcdTurn> turn);
  void Fail(const Wait& wait);
  Waiter Take(const std::string& entry);
  Waiter* Find(const Wait& wait) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  EtcdClient* const client_;
  Mutex mu_;
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  std::unordered_map<std::string, Waiter> waiters_
      ABSL_GUARDED_BY(mu_);  // By entry key.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_NOTIFICATIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// EtcdWatches: watches for the deletion of keys, all on one gRPC stream. A
// server limits the streams of a connection, and requests stall at that limit.
//
// The stream opens with the first watch and closes with the last. A new
// connection or a new authentication token gets a new stream.
//
// Thread safety: thread-safe. Callbacks run on the thread of EtcdCalls, with no
// lock held.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_WATCHES_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_WATCHES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdWatches {
 public:
  // Gets the deletion, or null if the watch failed. An empty event means that
  // the deletion may have been missed, as after a compaction.
  using Deleted = absl::AnyInvocable<void(const trivet_etcd::WatchEvent*) &&>;

  // `calls` must be stopped before this is destroyed.
  explicit EtcdWatches(EtcdCalls* calls) : calls_(calls) {}

  // Watches `key` from `revision` on. Calls `done` at most once, and not inside
  // this call. Returns a nonzero handle for Cancel.
  uint64_t Watch(const std::shared_ptr<EtcdConnection>& connection,
                 const std::string& token, const std::string& key,
                 int64_t revision, Deleted done);
  void Cancel(uint64_t handle);

 private:
  struct Stream {
    std::weak_ptr<EtcdConnection> connection;
    std::string token;
    uint64_t call = 0;
    size_t watches = 0;
    // etcd confirms these handles in order, but its gRPC proxy may not. A watch
    // id can therefore lead to the wrong entry, so each event is checked.
    std::deque<uint64_t> unconfirmed;
    std::map<int64_t, uint64_t> handles;  // By etcd's watch id.
  };
  struct Entry {
    std::shared_ptr<Stream> stream;
    std::string key;
    int64_t revision;
    Deleted done;
    std::optional<int64_t> id = {};  // etcd's, once confirmed.
  };

  bool Receive(Stream* stream, const std::string* message);
  bool IsForOtherWatch(const Stream& stream,
                       const trivet_etcd::WatchResponse& response);
  void EndAll(const Stream* stream, const trivet_etcd::WatchEvent* event);
  Deleted Remove(uint64_t handle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CancelAtServer(const Stream& stream, int64_t id);

  EtcdCalls* const calls_;
  Mutex mu_;
  uint64_t last_handle_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<Stream> current_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Entry> entries_ ABSL_GUARDED_BY(mu_);  // By handle.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_WATCHES_H_

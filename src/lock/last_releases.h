// SPDX-License-Identifier: Apache-2.0
//
// LastReleases: the releases that a LockClient sends when it shuts down. Until
// then, each LeaseMachine repeats its own release.
//
// A process that exited without waiting for these releases would leave its
// locks held for their ttl. A place in a store's queue must be released too,
// because the store would later grant the lock to that place.
//
// Thread safety: thread-safe. The client and each pending request share it.

#ifndef TRIVET_SRC_LOCK_LAST_RELEASES_H_
#define TRIVET_SRC_LOCK_LAST_RELEASES_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/ending.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT LastReleases
    : public std::enable_shared_from_this<LastReleases> {
 public:
  using Key = std::shared_ptr<const LeaseKey>;

  // Shuts `client` down, and repeats its releases for a few seconds, so that
  // they can outlast a failover. Warns if a release stays unconfirmed. `log`
  // may be null.
  static void Finish(LockClient* client, const EventLog* log);

  explicit LastReleases(bool has_queue) : has_queue_(has_queue) {}

  // Calls Warn with the log that WarnLater has set.
  ~LastReleases() { Warn(later_log_); }
  LastReleases(const LastReleases&) = delete;
  LastReleases& operator=(const LastReleases&) = delete;

  // The client reports each Acquire, because a release that overtakes an
  // Acquire must be sent again.
  void BeginAcquire();
  void EndAcquire(const LeaseKey& key,
                  const absl::StatusOr<std::optional<LeaseGrant>>& reply);

  // Sends the release of `key`. If `backend` is null, only records that the
  // release is unconfirmed.
  void Send(LockBackend* backend, const Key& key, MonotonicTime deadline);

  // Waits for the replies to the releases, but repeats none. Gives up once no
  // release has succeeded for `limit`.
  void Await(absl::Duration limit);

  // Warns if a release is unconfirmed. `log` may be null.
  void Warn(const EventLog* log);

  // Calls Warn once the backend has answered or dropped all releases. `log`
  // must live that long.
  void WarnLater(const EventLog* log) { later_log_ = log; }

  // Returns a listener that calls Await, and lives as long as this object.
  std::shared_ptr<Ending::Listener> NewListener(absl::Duration limit);

 private:
  struct Release {
    Key key;
    absl::Status problem;  // Why the release must be sent again, or OK.
    bool is_confirmed = false;
  };

  void WriteWarning(const EventLog* log, const std::string& problem) const;
  std::string Repeat(LockBackend* backend, const Executor& executor);
  bool AwaitReplies(const LockBackend& backend);

  const bool has_queue_;
  // True once the client has had a lock, or a place in a store's queue.
  std::atomic<bool> may_hold_{false};
  Ending::Listener listener_;
  const EventLog* later_log_ = nullptr;

  Mutex mu_;
  int pending_acquires_ ABSL_GUARDED_BY(mu_) = 0;
  int pending_releases_ ABSL_GUARDED_BY(mu_) = 0;
  int confirmations_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, Release> releases_
      ABSL_GUARDED_BY(mu_);  // By lease id.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LAST_RELEASES_H_

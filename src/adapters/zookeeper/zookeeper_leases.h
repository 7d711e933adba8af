// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperLeases: the lock protocol as a state machine without I/O or a clock.
// Its owner sends the requests and runs the callbacks that Take returns.
//
//   Acquire        creates an entry and lists the queue. The first entry gets
//                  the grant. The others are refused and stay queued.
//   A try          lists the queue first, and joins it only if it is empty.
//   Acquire again  lists the queue.
//   AwaitRelease   watches the predecessor and calls the hint when it is gone.
//   Renew          checks that the entry still exists.
//   Release        deletes the entry.
//
// All leases share one session, which stays open while any of them needs it.
// This class therefore deletes a waiter's entry when its ttl runs out, and a
// holder's entry when its grant does. A grant can be longer than the ttl; see
// DESIGN.md. Session expiry is needed only for a dead or partitioned process.
//
// If the session ends, or becomes too short for a grant, that lease is
// *revoked*: its holder is told at once, and its renewals are refused. While
// the session lasts, the entry stays until the grant's end, even after a
// release, so that the holder's work has time to stop.
//
// After a lost connection, a create may or may not have succeeded. The entry is
// then searched for by name before another is created or a release is
// confirmed. The same applies to entries left by an earlier session.
//
// An entry that this login may no longer delete would block its lock for as
// long as the session lasts. ShouldEndSession therefore asks the owner to end
// the session, once that harms no holder.
//
// Calls for one lease run one at a time, in order.
//
// The records of cron jobs are not queue entries. Their calls are passed on to
// ZooKeeperRecords.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LEASES_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LEASES_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_acl.h"
#include "src/adapters/zookeeper/zookeeper_names.h"
#include "src/adapters/zookeeper/zookeeper_records.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/adapters/zookeeper/zookeeper_sweeper.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ZooKeeperLeases {
 public:
  template <typename T>
  using Done = LockBackend::Done<T>;
  using Grant = std::optional<LeaseGrant>;
  using Holder = std::optional<LeaseHolder>;
  using Hint = absl::AnyInvocable<void() &&>;
  using OnLoss = absl::AnyInvocable<void(absl::Status) &&>;

  struct Session {
    int64_t id = 0;
    MonotonicTime until;  // The session cannot expire before this.
  };

  // Work for the owner, which must complete each request once and in order.
  struct Effects {
    std::vector<ZooKeeperRequest> requests;
    std::vector<absl::AnyInvocable<void() &&>> calls;  // User callbacks.
    bool was_release_denied = false;
  };

  explicit ZooKeeperLeases(const ZooKeeperOptions& options)
      : paths_(options), has_login_(!options.username.empty()) {}

  // Call this before every other method and before delivering each response.
  void PassTime(MonotonicTime now, const Session& session);

  void Acquire(const LeaseKey& key, absl::Duration ttl, Done<Grant> done,
               AcquireIntent intent = {});
  void Renew(const LeaseKey& key, absl::Duration ttl, Done<Grant> done);
  void Release(const LeaseKey& key, Done<bool> done);
  void AwaitRelease(const LeaseKey& key, Hint hint);
  void AwaitLoss(const LeaseKey& key, OnLoss on_loss);
  void Inspect(const std::string& lock, Done<Holder> done);

  // Reports the leader's time of day, from the date of this client's latest
  // entry. Reports kUnimplemented before the first entry.
  void ReadClock(Done<absl::Time> done);

  // Like Inspect, but also watches the holder's entry. Until that watch fires,
  // it reports a holder without a request, and without an owner or a token.
  // One such call every few seconds still asks the server.
  void CheckHeld(const std::string& lock, Done<Holder> done);

  // Reports the locks that start with `prefix` and have an entry or a record.
  void ListLocks(const std::string& prefix,
                 Done<std::vector<std::string>> done);

  // Changed reports that the watch on `path` fired or could not be set.
  // WatchesLost reports that all watches have ended.
  void Changed(std::string_view path);
  void WatchesLost();

  // Reports the end of the session. Its entries are gone or will be soon.
  void SessionEnded();

  // Revokes each lease whose grant goes beyond the session's new `until`.
  void SessionShortened(const absl::Status& why);

  // The owner must not end the session before this time, because the work of a
  // revoked lease may still be stopping.
  MonotonicTime kept_until() const { return kept_until_; }

  // Drops the callbacks of AwaitRelease and AwaitLoss without calling them.
  void DropHints();

  // When PassTime must be called next.
  MonotonicTime NextWakeup() const {
    return std::min(wake_at_, sweeper_.NextWakeup());
  }

  // True if no lease needs a session.
  bool IsIdle() const { return leases_.empty(); }

  // The longest ttl that any call has requested, except for a job's record.
  absl::Duration longest_ttl() const { return longest_ttl_; }

  // True if only the end of the session can remove an entry, and no lease is
  // held.
  bool ShouldEndSession() const;

  Effects Take() { return std::exchange(effects_, Effects()); }

 private:
  // The nodes to create before an entry.
  enum class Missing {
    kNothing,
    kQueue,  // And its ancestors below the base, unless they are recent.
    kAll,
  };
  struct Call {
    enum class Kind { kAcquire, kRenew, kRelease };
    Kind kind;
    absl::Duration ttl;
    Done<Grant> granted;
    Done<bool> released;  // May be null.
    bool is_try = false;
    int tries = 0;
    Missing missing = Missing::kNothing;
    absl::StatusOr<ZooKeeperAcl> acl = ZooKeeperAcl();  // For new containers.
    bool searched = false;       // A search found no further entry.
    ZooKeeperResponse previous;  // Response to the first of two requests.
    absl::Status parent_status;  // From creating the lock's node.
  };
  struct Lease {
    std::string queue;  // The path of the lock's node.
    std::string id;
    std::string owner;
    std::string name;   // The entry's name without the sequence number.
    std::string entry;  // The current entry, or empty.
    uint64_t token = 0;
    bool in_doubt = false;  // An entry other than `entry` may exist.
    bool held = false;
    bool was_release_denied = false;
    std::string predecessor;  // The entry that this one waits for.
    Hint hint;
    OnLoss on_loss;
    absl::Status loss;        // Why the latest grant was revoked.
    MonotonicTime joined_at;  // When the entry was requested.
    // The latest end of a reported grant.
    MonotonicTime granted_until = MonotonicTime::InfinitePast();
    MonotonicTime ends_at;
    std::deque<Call> calls;
    bool busy = false;  // Whether the first call has started.
  };
  struct ClockReading {
    absl::Time server_time;
    MonotonicTime at;
  };
  using Handler = void (ZooKeeperLeases::*)(Lease*, const ZooKeeperResponse&);

  Lease* Find(const LeaseKey& key);
  void Add(const LeaseKey& key, Call call);
  void Advance(Lease* lease);
  void Step(Lease* lease);
  void Send(Lease* lease, ZooKeeperRequest::Kind kind, std::string path,
            Handler handler, std::string data = "", ZooKeeperAcl acl = {});
  void SendAndForget(ZooKeeperRequest::Kind kind, std::string path);
  template <typename T>
  void Complete(Done<T> done, absl::StatusOr<T> result);
  template <typename T>
  Done<T> AsEffect(Done<T> done);
  void Finish(Lease* lease, absl::StatusOr<Grant> result);
  void FinishRelease(Lease* lease, absl::Status status);
  void Fail(Lease* lease, const absl::Status& why);
  void Hold(Lease* lease);
  void MarkEntryLost(Lease* lease);
  void Revoke(Lease* lease, const absl::Status& why);
  void ReportLoss(Lease* lease);
  bool IsKept(const Lease& lease) const;
  template <typename Callback>
  void Drop(Callback* callback);

  void Join(Lease* lease);
  void OnAclRead(Lease* lease, const ZooKeeperResponse& response);
  void OnListedBeforeCreate(Lease* lease, const ZooKeeperResponse& response);
  void CreateParents(Lease* lease);
  void CreateEntry(Lease* lease);
  void OnParentCreated(Lease* lease, const ZooKeeperResponse& response);
  void OnEntryCreated(Lease* lease, const ZooKeeperResponse& response);
  void OnListedAfterCreate(Lease* lease, const ZooKeeperResponse& response);
  void OnListed(Lease* lease, const ZooKeeperResponse& response);
  void LeaveExhausted(Lease* lease);
  void OnExhaustedRead(Lease* lease, const ZooKeeperResponse& response);
  void Search(Lease* lease);
  void OnCaughtUp(Lease* lease, const ZooKeeperResponse& response);
  void OnSearched(Lease* lease, const ZooKeeperResponse& response);
  void OnFound(Lease* lease, const ZooKeeperResponse& response);
  void OnEntryRead(Lease* lease, const ZooKeeperResponse& response);
  void OnDeleted(Lease* lease, const ZooKeeperResponse& response);
  void Inspect(const std::string& queue, ZooKeeperRequest::Kind read, int tries,
               Done<Holder> done);
  void OnQueueInspected(const std::string& queue, ZooKeeperRequest::Kind read,
                        int tries, Done<Holder> done,
                        const ZooKeeperResponse& response);

  const ZooKeeperPaths paths_;
  const bool has_login_;
  MonotonicTime now_;
  Session session_;
  std::map<std::pair<std::string, std::string>, std::unique_ptr<Lease>>
      leases_;                       // By queue and lease id.
  std::set<const Lease*> stranded_;  // Their release was denied twice.
  std::set<std::string> watched_;    // CheckHeld watches these queues' holders.
  MonotonicTime check_watches_at_;
  absl::Duration longest_ttl_;
  MonotonicTime kept_until_ = MonotonicTime::InfinitePast();
  std::optional<ClockReading> clock_;
  MonotonicTime wake_at_ = MonotonicTime::InfiniteFuture();
  Effects effects_;
  ZooKeeperSweeper sweeper_{paths_.base(), &effects_.requests};
  ZooKeeperRecords records_{&paths_, has_login_, &effects_.requests};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LEASES_H_

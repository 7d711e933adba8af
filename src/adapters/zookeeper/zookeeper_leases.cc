// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_leases.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_acl.h"
#include "src/adapters/zookeeper/zookeeper_listing.h"
#include "src/adapters/zookeeper/zookeeper_names.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/adapters/zookeeper/zookeeper_sweeper.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/strings.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/lease_timing.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Kind = ZooKeeperRequest::Kind;

// An entry's data is this prefix followed by the owner.
constexpr std::string_view kOwnerPrefix = "trivet ";

// Bounds the retries when nodes keep being deleted during a call.
constexpr int kTriesMax = 6;

// The delay before a failed release is retried.
constexpr absl::Duration kReleaseRetryDelay = absl::Seconds(1);

// How often CheckHeld reads one of the locks whose holders it watches.
constexpr absl::Duration kWatchCheckInterval = absl::Seconds(5);

// The default ttl is too short to outlast the election of a new ZooKeeper
// leader, so a grant may last for two ttls. A ttl below the default is not
// extended, because its caller wants the work to stop sooner.
absl::Duration LongestGrantFor(absl::Duration ttl) {
  return ttl < kDefaultLeaseTtl ? ttl : 2 * ttl;
}

// Returns the first entry that starts with `name`, or "". Its sequence number
// may be invalid.
std::string FirstOf(const std::vector<std::string>& entries,
                    const std::string& name) {
  std::string first;
  for (const std::string& entry : entries) {
    if (absl::StartsWith(entry, name) && (first.empty() || entry < first))
      first = entry;
  }
  return first;
}

absl::Status TooManyTries() {
  return absl::UnavailableError(
      "ZooKeeper: the lock's nodes were deleted repeatedly during the request; "
      "check for another client that deletes them");
}

absl::Status SessionEndedError() {
  return absl::UnavailableError(
      "the ZooKeeper session has ended, because the servers did not hear from "
      "this process in time; check the network between them");
}

}  // namespace

// --- Calls -------------------------------------------------------------------

void ZooKeeperLeases::PassTime(MonotonicTime now, const Session& session) {
  now_ = now;
  session_ = session;
  sweeper_.PassTime(now);
  if (now < wake_at_) return;
  wake_at_ = MonotonicTime::InfiniteFuture();
  std::vector<Lease*> expired;
  for (const auto& [key, lease] : leases_) {
    if (!lease->calls.empty()) continue;
    if (lease->ends_at <= now) {
      expired.push_back(lease.get());
    } else {
      wake_at_ = std::min(wake_at_, lease->ends_at);
    }
  }
  for (Lease* const lease : expired) {
    lease->calls.emplace_back();
    lease->calls.back().kind = Call::Kind::kRelease;
    Advance(lease);
  }
}

void ZooKeeperLeases::Acquire(const LeaseKey& key, absl::Duration ttl,
                              Done<Grant> done, AcquireIntent intent) {
  if (IsJobRecord(key.lock))
    return records_.Acquire(key, AsEffect(std::move(done)));
  Call call;
  call.kind = Call::Kind::kAcquire;
  call.is_try = intent.is_try;
  call.ttl = ttl;
  call.granted = std::move(done);
  Add(key, std::move(call));
}

void ZooKeeperLeases::Renew(const LeaseKey& key, absl::Duration ttl,
                            Done<Grant> done) {
  if (IsJobRecord(key.lock))
    return records_.Renew(key, AsEffect(std::move(done)));
  Call call;
  call.kind = Call::Kind::kRenew;
  call.ttl = ttl;
  call.granted = std::move(done);
  Add(key, std::move(call));
}

void ZooKeeperLeases::Release(const LeaseKey& key, Done<bool> done) {
  if (IsJobRecord(key.lock))
    return records_.Release(key, AsEffect(std::move(done)));
  Call call;
  call.kind = Call::Kind::kRelease;
  call.released = std::move(done);
  Lease* const lease = Find(key);
  if (lease != nullptr) Drop(&lease->hint);
  Add(key, std::move(call));
}

// Destroys the callback without calling it. This is an effect, so that the
// destructor runs outside the owner's mutex.
template <typename Callback>
void ZooKeeperLeases::Drop(Callback* callback) {
  if (*callback == nullptr) return;
  effects_.calls.emplace_back(
      [forgotten = std::exchange(*callback, nullptr)] {});
}

void ZooKeeperLeases::DropHints() {
  for (const auto& [key, lease] : leases_) {
    Drop(&lease->hint);
    Drop(&lease->on_loss);
  }
}

void ZooKeeperLeases::ReadClock(Done<absl::Time> done) {
  if (clock_.has_value()) {
    return Complete<absl::Time>(std::move(done),
                                clock_->server_time + (now_ - clock_->at));
  }
  Complete<absl::Time>(
      std::move(done),
      absl::UnimplementedError("ZooKeeper shows its time only as the date of "
                               "a queue entry; request a lock first"));
}

void ZooKeeperLeases::AwaitRelease(const LeaseKey& key, Hint hint) {
  Lease* const lease = Find(key);
  if (lease == nullptr || lease->predecessor.empty()) {
    effects_.calls.push_back(std::move(hint));  // The waiter must retry.
    return;
  }
  if (lease->hint != nullptr) effects_.calls.push_back(std::move(lease->hint));
  lease->hint = std::move(hint);
  const std::string path = absl::StrCat(lease->queue, "/", lease->predecessor);
  effects_.requests.push_back({Kind::kReadAndWatch, path, "",
                               [this, path](const ZooKeeperResponse& response) {
                                 const int code = response.code;
                                 // Waking on other errors, such as kNoAuth,
                                 // would cause a busy loop.
                                 if (code == ZooKeeperResponse::kNoNode ||
                                     code == ZooKeeperResponse::kConnectionLoss)
                                   Changed(path);
                               }});
}

void ZooKeeperLeases::Changed(std::string_view path) {
  const size_t end = path.rfind('/');
  if (end == path.npos) return;
  const std::string queue(path.substr(0, end));
  watched_.erase(queue);
  for (auto at = leases_.lower_bound({queue, ""});
       at != leases_.end() && at->first.first == queue; ++at) {
    Lease& lease = *at->second;
    if (lease.hint == nullptr || lease.predecessor != path.substr(end + 1))
      continue;
    effects_.calls.push_back(std::exchange(lease.hint, nullptr));
  }
}

void ZooKeeperLeases::WatchesLost() {
  watched_.clear();
  for (const auto& [key, lease] : leases_) {
    if (lease->hint == nullptr) continue;
    effects_.calls.push_back(std::exchange(lease->hint, nullptr));
  }
}

void ZooKeeperLeases::SessionEnded() {
  kept_until_ = MonotonicTime::InfinitePast();
  for (const auto& [key, lease] : leases_) {
    if (lease->held) Revoke(lease.get(), SessionEndedError());
    // The entry may remain for a while if the session was not closed.
    if (!lease->entry.empty()) MarkEntryLost(lease.get());
    // A search for the entry would be denied again and again.
    if (stranded_.erase(lease.get()) > 0) lease->in_doubt = false;
    lease->predecessor.clear();
  }
  sweeper_.Clear();  // It is not worth a new session.
  WatchesLost();
}

bool ZooKeeperLeases::ShouldEndSession() const {
  if (now_ < kept_until_) return false;
  if (stranded_.empty()) return false;
  return std::none_of(leases_.begin(), leases_.end(),
                      [](const auto& lease) { return lease.second->held; });
}

// --- Revoking a grant --------------------------------------------------------

void ZooKeeperLeases::AwaitLoss(const LeaseKey& key, OnLoss on_loss) {
  if (Lease* const lease = Find(key)) {
    std::swap(lease->on_loss, on_loss);
    ReportLoss(lease);
  }
  Drop(&on_loss);
}

void ZooKeeperLeases::SessionShortened(const absl::Status& why) {
  for (const auto& [key, lease] : leases_) {
    if (!lease->held || lease->granted_until <= session_.until) continue;
    kept_until_ = std::max(kept_until_, lease->granted_until);
    Revoke(lease.get(), why);
  }
}

void ZooKeeperLeases::Revoke(Lease* lease, const absl::Status& why) {
  lease->held = false;
  lease->loss = why;
  ReportLoss(lease);
}

void ZooKeeperLeases::ReportLoss(Lease* lease) {
  if (lease->loss.ok() || lease->on_loss == nullptr) return;
  effects_.calls.emplace_back(
      [on_loss = std::exchange(lease->on_loss, nullptr),
       why = lease->loss]() mutable { std::move(on_loss)(std::move(why)); });
}

// A client releases a lost lease at once, without waiting for the work to stop.
bool ZooKeeperLeases::IsKept(const Lease& lease) const {
  return !lease.loss.ok() && now_ < std::min(lease.granted_until, kept_until_);
}

// --- Running a lease's calls in order ----------------------------------------

ZooKeeperLeases::Lease* ZooKeeperLeases::Find(const LeaseKey& key) {
  const auto at = leases_.find({paths_.QueueOf(key.lock), key.lease_id});
  return at == leases_.end() ? nullptr : at->second.get();
}

void ZooKeeperLeases::Add(const LeaseKey& key, Call call) {
  std::string queue = paths_.QueueOf(key.lock);
  std::unique_ptr<Lease>& lease = leases_[{queue, key.lease_id}];
  if (lease == nullptr) {
    lease = std::make_unique<Lease>();
    lease->queue = std::move(queue);
    lease->id = key.lease_id;
    lease->owner = key.owner;
    lease->name = NewEntryName();
  }
  longest_ttl_ = std::max(longest_ttl_, call.ttl);
  lease->calls.push_back(std::move(call));
  Advance(lease.get());
}

void ZooKeeperLeases::Advance(Lease* lease) {
  while (!lease->busy && !lease->calls.empty()) {
    lease->busy = true;
    Step(lease);
  }
  if (!lease->calls.empty()) return;
  if (!lease->entry.empty() || lease->in_doubt) {
    wake_at_ = std::min(wake_at_, lease->ends_at);
    return;
  }
  if (lease->hint != nullptr) effects_.calls.push_back(std::move(lease->hint));
  Drop(&lease->on_loss);
  stranded_.erase(lease);
  leases_.erase({lease->queue, lease->id});
}

// Runs the next step of the lease's first call.
void ZooKeeperLeases::Step(Lease* lease) {
  const Call& call = lease->calls.front();
  const std::string entry = absl::StrCat(lease->queue, "/", lease->entry);
  const bool search = lease->in_doubt && !call.searched;
  switch (call.kind) {
    case Call::Kind::kRenew:
      if (!lease->held) return Finish(lease, std::nullopt);
      return Send(lease, Kind::kRead, entry, &ZooKeeperLeases::OnEntryRead);
    case Call::Kind::kRelease:
      lease->held = false;
      if (IsKept(*lease)) return FinishRelease(lease, absl::OkStatus());
      if (search) return Search(lease);
      if (lease->entry.empty()) return FinishRelease(lease, absl::OkStatus());
      return Send(lease, Kind::kDelete, entry, &ZooKeeperLeases::OnDeleted);
    case Call::Kind::kAcquire:
      if (!lease->entry.empty()) {
        return Send(lease, Kind::kList, lease->queue,
                    &ZooKeeperLeases::OnListed);
      }
      return search ? Search(lease) : Join(lease);
  }
}

void ZooKeeperLeases::Send(Lease* lease, Kind kind, std::string path,
                           Handler handler, std::string data,
                           ZooKeeperAcl acl) {
  effects_.requests.push_back(
      {kind, std::move(path), std::move(data),
       [this, lease, handler](const ZooKeeperResponse& response) {
         (this->*handler)(lease, response);
         Advance(lease);
       }});
  effects_.requests.back().acl = std::move(acl);
}

void ZooKeeperLeases::SendAndForget(Kind kind, std::string path) {
  effects_.requests.push_back(
      {kind, std::move(path), "", [](const ZooKeeperResponse&) {}});
}

template <typename T>
void ZooKeeperLeases::Complete(Done<T> done, absl::StatusOr<T> result) {
  if (done == nullptr) return;
  effects_.calls.emplace_back(
      [done = std::move(done), result = std::move(result)]() mutable {
        std::move(done)(std::move(result));
      });
}

// Returns a callback that may be called while the owner holds its mutex.
template <typename T>
ZooKeeperLeases::Done<T> ZooKeeperLeases::AsEffect(Done<T> done) {
  return [this, done = std::move(done)](absl::StatusOr<T> result) mutable {
    Complete(std::move(done), std::move(result));
  };
}

// Completes an Acquire or a Renew.
void ZooKeeperLeases::Finish(Lease* lease, absl::StatusOr<Grant> result) {
  Call& call = lease->calls.front();
  if (call.kind == Call::Kind::kAcquire) {  // A waiter keeps its place.
    lease->ends_at = std::max(lease->ends_at, now_ + call.ttl);
  }
  Complete(std::move(call.granted), std::move(result));
  lease->calls.pop_front();
  lease->busy = false;
}

void ZooKeeperLeases::FinishRelease(Lease* lease, absl::Status status) {
  if (!status.ok()) lease->ends_at = now_ + kReleaseRetryDelay;
  if (absl::IsPermissionDenied(status)) {
    effects_.was_release_denied = true;
    // After the first denial, a new password may still help.
    if (std::exchange(lease->was_release_denied, true)) stranded_.insert(lease);
  }
  absl::StatusOr<bool> result = true;
  if (!status.ok()) result = std::move(status);
  Complete(std::move(lease->calls.front().released), std::move(result));
  lease->calls.pop_front();
  lease->busy = false;
}

void ZooKeeperLeases::Fail(Lease* lease, const absl::Status& why) {
  if (lease->calls.front().kind == Call::Kind::kRelease) {
    return FinishRelease(lease, why);
  }
  Finish(lease, why);
}

// Grants the lease, but not beyond the earliest expiry of the session.
void ZooKeeperLeases::Hold(Lease* lease) {
  lease->held = true;
  const absl::Duration ttl = std::min(LongestGrantFor(lease->calls.front().ttl),
                                      session_.until - now_);
  if (ttl <= absl::ZeroDuration()) {
    return Finish(
        lease, absl::UnavailableError("ZooKeeper: the session may have ended"));
  }
  lease->loss = absl::OkStatus();
  lease->granted_until = std::max(lease->granted_until, now_ + ttl);
  // The holder relies on the whole grant, so the entry must stay that long.
  lease->ends_at = std::max(lease->ends_at, now_ + ttl);
  Finish(lease, LeaseGrant{{0, lease->token}, ttl});
}

// --- Creating an entry -------------------------------------------------------

void ZooKeeperLeases::Join(Lease* lease) {
  Call& call = lease->calls.front();
  if (!sweeper_.IsRecent(lease->queue))
    call.missing = std::max(call.missing, Missing::kQueue);
  // A TryLock reads the queue first, and joins only an empty queue. Otherwise
  // the entries of refused calls could keep the queue occupied for ever. The
  // read is skipped only for an uncontended lock, because a client that skips
  // it is always faster than the clients that do not.
  const bool needs_queue = call.is_try && !sweeper_.IsUncontended(lease->queue);
  // No watch reports a changed ACL, so it is read for each new container.
  const bool needs_acl = has_login_ && call.missing != Missing::kNothing;
  if (!needs_queue && !needs_acl) return CreateEntry(lease);
  SendAndForget(Kind::kSync, "/");  // A follower may show a released entry.
  if (has_login_) {
    Send(lease, Kind::kReadAcl, paths_.base().empty() ? "/" : paths_.base(),
         &ZooKeeperLeases::OnAclRead);
  }
  Send(lease, Kind::kList, lease->queue,
       &ZooKeeperLeases::OnListedBeforeCreate);
}

void ZooKeeperLeases::OnAclRead(Lease* lease,
                                const ZooKeeperResponse& response) {
  Call& call = lease->calls.front();
  call.acl = InheritedAcl(response.acl);
  if (response.code == ZooKeeperResponse::kNoNode) {
    call.missing = Missing::kAll;
  } else if (!response.status.ok() &&
             response.code != ZooKeeperResponse::kNoAuth) {
    call.acl = response.status;
  }
}

void ZooKeeperLeases::OnListedBeforeCreate(Lease* lease,
                                           const ZooKeeperResponse& response) {
  Call& call = lease->calls.front();
  if (!response.status.ok() && response.code != ZooKeeperResponse::kNoNode)
    return Fail(lease, response.status);
  if (!call.acl.ok()) return Fail(lease, call.acl.status());
  if (call.is_try && !paths_.First(response.children).empty())
    return Finish(lease, std::nullopt);
  call.missing = response.status.ok() ? Missing::kNothing
                                      : std::max(call.missing, Missing::kQueue);
  CreateEntry(lease);
}

void ZooKeeperLeases::CreateParents(Lease* lease) {
  const Call& call = lease->calls.front();
  const bool all = call.missing == Missing::kAll;
  for (size_t end = 0; end != std::string::npos;) {
    end = lease->queue.find('/', end + 1);
    const std::string path = lease->queue.substr(0, end);
    if (path.size() <= paths_.base().size()) {
      if (all)
        Send(lease, Kind::kCreateParent, path,
             &ZooKeeperLeases::OnParentCreated);
    } else if (all || path == lease->queue || !sweeper_.IsRecent(path)) {
      Send(lease, Kind::kCreateQueue, path, &ZooKeeperLeases::OnParentCreated,
           kContainerMark, *call.acl);
    }
  }
}

void ZooKeeperLeases::CreateEntry(Lease* lease) {
  Call& call = lease->calls.front();
  if (++call.tries > kTriesMax) return Fail(lease, TooManyTries());
  if (call.missing != Missing::kNothing) CreateParents(lease);
  lease->joined_at = now_;
  Send(lease, Kind::kCreateEntry, absl::StrCat(lease->queue, "/", lease->name),
       &ZooKeeperLeases::OnEntryCreated,
       absl::StrCat(std::string(kOwnerPrefix), lease->owner),
       has_login_ ? QueueEntryAcl() : ZooKeeperAcl());
  Send(lease, Kind::kList, lease->queue, &ZooKeeperLeases::OnListedAfterCreate);
}

void ZooKeeperLeases::OnParentCreated(Lease* lease,
                                      const ZooKeeperResponse& response) {
  // Creating an ancestor may be denied even though it exists, so only the last
  // result counts. The exception is kNoNode, which is only a consequence of the
  // error before it.
  if (response.code == ZooKeeperResponse::kNoNode) return;
  // The sweeper must know of the new node, because the server never removes a
  // container that has not had a child.
  if (response.status.ok() && absl::StartsWith(lease->queue, response.text))
    sweeper_.Use(response.text);
  const bool exists = response.code == ZooKeeperResponse::kNodeExists;
  lease->calls.front().parent_status =
      exists ? absl::OkStatus() : response.status;
}

void ZooKeeperLeases::OnEntryCreated(Lease* lease,
                                     const ZooKeeperResponse& response) {
  lease->calls.front().previous = response;
  lease->in_doubt = lease->in_doubt || response.unknown;
  if (!response.status.ok()) return;
  clock_ = {response.changed_at, now_};
  sweeper_.Use(lease->queue);
  lease->entry = response.text.substr(response.text.rfind('/') + 1);
  lease->token = response.czxid;
}

void ZooKeeperLeases::OnListedAfterCreate(Lease* lease,
                                          const ZooKeeperResponse& response) {
  Call& call = lease->calls.front();
  if (call.previous.status.ok()) return OnListed(lease, response);
  if (call.previous.code != ZooKeeperResponse::kNoNode)
    return Fail(lease, call.previous.status);
  if (!call.parent_status.ok()) return Fail(lease, call.parent_status);
  call.missing =
      call.missing == Missing::kNothing ? Missing::kQueue : Missing::kAll;
  Join(lease);
}

// Finds the entry's predecessor, and grants the lease if there is none.
void ZooKeeperLeases::OnListed(Lease* lease,
                               const ZooKeeperResponse& response) {
  if (!response.status.ok() && response.code != ZooKeeperResponse::kNoNode) {
    return Fail(lease, response.status);
  }
  const std::vector<std::string>& entries = response.children;
  if (std::find(entries.begin(), entries.end(), lease->entry) ==
      entries.end()) {
    MarkEntryLost(lease);
    return Step(lease);
  }
  const std::optional<uint32_t> number = SequenceNumberOf(lease->entry);
  if (!number.has_value() || *number == kLastSequenceNumber)
    return LeaveExhausted(lease);
  lease->predecessor = paths_.LastBefore(entries, *number);
  sweeper_.RecordEntry(lease->queue, *number, lease->predecessor.empty());
  if (lease->predecessor.empty()) return Hold(lease);
  lease->held = false;
  Finish(lease, std::nullopt);
}

// --- A node without sequence numbers -----------------------------------------

// The lock's node has run out of sequence numbers, so the entry has no place in
// the queue's order. It is deleted, because it would keep the node from
// emptying.
void ZooKeeperLeases::LeaveExhausted(Lease* lease) {
  SendAndForget(Kind::kDelete, absl::StrCat(lease->queue, "/", lease->entry));
  MarkEntryLost(lease);
  Send(lease, Kind::kRead, lease->queue, &ZooKeeperLeases::OnExhaustedRead);
}

void ZooKeeperLeases::OnExhaustedRead(Lease* lease,
                                      const ZooKeeperResponse& response) {
  if (!response.status.ok()) return Fail(lease, response.status);
  const std::string fact =
      absl::StrCat("ZooKeeper: the node ", Quoted(lease->queue, 512),
                   " has used all its 2^31 sequence numbers; ");
  if (response.text != kContainerMark) {
    return Fail(lease, Permanent(absl::ResourceExhaustedError(
                           fact + "delete it while it has no children")));
  }
  SendAndForget(Kind::kDelete, lease->queue);
  Fail(lease, absl::ResourceExhaustedError(
                  fact + "trivet replaces it as soon as it has no children"));
}

// --- Searching for an entry --------------------------------------------------

void ZooKeeperLeases::Search(Lease* lease) {
  if (++lease->calls.front().tries > kTriesMax)
    return Fail(lease, TooManyTries());
  // The connected server may lag. A quorum write makes it catch up first.
  Send(lease, Kind::kQuorumCheck, "/", &ZooKeeperLeases::OnCaughtUp);
  Send(lease, Kind::kList, lease->queue, &ZooKeeperLeases::OnSearched);
}

void ZooKeeperLeases::OnCaughtUp(Lease* lease,
                                 const ZooKeeperResponse& response) {
  lease->calls.front().previous = response;
}

void ZooKeeperLeases::OnSearched(Lease* lease,
                                 const ZooKeeperResponse& response) {
  Call& call = lease->calls.front();
  if (!call.previous.status.ok()) return Fail(lease, call.previous.status);
  if (!response.status.ok() && response.code != ZooKeeperResponse::kNoNode) {
    return Fail(lease, response.status);
  }
  lease->entry = FirstOf(response.children, lease->name);
  if (lease->entry.empty()) {
    lease->in_doubt = false;
    call.searched = true;
    return Step(lease);
  }
  const std::string entry = absl::StrCat(lease->queue, "/", lease->entry);
  if (call.kind == Call::Kind::kRelease) {
    return Send(lease, Kind::kDelete, entry, &ZooKeeperLeases::OnDeleted);
  }
  Send(lease, Kind::kRead, entry, &ZooKeeperLeases::OnFound);
}

void ZooKeeperLeases::OnFound(Lease* lease, const ZooKeeperResponse& response) {
  if (response.status.ok() && response.session == session_.id) {
    clock_ = {response.changed_at, lease->joined_at};
    lease->token = response.czxid;
    return Step(lease);
  }
  const std::string entry = absl::StrCat(lease->queue, "/", lease->entry);
  // The entry belongs to an earlier session. Delete it rather than await its
  // expiry.
  if (response.status.ok()) {
    return Send(lease, Kind::kDelete, entry, &ZooKeeperLeases::OnDeleted);
  }
  lease->entry.clear();
  if (response.code == ZooKeeperResponse::kNoNode) return Step(lease);
  Fail(lease, response.status);
}

// --- Renewing and deleting an entry ------------------------------------------

// The entry seems to be gone, but this server may lag. The next Acquire or
// Release therefore searches for it.
void ZooKeeperLeases::MarkEntryLost(Lease* lease) {
  lease->entry.clear();
  lease->held = false;
  lease->in_doubt = true;
}

void ZooKeeperLeases::OnEntryRead(Lease* lease,
                                  const ZooKeeperResponse& response) {
  if (response.status.ok() && lease->held && response.session == session_.id) {
    return Hold(lease);
  }
  if (!response.status.ok() && response.code != ZooKeeperResponse::kNoNode) {
    return Fail(lease, response.status);
  }
  MarkEntryLost(lease);
  Finish(lease, std::nullopt);
}

void ZooKeeperLeases::OnDeleted(Lease* lease,
                                const ZooKeeperResponse& response) {
  lease->entry.clear();
  if (response.status.ok()) sweeper_.Use(lease->queue);
  if (response.status.ok() || response.code == ZooKeeperResponse::kNoNode)
    return Step(lease);
  lease->in_doubt = true;
  Fail(lease, response.status);
}

// --- Inspecting --------------------------------------------------------------

void ZooKeeperLeases::ListLocks(const std::string& prefix,
                                Done<std::vector<std::string>> done) {
  ListZooKeeperLocks(paths_, prefix, &effects_.requests,
                     AsEffect(std::move(done)));
}

void ZooKeeperLeases::Inspect(const std::string& lock, Done<Holder> done) {
  if (IsJobRecord(lock))
    return records_.Inspect(lock, AsEffect(std::move(done)));
  Inspect(paths_.QueueOf(lock), Kind::kRead, 0, std::move(done));
}

void ZooKeeperLeases::CheckHeld(const std::string& lock, Done<Holder> done) {
  if (IsJobRecord(lock)) return Inspect(lock, std::move(done));
  const std::string queue = paths_.QueueOf(lock);
  // After a password is withdrawn, the server drops the events of its watches
  // without notice. Only a denied request reveals that.
  if (now_ >= check_watches_at_ && watched_.erase(queue) > 0)
    check_watches_at_ = now_ + kWatchCheckInterval;
  if (watched_.count(queue) > 0)
    return Complete<Holder>(std::move(done), Holder(LeaseHolder()));
  Inspect(queue, Kind::kReadAndWatch, 0, std::move(done));
}

// Reads the first entry of `queue` with a request of the kind `read`.
void ZooKeeperLeases::Inspect(const std::string& queue, Kind read, int tries,
                              Done<Holder> done) {
  effects_.requests.push_back(
      {Kind::kList, queue, "",
       [this, queue, read, tries,
        done = std::move(done)](const ZooKeeperResponse& response) mutable {
         OnQueueInspected(queue, read, tries, std::move(done), response);
       }});
}

void ZooKeeperLeases::OnQueueInspected(const std::string& queue, Kind read,
                                       int tries, Done<Holder> done,
                                       const ZooKeeperResponse& response) {
  if (response.code == ZooKeeperResponse::kNoAuth) watched_.clear();
  if (!response.status.ok() && response.code != ZooKeeperResponse::kNoNode) {
    return Complete<Holder>(std::move(done), response.status);
  }
  const std::string first = paths_.First(response.children);
  if (first.empty()) return Complete<Holder>(std::move(done), std::nullopt);
  // The watch is noted before the response, because Changed may come first.
  if (read == Kind::kReadAndWatch) {
    if (watched_.empty()) check_watches_at_ = now_ + kWatchCheckInterval;
    watched_.insert(queue);
  }
  effects_.requests.push_back(
      {read, absl::StrCat(queue, "/", first), "",
       [this, queue, read, tries,
        done = std::move(done)](const ZooKeeperResponse& entry) mutable {
         if (!entry.status.ok()) watched_.erase(queue);
         if (entry.code == ZooKeeperResponse::kNoNode && tries < kTriesMax) {
           // The lock has just been released.
           return Inspect(queue, read, tries + 1, std::move(done));
         }
         if (!entry.status.ok()) {
           return Complete<Holder>(std::move(done), entry.status);
         }
         LeaseHolder holder;
         if (absl::StartsWith(entry.text, Sv(kOwnerPrefix))) {
           holder = {entry.text.substr(kOwnerPrefix.size()), {0, entry.czxid}};
         }
         Complete<Holder>(std::move(done), std::move(holder));
       }});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

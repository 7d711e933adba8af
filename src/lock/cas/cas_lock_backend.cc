// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/cas_lock_backend.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/cas/cas_takeover.h"
#include "src/lock/cas/cas_watch.h"
#include "src/lock/inspect_all.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::BackendDestroyedError;
using internal::CasObservation;
using internal::CasRegister;
using internal::CasWatch;
using internal::CasWatchNote;
using GrantDone = LockBackend::Done<std::optional<LeaseGrant>>;
using HolderDone = LockBackend::Done<std::optional<LeaseHolder>>;

// Limits the compare-and-set attempts of one call.
constexpr int kConflictsMax = 16;
// A call retries after this many conflicts even if its deadline has passed,
// because the first grant of a lock takes several writes, and each can
// conflict.
constexpr int kUsualConflicts = 4;

// The backend remembers this many of the Acquires that it has most recently
// begun, so that it can recognize their retries. A retry normally arrives long
// before its entry is dropped. If it came later, and its caller then gave up,
// the release might be skipped, and the lease would stay until it expires.
constexpr size_t kBegunMax = 1024;

constexpr absl::Duration kTtlMax = absl::Nanoseconds(INT64_MAX);

// Once the oldest waiting call has waited for kLate, the newest call goes
// first, because its caller is the most likely to be still waiting for the
// result. A call that has waited for kOverdue goes first again, so that it does
// not starve.
constexpr absl::Duration kLate = absl::Seconds(1);
constexpr absl::Duration kOverdue = absl::Seconds(15);

enum class Method { kAcquire, kRenew, kRelease, kBreak, kInspect };

}  // namespace

// Every call is a read-modify-write of the register:
//
//   Start -> Read -> OnRead -> On<Method> -> Finish
//              ^                  +--------> Create ---> OnRead
//              |                  +--------> ReadNote -> OnNote -> Finish,
//              Write |                  `--------> Write ----> Finish
//              `---------- conflict ----------'
class CasLockBackend::Impl
    : public std::enable_shared_from_this<CasLockBackend::Impl> {
 public:
  Impl(Executor* executor, VersionedStore* store)
      : executor_(executor), store_(store) {}

  void Start(Method method, const LeaseKey& key, absl::Duration ttl,
             MonotonicTime deadline, GrantDone done, uint64_t token = 0);
  // With `by_watch`, a lease counts as expired only if this process has itself
  // seen it unchanged for its ttl.
  void Inspect(const LeaseKey& key, HolderDone done, bool by_watch = false);
  void Close();

  uint64_t progress() const { return progress_; }
  // Returns whether calls are pending, and this thread may wait for them.
  bool CanAwaitCalls();

 private:
  struct Line;

  struct Call {
    Method method = Method::kAcquire;
    LeaseKey key;
    absl::Duration ttl;
    MonotonicTime deadline;
    // When this call, or the call that it replaces, began to wait.
    MonotonicTime since;
    std::string store_key;
    uint64_t token = 0;  // For kBreak: the token of the lease to break.
    int conflicts = 0;
    uint64_t number = 0;
    Line* line = nullptr;  // Null if the call does not take turns.
    // True if no request for this call's lease has reached the store. It is
    // valid only while the call waits for its turn.
    bool is_lease_unsent = false;

    // The result of an Inspect, which only reads. Null for other calls.
    std::optional<LeaseHolder>* holder = nullptr;
    bool by_watch = false;
    GrantDone done;
  };
  using CallPtr = std::shared_ptr<Call>;

  // A queue of calls that take turns, so that only one runs at a time. `mu_`
  // guards each Line.
  struct Line {
    // Both methods require that a call is waiting.
    CallPtr TakeNext(MonotonicTime now);
    bool MayPassOldest(MonotonicTime now) const;

    std::deque<CallPtr> waiting;  // These calls have not begun yet.
    bool is_turn_taken = false;
    // The last time that a caller gave up on a call that had waited for
    // kOverdue.
    MonotonicTime abandoned_at = MonotonicTime::InfinitePast();
  };

  // What a read of the lock's register returned, and when.
  struct Seen {
    uint64_t version;
    CasRegister lease;
    MonotonicTime at;
  };

  // Returns a callback for the store that calls `handler`, unless the backend
  // is closed by then.
  template <typename Handler>
  auto WhileOpen(Handler handler) {
    return gate_.WhileOpen(weak_from_this(), std::move(handler));
  }

  void Begin(const CallPtr& call);
  CallPtr ReplaceOutdated(const CallPtr& call)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WaitForTurn(const CallPtr& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteTurn(const Call& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static std::deque<CallPtr> TakeNeedlessReleases(Line* line);
  void PassTurn(Line* line, const absl::Status& outage);
  void Read(const CallPtr& call);
  void OnRead(const CallPtr& call, uint64_t read,
              const absl::StatusOr<VersionedValue>& content);
  void OnAcquire(const CallPtr& call, uint64_t read, CasObservation seen);
  void OnRenew(const CallPtr& call, uint64_t read, CasObservation seen);
  void OnRelease(const CallPtr& call, uint64_t read,
                 const CasObservation& seen);
  void OnBreak(const CallPtr& call, CasObservation seen);
  void OnInspect(const CallPtr& call, uint64_t read, CasObservation seen);
  void Watch(const Call& call, uint64_t read, const CasObservation& seen);
  void Extend(const CallPtr& call, uint64_t version, CasRegister lease);
  void Create(const CallPtr& call, uint64_t replaced, const CasRegister& first);
  void ReadNote(const CallPtr& call, const Seen& seen);
  void OnNote(const CallPtr& call, const Seen& seen, const std::string& clock,
              const VersionedValue& content);
  void Grant(const CallPtr& call, uint64_t version);
  void Write(const CallPtr& call, uint64_t version, const CasRegister& lease);
  void OnWriteFailed(const CallPtr& call, const absl::Status& error);
  void Finish(const CallPtr& call,
              absl::StatusOr<std::optional<LeaseGrant>> result);

  Executor* const executor_;
  VersionedStore* const store_;
  internal::CallGate gate_;

  std::atomic<uint64_t> last_read_{0};
  std::atomic<uint64_t> progress_{0};

  internal::Mutex mu_;
  internal::CasWatches watches_ ABSL_GUARDED_BY(mu_);
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, CallPtr> calls_ ABSL_GUARDED_BY(mu_);
  // On a store that serves one call at a time, the calls that must not delay a
  // renewal take turns. Releases have their own line, so that they do not wait
  // for acquisitions. Without that line, a burst of releases would queue all
  // its reads before its first write, and free no lock for a long time.
  Line releases_;
  Line others_;
  // The keys of the latest Acquires that have had their turn.
  std::deque<LeaseKey> begun_ ABSL_GUARDED_BY(mu_);
};

void CasLockBackend::Impl::Start(Method method, const LeaseKey& key,
                                 absl::Duration ttl, MonotonicTime deadline,
                                 GrantDone done, uint64_t token) {
  const auto call = std::make_shared<Call>();
  call->method = method;
  call->key = key;
  call->ttl = ttl;
  call->deadline = deadline;
  call->token = token;
  call->store_key = internal::CasRegisterKey(key.lock);
  call->done = std::move(done);
  Begin(call);
}

// Unless the store reports the age of its values, this also reports the holder
// of a lease that has expired.
void CasLockBackend::Impl::Inspect(const LeaseKey& key, HolderDone done,
                                   bool by_watch) {
  const auto holder = std::make_shared<std::optional<LeaseHolder>>();
  const auto call = std::make_shared<Call>();
  call->key = key;
  call->store_key = internal::CasRegisterKey(key.lock);
  call->method = Method::kInspect;
  call->holder = holder.get();
  call->by_watch = by_watch;
  call->done =
      [holder, done = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& read) mutable {
        if (!read.ok()) return std::move(done)(read.status());
        std::move(done)(std::move(*holder));
      };
  Begin(call);
}

// Releases go first, because they free locks.
CasLockBackend::Impl::CallPtr CasLockBackend::Impl::Line::TakeNext(
    MonotonicTime now) {
  auto next = std::find_if(
      waiting.begin(), waiting.end(),
      [](const CallPtr& call) { return call->method == Method::kRelease; });
  if (next == waiting.end())
    next = MayPassOldest(now) ? std::prev(waiting.end()) : waiting.begin();
  CallPtr call = std::move(*next);
  waiting.erase(next);
  return call;
}

bool CasLockBackend::Impl::Line::MayPassOldest(MonotonicTime now) const {
  const Call& oldest = *waiting.front();
  // A request for a shared lock is never passed, because its caller may hold
  // the lock's gate, for which all other callers wait.
  if (oldest.method != Method::kAcquire ||
      absl::StrContains(oldest.key.lock, internal::kSharedSuffix))
    return false;
  if (now < oldest.since + kOverdue) return now >= oldest.since + kLate;
  // The oldest call is overdue, and normally goes first. But if the callers of
  // overdue calls have recently given up, its result would come too late as
  // well.
  return now < abandoned_at + kOverdue;
}

void CasLockBackend::Impl::Begin(const CallPtr& call) {
  if (!gate_.IsOpen())
    return std::exchange(call->done, nullptr)(BackendDestroyedError());
  if (call->method != Method::kRenew && store_->ServesOneCallAtATime())
    call->line = call->method == Method::kRelease ? &releases_ : &others_;
  if (call->line != nullptr) call->since = executor_->Now();
  CallPtr outdated;
  {
    const internal::MutexLock lock(&mu_);
    call->number = ++last_call_;
    calls_.emplace(call->number, call);
    outdated = ReplaceOutdated(call);
    if (outdated == nullptr && call->line != nullptr) {
      if (std::exchange(call->line->is_turn_taken, true))
        return WaitForTurn(call);
      NoteTurn(*call);
    }
  }
  if (outdated == nullptr) return Read(call);
  Finish(outdated,
         absl::UnavailableError(
             "the store is too slow for so many callers; make fewer at once"));
}

// Gives `call` the place of the waiting call that it repeats or withdraws, and
// returns that call, or null. Under overload, retries and the releases of
// callers that have given up would otherwise leave the store no time for
// renewals.
CasLockBackend::Impl::CallPtr CasLockBackend::Impl::ReplaceOutdated(
    const CallPtr& call) {
  if (call->method != Method::kAcquire && call->method != Method::kRelease)
    return nullptr;
  const auto is_outdated = [&](const CallPtr& other) {
    return (other->method == Method::kAcquire ||
            other->method == call->method) &&
           other->key.lease_id == call->key.lease_id &&
           other->key.lock == call->key.lock;
  };
  for (Line* const line : {&others_, &releases_}) {
    const auto place =
        std::find_if(line->waiting.begin(), line->waiting.end(), is_outdated);
    if (place == line->waiting.end()) continue;
    if (call->method != (*place)->method &&
        call->since - (*place)->since >= kOverdue)
      line->abandoned_at = call->since;
    call->since = (*place)->since;
    CallPtr outdated = std::exchange(*place, call);
    call->line = std::exchange(outdated->line, nullptr);
    call->is_lease_unsent = outdated->is_lease_unsent;
    calls_.erase(outdated->number);
    return outdated;
  }
  return nullptr;
}

void CasLockBackend::Impl::WaitForTurn(const CallPtr& call) {
  const auto is_same_lease = [&](const LeaseKey& key) {
    return key.lease_id == call->key.lease_id && key.lock == call->key.lock;
  };
  call->is_lease_unsent =
      call->method == Method::kAcquire &&
      std::none_of(begun_.begin(), begun_.end(), is_same_lease);
  call->line->waiting.push_back(call);
}

void CasLockBackend::Impl::NoteTurn(const Call& call) {
  if (call.method != Method::kAcquire) return;
  if (begun_.size() == kBegunMax) begun_.pop_front();
  begun_.push_back(call.key);
}

// A Release has nothing to undo if it has withdrawn its lease's only Acquire.
// It still waits for the end of the current turn, because the reply to that
// Acquire makes the client send a second Release (L5), which must replace it.
std::deque<CasLockBackend::Impl::CallPtr>
CasLockBackend::Impl::TakeNeedlessReleases(Line* line) {
  std::deque<CallPtr> needless;
  for (CallPtr& call : std::exchange(line->waiting, {})) {
    const bool is_needless =
        call->method == Method::kRelease && call->is_lease_unsent;
    (is_needless ? needless : line->waiting).push_back(std::move(call));
  }
  return needless;
}

// Begins the next waiting call. After an `outage`, fails all waiting calls
// instead, because each would otherwise wait for a timeout of its own.
void CasLockBackend::Impl::PassTurn(Line* line, const absl::Status& outage) {
  const MonotonicTime now = executor_->Now();
  CallPtr next;
  std::deque<CallPtr> ended;
  {
    const internal::MutexLock lock(&mu_);
    ended = outage.ok() ? TakeNeedlessReleases(line)
                        : std::exchange(line->waiting, {});
    line->is_turn_taken = !line->waiting.empty();
    if (line->is_turn_taken) next = line->TakeNext(now);
    if (next != nullptr) NoteTurn(*next);
  }
  if (outage.ok()) ++progress_;
  if (next != nullptr) Read(next);
  for (const CallPtr& call : ended) {
    if (!gate_.IsOpen()) return;  // Close has finished the rest.
    call->line = nullptr;
    outage.ok() ? Finish(call, std::nullopt) : Finish(call, outage);
  }
}

void CasLockBackend::Impl::Read(const CallPtr& call) {
  store_->Get(call->store_key,
              WhileOpen([this, call, read = ++last_read_](
                            const absl::StatusOr<VersionedValue>& content) {
                OnRead(call, read, content);
              }));
}

void CasLockBackend::Impl::OnRead(
    const CallPtr& call, uint64_t read,
    const absl::StatusOr<VersionedValue>& content) {
  if (!content.ok()) return Finish(call, content.status());
  absl::StatusOr<CasObservation> seen = CasObservation::Of(*content);
  if (!seen.ok()) return Finish(call, seen.status());
  switch (call->method) {
    case Method::kAcquire:
      return OnAcquire(call, read, *std::move(seen));
    case Method::kRenew:
      return OnRenew(call, read, *std::move(seen));
    case Method::kRelease:
      return OnRelease(call, read, *seen);
    case Method::kBreak:
      return OnBreak(call, *std::move(seen));
    case Method::kInspect:
      return OnInspect(call, read, *std::move(seen));
  }
}

void CasLockBackend::Impl::OnAcquire(const CallPtr& call, uint64_t read,
                                     CasObservation seen) {
  using Action = internal::Takeover::Action;
  const uint64_t version = seen.version;
  // Count from the reply: the holder may have written after the read was sent.
  const MonotonicTime now = executor_->Now();
  internal::Takeover next = {};
  {
    const internal::MutexLock lock(&mu_);
    const CasWatch* const watch = watches_.Find(call->store_key);
    next =
        internal::DecideTakeover(call->key, call->ttl, std::move(seen), read,
                                 now, watch == nullptr ? CasWatch() : *watch);
    if (next.action != Action::kCreate)
      watches_.Use(call->store_key) = std::move(next.watch);
  }
  switch (next.action) {
    case Action::kCreate:
      return Create(call, version, next.lease);
    case Action::kGrant:
      return Grant(call, version);
    case Action::kRenew:
      return Extend(call, version, std::move(next.lease));
    case Action::kReadNote:
      return ReadNote(call, {version, std::move(next.lease), now});
    case Action::kRefuse:
      return Finish(call, std::nullopt);
  }
}

void CasLockBackend::Impl::OnRenew(const CallPtr& call, uint64_t read,
                                   CasObservation seen) {
  Watch(*call, read, seen);
  if (seen.lease.lease_id != call->key.lease_id)
    return Finish(call, std::nullopt);
  Extend(call, seen.version, std::move(seen.lease));
}

void CasLockBackend::Impl::OnRelease(const CallPtr& call, uint64_t read,
                                     const CasObservation& seen) {
  Watch(*call, read, seen);
  if (seen.lease.lease_id != call->key.lease_id)
    return Finish(call, std::nullopt);
  // A process that is exiting waits for its releases only while Progress
  // changes, so the read of a release counts as progress too.
  if (call->line != nullptr) ++progress_;
  Write(call, seen.version, {});
}

void CasLockBackend::Impl::OnBreak(const CallPtr& call, CasObservation seen) {
  CasRegister& lease = seen.lease;
  if (lease.IsFree() || lease.token != call->token || call->token == 0)
    return Finish(call, std::nullopt);
  // A contender takes a lock over only after its register has stayed unchanged
  // for a whole ttl, so this write restarts that wait.
  lease.lease_id = internal::kBrokenLeaseId;
  ++lease.beat;
  Write(call, seen.version, lease);
}

void CasLockBackend::Impl::OnInspect(const CallPtr& call, uint64_t read,
                                     CasObservation seen) {
  if (seen.lease.IsFree()) return Finish(call, std::nullopt);
  absl::Duration age = seen.age.value_or(absl::ZeroDuration());
  if (call->by_watch) {
    const MonotonicTime now = executor_->Now();
    const internal::MutexLock lock(&mu_);
    CasWatch& watch = watches_.Use(call->store_key);
    // The first Observe stores the reported age in the watch, for a later
    // Acquire. The second ignores that age, and returns only the time that this
    // process has measured itself.
    watch.Observe(read, seen, now);
    seen.age.reset();
    age = watch.Observe(read, seen, now);
  }
  if (age < seen.lease.ttl) *call->holder = seen.lease.Holder();
  Finish(call, std::nullopt);
}

void CasLockBackend::Impl::Watch(const Call& call, uint64_t read,
                                 const CasObservation& seen) {
  // A missing register must not make the watch forget its last holder.
  if (seen.version == 0) return;
  const MonotonicTime now = executor_->Now();
  const internal::MutexLock lock(&mu_);
  watches_.Use(call.store_key).Observe(read, seen, now);
}

// The ttl never shrinks, because the holder may still rely on the longer one.
void CasLockBackend::Impl::Extend(const CallPtr& call, uint64_t version,
                                  CasRegister lease) {
  lease.ttl = std::max(lease.ttl, call->ttl);
  ++lease.beat;
  Write(call, version, lease);
}

void CasLockBackend::Impl::Create(const CallPtr& call, uint64_t replaced,
                                  const CasRegister& first) {
  const std::string value = internal::EncodeCasRegister(first);
  store_->CompareAndSet(
      call->store_key, replaced, value,
      WhileOpen([this, call, value](const absl::StatusOr<uint64_t>& version) {
        if (!version.ok()) return OnWriteFailed(call, version.status());
        OnRead(call, ++last_read_, VersionedValue{value, *version});
      }));
}

// The note (see cas_watch.h) can only make a takeover earlier, so after any
// error it is safe to refuse the lock.
void CasLockBackend::Impl::ReadNote(const CallPtr& call, const Seen& seen) {
  const std::string clock = executor_->ClockName();
  if (clock.empty() || clock.size() > CasWatchNote::kClockNameMax)
    return Finish(call, std::nullopt);
  store_->Get(CasWatchNote::KeyOf(call->store_key),
              WhileOpen([this, call, seen,
                         clock](const absl::StatusOr<VersionedValue>& content) {
                if (!content.ok()) return Finish(call, std::nullopt);
                OnNote(call, seen, clock, *content);
              }));
}

void CasLockBackend::Impl::OnNote(const CallPtr& call, const Seen& seen,
                                  const std::string& clock,
                                  const VersionedValue& content) {
  std::optional<CasWatchNote> note = CasWatchNote::Decode(content);
  if (!note.has_value()) return Finish(call, std::nullopt);
  if (note->version != seen.version || note->lease_id != seen.lease.lease_id)
    note = CasWatchNote{seen.version, seen.lease.lease_id};
  if (const std::optional<MonotonicTime> start = note->StartOn(clock)) {
    if (!internal::NoteProvesEnd(seen.lease, *start, executor_->Now()))
      return Finish(call, std::nullopt);
    return Grant(call, seen.version);
  }
  note->Add(clock, seen.at);
  store_->CompareAndSet(
      CasWatchNote::KeyOf(call->store_key), content.version, note->Encode(),
      WhileOpen([this, call](const absl::StatusOr<uint64_t>&) {
        Finish(call, std::nullopt);
      }));
}

void CasLockBackend::Impl::Grant(const CallPtr& call, uint64_t version) {
  // Tokens must increase, not just differ: a resource orders holders by them.
  const uint64_t token = version + 1;
  Write(call, version, {call->key.lease_id, call->key.owner, call->ttl, token});
}

void CasLockBackend::Impl::Write(const CallPtr& call, uint64_t version,
                                 const CasRegister& lease) {
  const LeaseGrant grant{FencingToken{0, lease.token}, lease.ttl};
  store_->CompareAndSet(
      call->store_key, version, internal::EncodeCasRegister(lease),
      WhileOpen([this, call, grant, lease,
                 read = ++last_read_](const absl::StatusOr<uint64_t>& written) {
        if (!written.ok()) return OnWriteFailed(call, written.status());
        Watch(*call, read, {*written, lease});
        Finish(call, grant);
      }));
}

void CasLockBackend::Impl::OnWriteFailed(const CallPtr& call,
                                         const absl::Status& error) {
  if (!absl::IsAborted(error)) return Finish(call, error);
  // A conflict is not a refusal, because the conflicting write may be an
  // earlier request for this same lease. The first retries ignore the deadline,
  // because a single try on a distant store may use up all the time.
  ++call->conflicts;
  if (call->conflicts < kConflictsMax && (call->conflicts <= kUsualConflicts ||
                                          executor_->Now() < call->deadline)) {
    return Read(call);
  }
  Finish(
      call,
      absl::UnavailableError(
          "concurrent writes to the lock's register kept conflicting; retry"));
}

void CasLockBackend::Impl::Finish(
    const CallPtr& call, absl::StatusOr<std::optional<LeaseGrant>> result) {
  // The move ensures that the callback's captures are freed on return.
  GrantDone done = std::move(call->done);
  {
    const internal::MutexLock lock(&mu_);
    calls_.erase(call->number);
  }
  Line* const line = call->line;
  if (line == nullptr) return std::move(done)(std::move(result));
  const bool is_outage =
      absl::IsUnavailable(result.status()) && call->conflicts == 0;
  const absl::Status outage = is_outage ? result.status() : absl::OkStatus();
  std::move(done)(std::move(result));
  // `done` may have destroyed the backend.
  if (gate_.IsOpen()) PassTurn(line, outage);
}

bool CasLockBackend::Impl::CanAwaitCalls() {
  {
    const internal::MutexLock lock(&mu_);
    if (calls_.empty()) return false;
  }
  return executor_->MayBlock();
}

void CasLockBackend::Impl::Close() {
  gate_.Close();
  std::vector<CallPtr> calls;
  {
    const internal::MutexLock lock(&mu_);
    calls.reserve(calls_.size());
    for (const auto& [number, call] : calls_) calls.push_back(call);
  }
  for (const CallPtr& call : calls) Finish(call, BackendDestroyedError());
}

// --- CasLockBackend ----------------------------------------------------------

// Avoids make_shared: weak pointers in pending calls would pin the memory.
CasLockBackend::CasLockBackend(Executor* executor, VersionedStore* store)
    : impl_(new Impl(executor, store)) {}

CasLockBackend::~CasLockBackend() {
  ShutDownClients();
  // A release reads the register before it writes, so the releases that the
  // clients have just begun have probably not sent their writes yet.
  if (impl_->CanAwaitCalls()) AwaitLastReleases();
  impl_->Close();
}

// Progress changes with each finished turn, which keeps a request that waits
// for its turn from timing out. Its retry would only lengthen the queue.
uint64_t CasLockBackend::Progress() const { return impl_->progress(); }

LockBackendTraits CasLockBackend::Traits() const {
  LockBackendTraits traits;
  traits.fence = FenceStrength::kMonotonic;  // Versions are never reused.
  traits.ttl_max = kTtlMax;
  traits.lock_name_max = internal::kLockNameMax;
  return traits;
}

void CasLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                             MonotonicTime deadline,
                             Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Start(Method::kAcquire, key, ttl, deadline, std::move(done));
}

void CasLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                           MonotonicTime deadline,
                           Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Start(Method::kRenew, key, ttl, deadline, std::move(done));
}

void CasLockBackend::Release(const LeaseKey& key, MonotonicTime deadline,
                             Done<bool> done) {
  // A subclass may have narrower limits.
  const LockBackendTraits traits = Traits();
  const absl::Status valid =
      internal::CheckLease(traits, key, traits.ttl_max, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  // Reports true also if the lease had already ended.
  impl_->Start(
      Method::kRelease, key, kTtlMax, deadline,
      [done = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& freed) mutable {
        if (!freed.ok()) return std::move(done)(freed.status());
        std::move(done)(true);
      });
}

void CasLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                             Done<std::optional<LeaseHolder>> done) {
  const absl::Status valid = internal::CheckLockName(Traits(), key.lock);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Inspect(key, std::move(done));
}

void CasLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                MonotonicTime deadline, Done<bool> done) {
  const absl::Status valid = internal::CheckLockName(Traits(), key.lock);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Start(
      Method::kBreak, key, kTtlMax, deadline,
      [done = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& broken) mutable {
        if (!broken.ok()) return std::move(done)(broken.status());
        std::move(done)(broken->has_value());
      },
      token.value);
}

void CasLockBackend::FindHeld(const std::string& prefix, int count,
                              MonotonicTime, Done<std::vector<int>> done) {
  // A distant store has few connections, so further reads would wait too long.
  constexpr size_t kReadsAtOnce = 8;
  internal::InspectEach(
      [impl = impl_](const LeaseKey& key, HolderDone one) {
        impl->Inspect(key, std::move(one), /*by_watch=*/true);
      },
      internal::NumberedLocks(prefix, count), kReadsAtOnce,
      internal::ThenNumbers(prefix, count, std::move(done)));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

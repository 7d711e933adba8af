// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_lock_backend.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_call_order.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_compactor.h"
#include "src/adapters/etcd/etcd_lease_pool.h"
#include "src/adapters/etcd/etcd_notifications.h"
#include "src/adapters/etcd/etcd_operator.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "src/adapters/etcd/etcd_renewals.h"
#include "src/internal/fork_generation.h"
#include "src/io/poll_loop.h"
#include "src/lock/backend_checks.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/lease_timing.h"
#include "src/store/lease_checks.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::EtcdClient;
using internal::EtcdLease;
using internal::EtcdQueue;
using internal::EtcdQueueEntry;
using internal::EtcdTokenOf;
using internal::EtcdTurn;
using internal::PollLoop;
using trivet_etcd::KeyValue;
using trivet_etcd::RangeResponse;
using trivet_etcd::TxnRequest;
using trivet_etcd::TxnResponse;
using Grant = std::optional<LeaseGrant>;

// Returns the first key in response number `part` of `txn`, or null.
const KeyValue* KeyIn(const TxnResponse& txn, int part) {
  if (part < 0 || part >= txn.responses_size()) return nullptr;
  const RangeResponse& range = txn.responses(part).range();
  return range.kvs().empty() ? nullptr : &range.kvs(0);
}

absl::Status ForeignValueError() {
  return absl::DataLossError(
      "etcd: the lease's key holds a value that trivet did not write");
}

// Returns a grant if `entry` holds the lock, and nullopt if it is null, broken
// or still waiting.
absl::StatusOr<Grant> GrantIn(const TxnResponse& txn, const KeyValue* entry,
                              absl::Duration left) {
  if (entry == nullptr) return std::nullopt;
  const EtcdQueueEntry read(*entry);
  if (read.state == EtcdQueueEntry::kWaiting || read.is_broken)
    return std::nullopt;
  if (read.state == EtcdQueueEntry::kHeld && read.since > 0) {
    return LeaseGrant{EtcdTokenOf(txn.header(), read.since), left};
  }
  return ForeignValueError();
}

}  // namespace

class EtcdLockBackend::Impl : public internal::LeaseChecks {
 public:
  Impl(const EtcdOptions& options, std::unique_ptr<EtcdClient> client)
      : LeaseChecks(FenceStrength::kMonotonic, Order::kFair,
                    {/*ttl_min=*/absl::Seconds(1)}),
        keys_{options.prefix, options.layout},
        client_(std::move(client)),
        lease_pool_(client_.get()),
        notifications_(client_.get()) {}

  // Stops the client first, because its callbacks use the other members.
  ~Impl() {
    order_.Drain(absl::Seconds(1));
    client_->Stop();
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, AcquireIntent intent,
               Done<Grant> done);
  void Renew(const LeaseKey& key, absl::Duration ttl, Done<Grant> done);
  void Release(const LeaseKey& key, Done<bool> done);
  void Await(const LeaseKey& key, absl::AnyInvocable<void() &&> done);
  void Inspect(const LeaseKey& key, Done<std::optional<LeaseHolder>> done);

  EtcdClient* client() const { return client_.get(); }
  const internal::EtcdKeySpace& keys() const { return keys_; }
  EtcdQueue QueueOf(const LeaseKey& key) const {
    return EtcdQueue(keys_, key.lock);
  }

 private:
  std::string EntryKeyOf(const LeaseKey& key) const {
    return QueueOf(key).begin + key.lease_id;
  }

  // The etcd lease that a transaction uses, and its remaining time.
  struct LeaseTime {
    int64_t id;
    absl::Duration left;
  };

  // Gets an etcd lease that lasts at least `ttl` and sends the transaction
  // `write(lease id)`. Then calls `read` with the response, the LeaseTime and
  // `done`.
  template <typename Write, typename Read>
  void SendWithLease(const LeaseKey& key, absl::Duration ttl,
                     const Write& write, const Read& read, Done<Grant> done);
  template <typename Read>
  void SendTxn(const LeaseTime& lease, const TxnRequest& txn, const Read& read,
               Done<Grant> done);
  void Join(const LeaseKey& key, absl::Duration ttl, AcquireIntent intent,
            Done<Grant> done);
  void HandleEnqueued(const TxnResponse& txn, const KeyValue* first,
                      const LeaseTime& lease, Done<Grant> done);
  void SendRenewal(const LeaseKey& key, absl::Duration ttl, Done<Grant> done);
  void Leave(const std::string& entry, Done<bool> done);

  // Returns the response handler for PromoteEtcdEntry.
  static auto PromotionHandler(int64_t revision) {
    return [revision](const TxnResponse& txn, const LeaseTime& lease,
                      Done<Grant> done) {
      if (txn.succeeded() && revision > 0) {
        return std::move(done)(
            LeaseGrant{EtcdTokenOf(txn.header(), revision), lease.left});
      }
      std::move(done)(GrantIn(txn, KeyIn(txn, 0), lease.left));
    };
  }

  const internal::EtcdKeySpace keys_;
  internal::EtcdRenewals renewals_;
  const std::unique_ptr<EtcdClient> client_;
  internal::EtcdCompactor compactor_{client_.get()};
  internal::EtcdLeasePool lease_pool_;
  internal::EtcdNotifications notifications_;
  internal::EtcdCallOrder order_;
};

template <typename Write, typename Read>
void EtcdLockBackend::Impl::SendWithLease(const LeaseKey& key,
                                          absl::Duration ttl,
                                          const Write& write, const Read& read,
                                          Done<Grant> done) {
  const MonotonicTime now = PollLoop::Now();
  auto send = [this, now, write, read, done = std::move(done)](
                  const absl::StatusOr<EtcdLease>& lease) mutable {
    if (!lease.ok()) return std::move(done)(lease.status());
    SendTxn({lease->id, lease->LeftAt(now)}, write(lease->id), read,
            std::move(done));
  };
  const size_t infix = key.lock.rfind(internal::kJobInfix);
  if (ttl < internal::kStoreTtlMax || infix == std::string::npos)
    return lease_pool_.Get(ttl, now, std::move(send));
  // Each job has its own etcd lease, because an etcd user of a lease needs the
  // right to write all keys that are attached to that lease.
  lease_pool_.GetForJob(keys_.prefix + key.lock.substr(0, infix), ttl, now,
                        std::move(send));
}

template <typename Read>
void EtcdLockBackend::Impl::SendTxn(const LeaseTime& lease,
                                    const TxnRequest& txn, const Read& read,
                                    Done<Grant> done) {
  client_->Send<TxnResponse>(
      EtcdClient::kTxn, txn,
      [this, lease, read, done = std::move(done)](
          const absl::StatusOr<TxnResponse>& response) mutable {
        if (absl::IsNotFound(response.status())) {
          lease_pool_.Forget(lease.id);
          return std::move(done)(
              absl::UnavailableError("etcd: the request's etcd lease has "
                                     "expired or was revoked; retry"));
        }
        if (!response.ok()) return std::move(done)(response.status());
        compactor_.OnWrite(response->header().revision());
        read(*response, lease, std::move(done));
      });
}

void EtcdLockBackend::Impl::Acquire(const LeaseKey& key, absl::Duration ttl,
                                    AcquireIntent intent, Done<Grant> done) {
  const std::string entry = EntryKeyOf(key);
  order_.BeginAcquire(entry);
  done = [this, entry,
          done = std::move(done)](absl::StatusOr<Grant> grant) mutable {
    order_.EndAcquire(entry);
    std::move(done)(std::move(grant));
  };
  const std::optional<EtcdTurn> turn = notifications_.TakeTurn(entry);
  if (turn.has_value()) {
    return SendWithLease(
        key, ttl,
        [turn](int64_t lease) { return PromoteEtcdEntry(*turn, lease); },
        PromotionHandler(turn->revision), std::move(done));
  }
  Join(key, ttl, intent, std::move(done));
}

void EtcdLockBackend::Impl::Join(const LeaseKey& key, absl::Duration ttl,
                                 AcquireIntent intent, Done<Grant> done) {
  SendWithLease(
      key, ttl,
      [this, &key, intent](int64_t lease) {
        return JoinEtcdQueue(QueueOf(key), EntryKeyOf(key), key.owner, lease,
                             intent);
      },
      [this, &key, ttl, intent](const TxnResponse& txn, const LeaseTime& lease,
                                Done<Grant> callback) {
        const KeyValue* const first =
            txn.responses_size() > 2
                ? QueueOf(key).EntryIn(txn.responses(2).range())
                : nullptr;
        if (!intent.is_try || txn.succeeded() || KeyIn(txn, 1) != nullptr)
          return HandleEnqueued(txn, first, lease, std::move(callback));
        if (first != nullptr) return std::move(callback)(std::nullopt);
        // The range has only the entries of nested locks.
        Join(key, ttl, AcquireIntent(), std::move(callback));
      },
      std::move(done));
}

void EtcdLockBackend::Impl::HandleEnqueued(const TxnResponse& txn,
                                           const KeyValue* first,
                                           const LeaseTime& lease,
                                           Done<Grant> done) {
  const int64_t revision = txn.header().revision();
  if (txn.succeeded() && revision > 0) {
    return std::move(done)(
        LeaseGrant{EtcdTokenOf(txn.header(), revision), lease.left});
  }
  const KeyValue* const entry = KeyIn(txn, 1);
  if (entry == nullptr || first == nullptr) {
    return std::move(done)(EtcdClient::InvalidResponse());
  }
  if (first->key() != entry->key() ||
      EtcdQueueEntry(*entry).state != EtcdQueueEntry::kWaiting) {
    return std::move(done)(GrantIn(txn, entry, lease.left));
  }
  SendTxn(lease, PromoteEtcdEntry(EtcdTurn{*entry, revision}, lease.id),
          PromotionHandler(revision), std::move(done));
}

void EtcdLockBackend::Impl::Renew(const LeaseKey& key, absl::Duration ttl,
                                  Done<Grant> done) {
  renewals_.Add(
      EntryKeyOf(key),
      [this, &key, ttl](Done<Grant> on_reply) {
        SendRenewal(key, ttl, std::move(on_reply));
      },
      std::move(done));
}

void EtcdLockBackend::Impl::SendRenewal(const LeaseKey& key, absl::Duration ttl,
                                        Done<Grant> done) {
  client_->ShortenTimeout(internal::RenewalTimeoutFor(key.lock, ttl));
  SendWithLease(
      key, ttl,
      [this, &key](int64_t lease) {
        return internal::ExtendEtcdEntry(EntryKeyOf(key), lease);
      },
      [](const TxnResponse& txn, const LeaseTime& lease, Done<Grant> callback) {
        const KeyValue* const entry = KeyIn(txn, txn.responses_size() - 1);
        std::move(callback)(GrantIn(txn, entry, lease.left));
      },
      std::move(done));
}

void EtcdLockBackend::Impl::Release(const LeaseKey& key, Done<bool> done) {
  const std::string entry = EntryKeyOf(key);
  notifications_.Cancel(entry);
  order_.AfterAcquires(entry, [this, entry, done = std::move(done)]() mutable {
    Leave(entry, std::move(done));
  });
}

void EtcdLockBackend::Impl::Leave(const std::string& entry, Done<bool> done) {
  client_->Send<TxnResponse>(
      EtcdClient::kTxn, internal::LeaveEtcdQueue(entry),
      [done = std::move(done)](const absl::StatusOr<TxnResponse>& txn) mutable {
        if (!txn.ok()) return std::move(done)(txn.status());
        const KeyValue* const kept = KeyIn(*txn, 0);
        if (kept != nullptr && !EtcdQueueEntry(*kept).is_broken)
          return std::move(done)(ForeignValueError());
        std::move(done)(true);
      });
}

void EtcdLockBackend::Impl::Await(const LeaseKey& key,
                                  absl::AnyInvocable<void() &&> done) {
  notifications_.Await(QueueOf(key), EntryKeyOf(key), std::move(done));
}

void EtcdLockBackend::Impl::Inspect(const LeaseKey& key,
                                    Done<std::optional<LeaseHolder>> done) {
  const EtcdQueue queue = QueueOf(key);
  client_->Send<RangeResponse>(
      EtcdClient::kRange, queue.First(),
      [queue, done = std::move(done)](
          const absl::StatusOr<RangeResponse>& first) mutable {
        if (!first.ok()) return std::move(done)(first.status());
        std::move(done)(queue.HolderIn(*first));
      });
}

// --- EtcdLockBackend ---------------------------------------------------------

absl::StatusOr<std::unique_ptr<EtcdLockBackend>> EtcdLockBackend::Open(
    const EtcdOptions& options) {
  auto client = EtcdClient::Open(options);
  if (!client.ok()) return client.status();
  return std::unique_ptr<EtcdLockBackend>(new EtcdLockBackend(
      internal::MakeForkSafe<Impl>(options, *std::move(client))));
}

EtcdLockBackend::EtcdLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

EtcdLockBackend::~EtcdLockBackend() {
  ShutDownClients();
  AwaitLastReleases();
}

uint64_t EtcdLockBackend::Progress() const {
  return impl_->client()->progress();
}

std::vector<std::string> EtcdLockBackend::SafetyWarnings() const {
  if (impl_->IsForked()) return {};
  return impl_->client()->warnings();
}

LockBackendTraits EtcdLockBackend::Traits() const { return impl_->traits(); }

void EtcdLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime deadline, Done<Grant> done) {
  AcquireWithIntent(key, ttl, {}, deadline, std::move(done));
}

void EtcdLockBackend::AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                                        AcquireIntent intent, MonotonicTime,
                                        Done<Grant> done) {
  absl::Status valid = impl_->CheckLease(key, ttl);
  valid.Update(impl_->keys().Check(key.lock, key.lease_id));
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Acquire(key, ttl, intent, std::move(done));
}

void EtcdLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                            MonotonicTime, Done<Grant> done) {
  absl::Status valid = impl_->CheckLease(key, ttl);
  valid.Update(impl_->keys().Check(key.lock, key.lease_id));
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Renew(key, ttl, std::move(done));
}

void EtcdLockBackend::Release(const LeaseKey& key, MonotonicTime,
                              Done<bool> done) {
  absl::Status valid = impl_->CheckKey(key);
  valid.Update(impl_->keys().Check(key.lock, key.lease_id));
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Release(key, std::move(done));
}

void EtcdLockBackend::AwaitRelease(const LeaseKey& key,
                                   absl::AnyInvocable<void() &&> done) {
  if (impl_->CheckKey(key).ok()) impl_->Await(key, std::move(done));
}

void EtcdLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                              Done<std::optional<LeaseHolder>> done) {
  absl::Status valid = impl_->CheckName(key.lock);
  valid.Update(impl_->keys().Check(key.lock, ""));
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Inspect(key, std::move(done));
}

void EtcdLockBackend::ListHeld(const std::string& prefix, MonotonicTime,
                               Done<std::vector<HeldLease>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  internal::ListEtcdLeases(impl_->client(), impl_->keys(), prefix,
                           std::move(done));
}

void EtcdLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                 MonotonicTime, Done<bool> done) {
  absl::Status valid = impl_->CheckName(key.lock);
  valid.Update(impl_->keys().Check(key.lock, ""));
  if (!valid.ok()) return std::move(done)(std::move(valid));
  internal::BreakEtcdLease(impl_->client(), impl_->QueueOf(key), token,
                           std::move(done));
}

void EtcdLockBackend::FindHeld(const std::string& prefix, int count,
                               MonotonicTime, Done<std::vector<int>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  internal::FindEtcdLeases(impl_->client(), impl_->keys(), prefix, count,
                           std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

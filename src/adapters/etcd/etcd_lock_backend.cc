// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_lock_backend.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_place.h"
#include "src/adapters/etcd/etcd_terms.h"
#include "src/adapters/etcd/etcd_waits.h"
#include "src/adapters/net/poll_loop.h"
#include "src/internal/fork_generation.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {
namespace {

using internal::EtcdClient;
using internal::EtcdLine;
using internal::EtcdPlace;
using internal::EtcdTerm;
using internal::EtcdTurn;
using internal::PollLoop;
using trivet_v0_1_etcd::Header;
using trivet_v0_1_etcd::KeyValue;
using trivet_v0_1_etcd::RangeResponse;
using trivet_v0_1_etcd::TxnRequest;
using trivet_v0_1_etcd::TxnResponse;
using Grant = std::optional<LeaseGrant>;

// 63 bits of the cluster's id, as much as SQL's integers hold.
FencingToken TokenOf(const Header& header, int64_t since) {
  return {header.cluster_id() & INT64_MAX, static_cast<uint64_t>(since)};
}

// The key that the answer to a part of `txn` shows; nullptr: none.
const KeyValue* KeyIn(const TxnResponse& txn, int part) {
  if (part < 0 || part >= txn.responses_size()) return nullptr;
  const RangeResponse& range = txn.responses(part).range();
  return range.kvs().empty() ? nullptr : &range.kvs(0);
}

absl::Status NotOurs() {
  return absl::DataLossError("etcd: somebody else's key is in a lease's place");
}

// Whether what stands at a place of ours, if anything does, holds the lock.
absl::StatusOr<Grant> GrantIn(const TxnResponse& txn, const KeyValue* place,
                              absl::Duration left) {
  if (place == nullptr) return std::nullopt;
  const EtcdPlace read(*place);
  if (read.state == EtcdPlace::kWaiting) return std::nullopt;
  if (read.state == EtcdPlace::kHeld && read.since > 0) {
    return LeaseGrant{TokenOf(txn.header(), read.since), left};
  }
  return NotOurs();
}

}  // namespace

class EtcdLockBackend::Impl : public internal::ForkGuard {
 public:
  Impl(const EtcdOptions& options, std::unique_ptr<EtcdClient> client)
      : prefix_(options.prefix),
        client_(std::move(client)),
        terms_(client_.get()),
        waits_(client_.get()) {}

  // Its callbacks use the rest.
  ~Impl() { client_->Stop(); }

  LockBackendTraits Traits() const {
    LockBackendTraits traits;
    traits.fence = FenceStrength::kMonotonic;
    traits.fair = true;
    traits.notifies = true;
    traits.ttl_min = absl::Seconds(1);
    traits.ttl_max = internal::kStoreTtlMax;
    return traits;
  }

  absl::Status Check(const LeaseKey& key,
                     absl::Duration ttl = internal::kStoreTtlMax) const {
    if (IsForked()) return CheckNotForked();
    return internal::CheckLease(Traits(), key, ttl);
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, Done<Grant> done);
  void Renew(const LeaseKey& key, absl::Duration ttl, Done<Grant> done);
  void Release(const LeaseKey& key, Done<bool> done);
  void Await(const LeaseKey& key, absl::AnyInvocable<void() &&> done);
  void Inspect(const LeaseKey& key, Done<std::optional<LeaseHolder>> done);

 private:
  EtcdLine LineOf(const LeaseKey& key) const {
    return EtcdLine(prefix_, key.lock);
  }
  std::string PlaceOf(const LeaseKey& key) const {
    return LineOf(key).begin + key.lease_id;
  }

  // How long a lease lives that an answer is about.
  struct Life {
    int64_t lease;
    absl::Duration left;
  };

  // Asks for what `write` makes of a lease that lives for at least `ttl`;
  // `read` takes the answer, its Life and `done`.
  template <typename Write, typename Read>
  void AskFor(absl::Duration ttl, const Write& write, const Read& read,
              Done<Grant> done);
  template <typename Read>
  void AskWith(const Life& life, const TxnRequest& txn, const Read& read,
               Done<Grant> done);
  void Entered(const TxnResponse& txn, const Life& life, Done<Grant> done);

  // Reads the answer to TakeEtcdTurn.
  static auto TakenSince(int64_t revision) {
    return
        [revision](const TxnResponse& txn, const Life& life, Done<Grant> done) {
          if (txn.succeeded() && revision > 0) {
            return std::move(done)(
                LeaseGrant{TokenOf(txn.header(), revision), life.left});
          }
          std::move(done)(GrantIn(txn, KeyIn(txn, 0), life.left));
        };
  }

  const std::string prefix_;
  const std::unique_ptr<EtcdClient> client_;
  internal::EtcdTerms terms_;
  internal::EtcdWaits waits_;
};

template <typename Write, typename Read>
void EtcdLockBackend::Impl::AskFor(absl::Duration ttl, const Write& write,
                                   const Read& read, Done<Grant> done) {
  const MonotonicTime now = PollLoop::Now();
  terms_.Get(ttl, now,
             [this, now, write, read, done = std::move(done)](
                 const absl::StatusOr<EtcdTerm>& term) mutable {
               if (!term.ok()) return std::move(done)(term.status());
               AskWith({term->lease, term->LeftAt(now)}, write(term->lease),
                       read, std::move(done));
             });
}

template <typename Read>
void EtcdLockBackend::Impl::AskWith(const Life& life, const TxnRequest& txn,
                                    const Read& read, Done<Grant> done) {
  client_->Ask<TxnResponse>(
      EtcdClient::kTxn, txn,
      [this, life, read, done = std::move(done)](
          const absl::StatusOr<TxnResponse>& answer) mutable {
        if (absl::IsNotFound(answer.status())) {
          terms_.Forget(life.lease);
          return std::move(done)(
              absl::UnavailableError("etcd: it has lost a lease"));
        }
        if (!answer.ok()) return std::move(done)(answer.status());
        read(*answer, life, std::move(done));
      });
}

void EtcdLockBackend::Impl::Acquire(const LeaseKey& key, absl::Duration ttl,
                                    Done<Grant> done) {
  const std::optional<EtcdTurn> turn = waits_.TakeTurn(PlaceOf(key));
  if (turn.has_value()) {
    return AskFor(
        ttl, [turn](int64_t lease) { return TakeEtcdTurn(*turn, lease); },
        TakenSince(turn->revision), std::move(done));
  }
  AskFor(
      ttl,
      [this, &key](int64_t lease) {
        return EnterEtcdLine(LineOf(key), PlaceOf(key), key.owner, lease);
      },
      [this](const TxnResponse& txn, const Life& life, Done<Grant> tell) {
        Entered(txn, life, std::move(tell));
      },
      std::move(done));
}

void EtcdLockBackend::Impl::Entered(const TxnResponse& txn, const Life& life,
                                    Done<Grant> done) {
  const int64_t revision = txn.header().revision();
  if (txn.succeeded() && revision > 0) {
    return std::move(done)(
        LeaseGrant{TokenOf(txn.header(), revision), life.left});
  }
  const KeyValue* const place = KeyIn(txn, 1);
  const KeyValue* const first = KeyIn(txn, 2);
  if (place == nullptr || first == nullptr) {
    return std::move(done)(EtcdClient::Senseless());
  }
  if (first->key() != place->key() ||
      EtcdPlace(*place).state != EtcdPlace::kWaiting) {
    return std::move(done)(GrantIn(txn, place, life.left));
  }
  AskWith(life, TakeEtcdTurn(EtcdTurn{*place, revision}, life.lease),
          TakenSince(revision), std::move(done));
}

void EtcdLockBackend::Impl::Renew(const LeaseKey& key, absl::Duration ttl,
                                  Done<Grant> done) {
  AskFor(
      ttl,
      [this, &key](int64_t lease) {
        return internal::KeepEtcdPlace(PlaceOf(key), lease);
      },
      [](const TxnResponse& txn, const Life& life, Done<Grant> tell) {
        const KeyValue* const place = KeyIn(txn, txn.responses_size() - 1);
        std::move(tell)(GrantIn(txn, place, life.left));
      },
      std::move(done));
}

void EtcdLockBackend::Impl::Release(const LeaseKey& key, Done<bool> done) {
  const std::string place = PlaceOf(key);
  waits_.GiveUp(place);
  client_->Ask<TxnResponse>(
      EtcdClient::kTxn, internal::LeaveEtcdPlace(place),
      [done = std::move(done)](const absl::StatusOr<TxnResponse>& txn) mutable {
        if (!txn.ok()) return std::move(done)(txn.status());
        if (KeyIn(*txn, 0) != nullptr) return std::move(done)(NotOurs());
        std::move(done)(true);
      });
}

void EtcdLockBackend::Impl::Await(const LeaseKey& key,
                                  absl::AnyInvocable<void() &&> done) {
  waits_.Await(LineOf(key), PlaceOf(key), std::move(done));
}

void EtcdLockBackend::Impl::Inspect(const LeaseKey& key,
                                    Done<std::optional<LeaseHolder>> done) {
  client_->Ask<RangeResponse>(
      EtcdClient::kRange, LineOf(key).First(),
      [done = std::move(done)](
          const absl::StatusOr<RangeResponse>& first) mutable {
        if (!first.ok()) return std::move(done)(first.status());
        if (first->kvs().empty()) return std::move(done)(std::nullopt);
        const EtcdPlace place(first->kvs(0));
        switch (place.state) {
          case EtcdPlace::kForeign:
            return std::move(done)(LeaseHolder());
          case EtcdPlace::kWaiting:  // It has not seen yet that it is its turn.
            return std::move(done)(std::nullopt);
          case EtcdPlace::kHeld:
            std::move(done)(LeaseHolder{std::string(place.owner),
                                        TokenOf(first->header(), place.since)});
        }
      });
}

// --- EtcdLockBackend ---------------------------------------------------------

absl::StatusOr<std::unique_ptr<EtcdLockBackend>> EtcdLockBackend::Open(
    const EtcdOptions& options) {
  auto client = EtcdClient::Open(options);
  if (!client.ok()) return client.status();
  return std::unique_ptr<EtcdLockBackend>(
      new EtcdLockBackend(new Impl(options, *std::move(client))));
}

EtcdLockBackend::EtcdLockBackend(Impl* impl) : impl_(impl) {}

EtcdLockBackend::~EtcdLockBackend() {
  if (!impl_->IsForked()) delete impl_;
}

LockBackendTraits EtcdLockBackend::Traits() const { return impl_->Traits(); }

void EtcdLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime, Done<Grant> done) {
  absl::Status sound = impl_->Check(key, ttl);
  if (!sound.ok()) return std::move(done)(std::move(sound));
  impl_->Acquire(key, ttl, std::move(done));
}

void EtcdLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                            MonotonicTime, Done<Grant> done) {
  absl::Status sound = impl_->Check(key, ttl);
  if (!sound.ok()) return std::move(done)(std::move(sound));
  impl_->Renew(key, ttl, std::move(done));
}

void EtcdLockBackend::Release(const LeaseKey& key, MonotonicTime,
                              Done<bool> done) {
  absl::Status sound = impl_->Check(key);
  if (!sound.ok()) return std::move(done)(std::move(sound));
  impl_->Release(key, std::move(done));
}

void EtcdLockBackend::AwaitRelease(const LeaseKey& key,
                                   absl::AnyInvocable<void() &&> done) {
  if (impl_->Check(key).ok()) impl_->Await(key, std::move(done));
}

void EtcdLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                              Done<std::optional<LeaseHolder>> done) {
  absl::Status sound = impl_->Check({key.lock, "nobody", ""});
  if (!sound.ok()) return std::move(done)(std::move(sound));
  impl_->Inspect(key, std::move(done));
}

}  // namespace v0_1
}  // namespace trivet

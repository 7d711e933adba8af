// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_operator.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "src/internal/mutex.h"
#include "src/lock/backend_checks.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using trivet_etcd::LeaseTimeToLiveResponse;
using trivet_etcd::RangeResponse;
using trivet_etcd::TxnResponse;

// Reads the keys page by page, and then each lock's holder and remaining time.
struct EtcdListing : std::enable_shared_from_this<EtcdListing> {
  template <typename Response, typename Request>
  void Send(const char* method, const Request& request,
            void (EtcdListing::*handler)(const Response&)) {
    client->Send<Response>(method, request,
                           [self = shared_from_this(),
                            handler](const absl::StatusOr<Response>& response) {
                             if (!response.ok())
                               return std::move(self->done)(response.status());
                             ((*self).*handler)(*response);
                           });
  }

  void ReadKeys(const std::string& from) {
    trivet_etcd::RangeRequest request;
    request.set_key(from.empty() ? std::string(1, '\0') : from);
    request.set_range_end(end);
    request.set_keys_only(true);
    request.set_limit(1000);
    Send(EtcdClient::kRange, request, &EtcdListing::OnKeys);
  }

  // An entry is NAME/ID and has a lease. The lease is checked later, because
  // etcd 3.7 omits it from a response with only keys.
  void OnKeys(const RangeResponse& page) {
    for (const trivet_etcd::KeyValue& entry : page.kvs()) {
      const std::optional<std::string> lock = keys.LockOf(entry.key());
      if (lock.has_value() && absl::StartsWith(*lock, prefix))
        locks.insert(*lock);
    }
    if (!page.more() || page.kvs().empty()) return ReadHolders();
    ReadKeys(page.kvs().rbegin()->key() + '\0');
  }

  // Reads up to kLanes locks at a time. A lane is a chain of requests that
  // reads one lock after another, until none is left.
  void ReadHolders() {
    constexpr int kLanes = 32;
    lanes = kLanes;
    for (int i = 0; i < kLanes; ++i) ReadHolder(absl::OkStatus());
  }

  void ReadHolder(const absl::Status& last) {
    std::string lock;
    bool is_last_lane = false;
    {
      const internal::MutexLock guard(&mu);
      error.Update(last);
      if (locks.empty() || !error.ok()) {
        if (--lanes > 0) return;
        is_last_lane = true;
      } else {
        lock = std::move(locks.extract(locks.begin()).value());
      }
    }
    if (is_last_lane) return Finish();
    const EtcdQueue queue(keys, lock);
    client->Send<TxnResponse>(EtcdClient::kTxn, queue.FirstIfLeased(),
                              [self = shared_from_this(), queue,
                               lock](const absl::StatusOr<TxnResponse>& txn) {
                                if (!txn.ok() || txn->responses().empty())
                                  return self->ReadHolder(txn.status());
                                self->OnFirst(lock, queue, *txn);
                              });
  }

  void OnFirst(const std::string& lock, const EtcdQueue& queue,
               const TxnResponse& txn) {
    RangeResponse first = txn.responses(0).range();
    *first.mutable_header() = txn.header();  // Only this has the cluster's id.
    const std::optional<LeaseHolder> holder = queue.HolderIn(first);
    if (!holder.has_value()) return ReadHolder(absl::OkStatus());
    const int64_t lease = queue.EntryIn(first)->lease();
    // The leased key may belong to a lock whose name continues this one.
    if ((queue.can_nest && lease == 0) || !Admit(lock))
      return ReadHolder(absl::OkStatus());
    ReadTime({lock, *holder}, lease);
  }

  bool Admit(const std::string& lock) {
    const MutexLock guard(&mu);
    const bool is_admitted = limit.Admit(lock);
    error.Update(limit.status());
    return is_admitted;
  }

  void Finish() {
    if (!error.ok()) return std::move(done)(error);
    std::sort(
        held.begin(), held.end(),
        [](const HeldLease& a, const HeldLease& b) { return a.lock < b.lock; });
    std::move(done)(std::move(held));
  }

  void ReadTime(HeldLease lease, int64_t id) {
    trivet_etcd::LeaseTimeToLiveRequest request;
    request.set_id(id);
    client->Send<LeaseTimeToLiveResponse>(
        EtcdClient::kLeaseTimeToLive, request,
        [self = shared_from_this(), lease = std::move(lease)](
            const absl::StatusOr<LeaseTimeToLiveResponse>& time) mutable {
          if (time.ok()) {
            lease.holder.remaining =
                absl::Seconds(std::max<int64_t>(time->ttl(), 0));
            const MutexLock guard(&self->mu);
            self->held.push_back(std::move(lease));
          }
          self->ReadHolder(time.status());
        });
  }

  EtcdClient* client = nullptr;
  EtcdKeySpace keys;
  std::string prefix;
  std::string end;
  LockBackend::Done<std::vector<HeldLease>> done;

  Mutex mu;  // Guards the rest while the lanes run.
  ListLimit limit;
  int lanes = 0;
  absl::Status error;
  std::set<std::string> locks;
  std::vector<HeldLease> held;
};

// Returns the range_end for all keys that start with `prefix`.
std::string EndOfPrefix(std::string prefix) {
  prefix.erase(prefix.find_last_not_of('\xff') + 1);
  if (prefix.empty()) return std::string(1, '\0');  // To the last key.
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

}  // namespace

void ListEtcdLeases(EtcdClient* client, const EtcdKeySpace& keys,
                    const std::string& prefix,
                    LockBackend::Done<std::vector<HeldLease>> done) {
  const std::string begin = keys.KeyPrefixOf(prefix);
  const auto listing = std::make_shared<EtcdListing>();
  listing->client = client;
  listing->keys = keys;
  listing->prefix = prefix;
  listing->end = EndOfPrefix(begin);
  listing->done = std::move(done);
  listing->ReadKeys(begin);
}

// A waiting entry counts as a lease too, because it may be granted the lock
// without this client seeing that.
void FindEtcdLeases(EtcdClient* client, const EtcdKeySpace& keys,
                    const std::string& prefix, int count,
                    LockBackend::Done<std::vector<int>> done) {
  std::string begin = EtcdQueue(keys, prefix).begin;
  begin.pop_back();
  trivet_etcd::RangeRequest request;
  request.set_key(begin + "0");
  request.set_range_end(begin + ":");  // ':' follows '9' in ASCII.
  request.set_keys_only(true);
  client->Send<RangeResponse>(
      EtcdClient::kRange, request,
      [begin, count, done = std::move(done)](
          const absl::StatusOr<RangeResponse>& range) mutable {
        if (!range.ok()) return std::move(done)(range.status());
        std::vector<int> numbers;
        for (const trivet_etcd::KeyValue& entry : range->kvs()) {
          const std::string& key = entry.key();
          AddNumberOf(key.substr(0, key.find('/', begin.size())), begin, count,
                      &numbers);
        }
        std::move(done)(std::move(numbers));
      });
}

void BreakEtcdLease(EtcdClient* client, const EtcdQueue& queue,
                    FencingToken token, LockBackend::Done<bool> done) {
  client->Send<RangeResponse>(
      EtcdClient::kRange, queue.First(),
      [client, queue, token, done = std::move(done)](
          const absl::StatusOr<RangeResponse>& first) mutable {
        if (!first.ok()) return std::move(done)(first.status());
        const LeaseHolder holder =
            queue.HolderIn(*first).value_or(LeaseHolder());
        if (holder.token != token || token == FencingToken())
          return std::move(done)(false);
        if (holder.is_broken) return std::move(done)(true);
        client->Send<trivet_etcd::TxnResponse>(
            EtcdClient::kTxn, BreakEtcdEntry(*queue.EntryIn(*first)),
            [queue, done = std::move(done)](
                const absl::StatusOr<trivet_etcd::TxnResponse>& txn) mutable {
              if (!txn.ok()) return std::move(done)(txn.status());
              // If the request was retried, the first attempt may already have
              // broken the lease.
              std::move(done)(txn->succeeded() ||
                              (txn->responses_size() == 1 &&
                               queue.HolderIn(txn->responses(0).range())
                                   .value_or(LeaseHolder())
                                   .is_broken));
            });
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

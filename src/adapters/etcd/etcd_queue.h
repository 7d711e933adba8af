// SPDX-License-Identifier: Apache-2.0
//
// EtcdQueue: a lock's queue in etcd, and the transactions that change it.
//
// Each entry is a key, PREFIX NAME / LEASE-ID. The entry that was created first
// holds the lock. Its value is one of:
//
//   trivet since creation OWNER   holds the lock, found the queue empty
//   trivet waiting OWNER          waits
//   trivet since 1234 OWNER       holds the lock, was first at revision 1234
//   broken trivet since ...       holds the lock until its etcd lease ends
//
// etcdctl lock, etcd's v3lock service and the Go client's concurrency.Mutex use
// the same queue. They ignore the names and values of other entries. They name
// an entry after their session's etcd lease, so two lockers on one session
// share an entry and both believe they own it. trivet uses LeaseKey.lease_id to
// avoid that.
//
// The token is a revision at which the holder was first in the queue. It lies
// between the end of every earlier holder and the end of this one. The other
// clients' revisions have the same property, so they are comparable. The value
// stores the token, because mod_revision changes with each renewal and a
// retried request must get the same token, even from another process.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_QUEUE_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_QUEUE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "etcd_messages.pb.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Where a backend keeps its locks.
struct EtcdKeySpace {
  // kInvalidArgument: the layout has no key for this lease.
  absl::Status Check(std::string_view lock, std::string_view lease_id) const;

  // Returns the lock whose queue would have `key` as an entry.
  std::optional<std::string> LockOf(const std::string& key) const;

  // Returns a prefix of the keys of all locks that start with `start`.
  std::string KeyPrefixOf(std::string_view start) const;

  std::string prefix;
  EtcdLayout layout = EtcdLayout::kTrivet;
};

// The key range [begin, end) of a lock's queue.
struct EtcdQueue {
  EtcdQueue(const EtcdKeySpace& keys, std::string_view lock);

  // Requests for the oldest entry, and for the newest one created before
  // `revision`.
  trivet_etcd::RangeRequest First() const;
  trivet_etcd::RangeRequest LastBefore(int64_t revision) const;

  // Runs First only if a key in the range has a lease. Otherwise the keys are
  // another program's data, which may be large.
  trivet_etcd::TxnRequest FirstIfLeased() const;

  // Returns the entry in a response to First or LastBefore, or null.
  const trivet_etcd::KeyValue* EntryIn(
      const trivet_etcd::RangeResponse& response) const;

  // Returns the holder from a response to First.
  std::optional<LeaseHolder> HolderIn(
      const trivet_etcd::RangeResponse& first) const;

  // Whether the range can include other locks, as that of "account" includes
  // "account/7". etcd cannot filter them out, so requests read the whole range.
  bool can_nest;
  std::string begin;
  std::string end;
};

struct EtcdQueueEntry {
  enum State { kForeign, kWaiting, kHeld };

  // Parses `key_value`, which must outlive this object.
  explicit EtcdQueueEntry(const trivet_etcd::KeyValue& key_value);

  State state = kForeign;
  int64_t since = 0;  // The token, if it is held.
  std::string_view owner;
  bool is_broken = false;
};

// The generation is the low 63 bits of the cluster id, so that it fits a signed
// SQL integer.
FencingToken EtcdTokenOf(const trivet_etcd::Header& header, int64_t since);

// Acquires the lock if the queue is empty. Otherwise adds a waiting entry or
// extends the existing one. In that case the second response is the entry and
// the third is the head of the queue. A try adds no waiting entry, which would
// refuse the next try although the lock is free.
trivet_etcd::TxnRequest JoinEtcdQueue(const EtcdQueue& queue,
                                      const std::string& entry,
                                      std::string_view owner, int64_t lease,
                                      AcquireIntent intent);

// A waiting entry and a revision at which it was the head of the queue.
struct EtcdTurn {
  trivet_etcd::KeyValue waiting;
  int64_t revision = 0;
};

// Makes the entry the holder and attaches it to `lease`. If the entry is no
// longer waiting, the response is the key's current state.
trivet_etcd::TxnRequest PromoteEtcdEntry(const EtcdTurn& turn, int64_t lease);

// Attaches the entry to `lease`, unless its current lease ends later. The last
// response is the entry, if it exists.
trivet_etcd::TxnRequest ExtendEtcdEntry(const std::string& entry,
                                        int64_t lease);

// Gives a held entry a value that no version of trivet extends or deletes. If
// the entry has changed, the response is its current state.
trivet_etcd::TxnRequest BreakEtcdEntry(const trivet_etcd::KeyValue& held);

// Deletes the entry. A value that trivet did not write is kept and returned in
// the response.
trivet_etcd::TxnRequest LeaveEtcdQueue(const std::string& entry);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_QUEUE_H_

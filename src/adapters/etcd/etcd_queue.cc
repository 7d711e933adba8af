// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_queue.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "etcd_messages.pb.h"
#include "src/internal/percent.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using trivet_etcd::Compare;
using trivet_etcd::KeyValue;
using trivet_etcd::RangeRequest;
using trivet_etcd::TxnRequest;

constexpr std::string_view kTrivetText = "trivet ";
constexpr std::string_view kWaitingText = "trivet waiting ";
constexpr std::string_view kSinceCreationText = "trivet since creation ";
constexpr std::string_view kSinceText = "trivet since ";
constexpr std::string_view kBrokenText = "broken ";

bool ConsumeFront(std::string_view front, std::string_view* text) {
  if (text->substr(0, front.size()) != front) return false;
  text->remove_prefix(front.size());
  return true;
}

// Requires that the key was created at `revision`, or is missing if that is 0.
Compare* AddCreated(const std::string& key, int64_t revision, TxnRequest* txn) {
  Compare* const compare = txn->add_compare();
  compare->set_target(Compare::CREATE);
  compare->set_key(key);
  compare->set_create_revision(revision);
  return compare;
}

Compare* AddValue(const std::string& key, std::string_view value,
                  TxnRequest* txn) {
  Compare* const compare = txn->add_compare();
  compare->set_target(Compare::VALUE);
  compare->set_key(key);
  compare->set_value(std::string(value));
  return compare;
}

// Requires that the entry's value starts with kTrivetText.
void AddIsTrivetValue(const std::string& entry, TxnRequest* txn) {
  AddValue(entry, kTrivetText, txn)->set_result(Compare::GREATER);
  std::string end(kTrivetText);
  ++end.back();
  AddValue(entry, end, txn)->set_result(Compare::LESS);
}

void AddPut(const std::string& key, std::string_view state,
            std::string_view owner, int64_t lease, TxnRequest* txn) {
  auto* const put = txn->add_success()->mutable_put();
  put->set_key(key);
  put->set_value(absl::StrCat(Sv(state), Sv(owner)));
  put->set_lease(lease);
}

std::string EscapedLockName(std::string_view lock) {
  return absl::StrReplaceAll(Sv(lock), {{"%", "%25"}, {"/", "%2F"}});
}

}  // namespace

absl::Status EtcdKeySpace::Check(std::string_view lock,
                                 std::string_view lease_id) const {
  if (layout != EtcdLayout::kPlain) return absl::OkStatus();
  if (lock == "/trivet" || absl::StartsWith(Sv(lock), "/trivet/")) {
    return absl::InvalidArgumentError(absl::StrCat(
        "etcd with layout=plain cannot keep the lock name ", Quoted(lock),
        ": /trivet/ holds registers and logs; use another name, or move that "
        "part into the prefix"));
  }
  if (!absl::StrContains(Sv(lease_id), '/')) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "LeaseKey.lease_id has a '/', which etcd with layout=plain reads as the "
      "end of the lock's name");
}

std::optional<std::string> EtcdKeySpace::LockOf(const std::string& key) const {
  const size_t slash = key.rfind('/');
  if (slash == key.npos || slash <= prefix.size()) return std::nullopt;
  const std::string name = key.substr(prefix.size(), slash - prefix.size());
  for (const std::string& lock : {name, PercentDecoded(name)}) {
    if (EtcdQueue(*this, lock).begin == key.substr(0, slash + 1)) return lock;
  }
  return std::nullopt;
}

std::string EtcdKeySpace::KeyPrefixOf(std::string_view start) const {
  // The plain layout has both plain and escaped names.
  if (layout == EtcdLayout::kPlain)
    start = start.substr(0, start.find_first_of("/%"));
  return prefix + EscapedLockName(start);
}

// The names of a cron job's records are escaped in both layouts. The records of
// the job "account/7" would otherwise block `etcdctl lock account` for a year.
EtcdQueue::EtcdQueue(const EtcdKeySpace& keys, std::string_view lock)
    : can_nest(keys.layout == EtcdLayout::kPlain && !IsListedAsJob(lock)),
      begin(absl::StrCat(keys.prefix,
                         can_nest ? std::string(lock) : EscapedLockName(lock),
                         "/")),
      end(begin) {
  end.back() = '/' + 1;
}

RangeRequest EtcdQueue::First() const {
  RangeRequest request;
  request.set_key(begin);
  request.set_range_end(end);
  request.set_sort_target(RangeRequest::CREATE);
  request.set_sort_order(RangeRequest::ASCEND);
  if (!can_nest) request.set_limit(1);
  return request;
}

TxnRequest EtcdQueue::FirstIfLeased() const {
  TxnRequest txn;
  Compare* const has_no_lease = txn.add_compare();
  has_no_lease->set_target(Compare::LEASE);
  has_no_lease->set_key(begin);
  has_no_lease->set_range_end(end);
  has_no_lease->set_lease(0);
  *txn.add_failure()->mutable_range() = First();
  return txn;
}

RangeRequest EtcdQueue::LastBefore(int64_t revision) const {
  RangeRequest request = First();
  request.set_sort_order(RangeRequest::DESCEND);
  request.set_max_create_revision(revision - 1);
  request.set_keys_only(true);
  return request;
}

EtcdQueueEntry::EtcdQueueEntry(const KeyValue& key_value)
    : owner(key_value.value()) {
  is_broken = ConsumeFront(kBrokenText, &owner);
  if (ConsumeFront(kWaitingText, &owner)) {
    state = kWaiting;
  } else if (ConsumeFront(kSinceCreationText, &owner)) {
    state = kHeld;
    since = key_value.create_revision();
  } else if (ConsumeFront(kSinceText, &owner)) {
    const size_t end = owner.find(' ');
    if (end == std::string_view::npos ||
        !absl::SimpleAtoi(Sv(owner.substr(0, end)), &since)) {
      return;
    }
    state = kHeld;
    owner.remove_prefix(end + 1);
  }
}

FencingToken EtcdTokenOf(const trivet_etcd::Header& header, int64_t since) {
  return {header.cluster_id() & INT64_MAX, static_cast<uint64_t>(since)};
}

const KeyValue* EtcdQueue::EntryIn(
    const trivet_etcd::RangeResponse& response) const {
  for (const KeyValue& entry : response.kvs()) {
    if (!can_nest || entry.key().rfind('/') < begin.size()) return &entry;
  }
  return nullptr;
}

std::optional<LeaseHolder> EtcdQueue::HolderIn(
    const trivet_etcd::RangeResponse& first) const {
  const KeyValue* const head = EntryIn(first);
  if (head == nullptr) return std::nullopt;
  const EtcdQueueEntry entry(*head);
  if (entry.state == EtcdQueueEntry::kForeign) return LeaseHolder();
  if (entry.state == EtcdQueueEntry::kWaiting) return std::nullopt;
  return LeaseHolder{std::string(entry.owner),
                     EtcdTokenOf(first.header(), entry.since), entry.is_broken};
}

TxnRequest JoinEtcdQueue(const EtcdQueue& queue, const std::string& entry,
                         std::string_view owner, int64_t lease,
                         AcquireIntent intent) {
  TxnRequest txn;
  AddCreated(queue.begin, 0, &txn)->set_range_end(queue.end);
  AddPut(entry, kSinceCreationText, owner, lease, &txn);
  TxnRequest* const enqueue = txn.add_failure()->mutable_txn();
  AddCreated(entry, 0, enqueue);
  if (!intent.is_try) AddPut(entry, kWaitingText, owner, lease, enqueue);
  *enqueue->add_failure()->mutable_txn() = ExtendEtcdEntry(entry, lease);
  txn.add_failure()->mutable_range()->set_key(entry);
  *txn.add_failure()->mutable_range() = queue.First();
  return txn;
}

// Comparing create_revision excludes a newer entry with the same key.
TxnRequest PromoteEtcdEntry(const EtcdTurn& turn, int64_t lease) {
  const KeyValue& waiting = turn.waiting;
  TxnRequest txn;
  AddCreated(waiting.key(), waiting.create_revision(), &txn);
  AddValue(waiting.key(), waiting.value(), &txn);
  AddPut(waiting.key(), absl::StrCat(Sv(kSinceText), turn.revision, " "),
         EtcdQueueEntry(waiting).owner, lease, &txn);
  txn.add_failure()->mutable_range()->set_key(waiting.key());
  return txn;
}

TxnRequest ExtendEtcdEntry(const std::string& entry, int64_t lease) {
  TxnRequest txn;
  AddIsTrivetValue(entry, &txn);
  Compare* const compare = txn.add_compare();
  compare->set_target(Compare::LEASE);
  compare->set_result(Compare::LESS);  // The current lease ends earlier.
  compare->set_key(entry);
  compare->set_lease(lease);
  auto* const put = txn.add_success()->mutable_put();
  put->set_key(entry);
  put->set_ignore_value(true);
  put->set_lease(lease);
  txn.add_success()->mutable_range()->set_key(entry);
  txn.add_failure()->mutable_range()->set_key(entry);
  return txn;
}

TxnRequest BreakEtcdEntry(const KeyValue& held) {
  TxnRequest txn;
  AddCreated(held.key(), held.create_revision(), &txn);
  AddValue(held.key(), held.value(), &txn);
  AddPut(held.key(), kBrokenText, held.value(), /*lease=*/0, &txn);
  txn.mutable_success(0)->mutable_put()->set_ignore_lease(true);
  txn.add_failure()->mutable_range()->set_key(held.key());
  return txn;
}

TxnRequest LeaveEtcdQueue(const std::string& entry) {
  TxnRequest txn;
  AddIsTrivetValue(entry, &txn);
  txn.add_success()->mutable_delete_range()->set_key(entry);
  txn.add_failure()->mutable_range()->set_key(entry);
  return txn;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

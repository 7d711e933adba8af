// SPDX-License-Identifier: Apache-2.0
//
// Receipts: reads and writes the receipts of one store, within one Edit. A
// *receipt* holds the results of a committed request in one group, so that a
// retry of the request gets the same results.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_RECEIPTS_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_RECEIPTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Receipts {
 public:
  explicit Receipts(Edit* edit) : edit_(edit) {}

  // Returns the key of a receipt. The key contains the group's token (its
  // position on the hash ring). Some kinds of ring have such short tokens that
  // two groups may share one, so the key also contains a checksum of the
  // group's name.
  static std::string KeyFor(Token token, const std::string& group,
                            const std::string& request) {
    return KeyOf(Table::kReceipt, token, internal::Crc32c(group)) + request;
  }
  // Returns the key of a receipt that belongs to no group. Such a receipt comes
  // from another node, which ran as an embed::Host before the cluster was
  // bootstrapped. It records a request that the Host committed.
  static std::string KeyForHost(const std::string& request) {
    return KeyFor(0, "", request);
  }
  static std::optional<Token> TokenIn(const std::string& key) {
    if (absl::StartsWith(key, KeyForHost(""))) return std::nullopt;
    return internal::FromBigEndian(key.substr(kTableKeySize, sizeof(Token)));
  }
  static std::string RequestIn(const std::string& key) {
    constexpr size_t kAt = kTableKeySize + sizeof(Token) + sizeof(uint32_t);
    return key.substr(std::min(kAt, key.size()));
  }

  // When a receipt is first written to this store, its field `time` holds the
  // receipt's age. Stamp converts that age to a time on this store's clock. It
  // also adds the receipt to the index that lists receipts by age.
  void Stamp(const std::string& key) {
    std::optional<Receipt> receipt = edit_->Read<Receipt>(key);
    if (!receipt.has_value()) return;
    receipt->time = Now() - receipt->time;
    edit_->Write(key, *receipt);
    edit_->Put(KeyByAge(key, *receipt), "");
  }

  // Returns the receipt under `key`, encoded for sending to another node. In
  // the result, the field `time` holds the receipt's age instead of a
  // timestamp.
  KeyValueStore::Value WithAge(const std::string& key) {
    std::optional<Receipt> receipt = edit_->Read<Receipt>(key);
    if (!receipt.has_value()) return std::nullopt;
    const uint64_t age = Now() - std::min(Now(), receipt->time);
    receipt->time = age;
    return Seal(*receipt, key);
  }

  void Delete(const std::string& key) {
    if (const auto receipt = edit_->Read<Receipt>(key))
      edit_->Put(KeyByAge(key, *receipt), std::nullopt);
    edit_->Put(key, std::nullopt);
  }

  // Deletes a batch of receipts that are older than `retention`. Returns
  // whether there may be more. Sets `*swept` to the last key that was deleted
  // from the index of receipts by age, so that the next call can resume there.
  bool DeleteExpired(absl::Duration retention, std::string* swept) {
    const auto age =
        static_cast<uint64_t>(absl::ToInt64Microseconds(retention));
    if (Now() <= age) return false;
    const uint64_t cutoff = Now() - age;
    const std::string end = KeyOf(Table::kReceiptByAge, cutoff);
    int left = 1024;
    edit_->Scan(std::max(*swept, KeyOf(Table::kReceiptByAge)), end,
                [&](const std::string& entry, const std::string&) {
                  const std::string key =
                      KeyOf(Table::kReceipt) +
                      entry.substr(std::min(end.size(), entry.size()));
                  // Check the time in the receipt itself, because this index
                  // entry may be stale. If a receipt was copied to this store
                  // twice, it has two entries in the index, and the older entry
                  // can expire before the receipt does.
                  const auto receipt = edit_->Read<Receipt>(key);
                  if (receipt.has_value() && receipt->time < cutoff)
                    edit_->Put(key, std::nullopt);
                  edit_->Put(entry, std::nullopt);
                  *swept = entry;
                  return --left > 0;
                });
    return left == 0;
  }

 private:
  // Returns the time on the store's clock, plus an offset of 143 years. Stamp
  // subtracts a receipt's age from this time. A receipt from another node can
  // be older than this store, so without the offset the result could be
  // negative.
  uint64_t Now() const { return (uint64_t{1} << 52) + edit_->time(); }

  static std::string KeyByAge(const std::string& key, const Receipt& receipt) {
    return KeyOf(Table::kReceiptByAge, receipt.time) +
           key.substr(kTableKeySize);
  }

  Edit* const edit_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_RECEIPTS_H_

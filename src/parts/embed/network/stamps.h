// SPDX-License-Identifier: Apache-2.0
//
// The *stamp* of a transaction is the Lamport time at which the transaction
// began. Row locks use the stamp to serve older transactions first.
//
// A Host sends the stamp as a prefix of the string RunOptions::trace. That
// string suits the purpose because it reaches every resource, and because
// trivet never stores traces or compares them. The stamp's position in the
// trace is part of the wire format.

#ifndef TRIVET_SRC_PARTS_EMBED_NETWORK_STAMPS_H_
#define TRIVET_SRC_PARTS_EMBED_NETWORK_STAMPS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

inline constexpr size_t kStampDigits = 16;

inline std::string WithStamp(uint64_t stamp, const std::string& trace) {
  return absl::StrCat(absl::Hex(stamp, absl::kZeroPad16), trace);
}

// Returns the stamp and removes it from `trace`, so that only the user's own
// trace remains.
inline uint64_t TakeStamp(std::string* trace) {
  uint64_t stamp = 0;
  if (!absl::SimpleHexAtoi(trace->substr(0, kStampDigits), &stamp)) return 0;
  trace->erase(0, kStampDigits);
  return stamp;
}

// Hides the stamps from the user's observer.
class StamplessObserver final : public TxnObserver {
 public:
  // Installs this object in `*observer`, and forwards all events to the
  // observer that was there. Does nothing if `*observer` is null.
  void Replace(TxnObserver** observer) {
    if (*observer != nullptr) next_ = std::exchange(*observer, this);
  }

  void OnBegin(const ObservedTxn& txn) override { next_->OnBegin(Plain(txn)); }
  void OnVote(const ObservedTxn& txn, std::string_view participant,
              const Vote& vote) override {
    next_->OnVote(Plain(txn), participant, vote);
  }
  void OnDecision(const ObservedTxn& txn, std::optional<Decision> decision,
                  std::string_view reason) override {
    next_->OnDecision(Plain(txn), decision, reason);
  }
  void OnApplied(const ObservedTxn& txn,
                 std::string_view participant) override {
    next_->OnApplied(Plain(txn), participant);
  }
  void OnEnd(const ObservedTxn& txn) override { next_->OnEnd(Plain(txn)); }

 private:
  static ObservedTxn Plain(ObservedTxn txn) {
    TakeStamp(&txn.trace);
    return txn;
  }

  TxnObserver* next_ = nullptr;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_NETWORK_STAMPS_H_

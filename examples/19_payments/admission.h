// SPDX-License-Identifier: Apache-2.0
//
// The two checks that Payments makes before it authorizes. They keep useless
// holds off the customers' cards during a rush or an outage.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_ADMISSION_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_ADMISSION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "pool.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

// Tracks the checkouts that wait for a thread. Without a limit on that wait, a
// crowd would keep all threads busy with checkouts that have already been
// aborted. Thread-safe.
class WaitingCheckouts {
 public:
  // This time plus the HTTP timeout must stay below DatabasesOptions::patience.
  static constexpr absl::Duration kMaxWait = absl::Milliseconds(500);

  explicit WaitingCheckouts(const trivet::Executor* clock) : clock_(clock) {}

  void Add(const trivet::TxnId& id) {
    const std::scoped_lock lock(mutex_);
    deadlines_[id] = clock_->Now() + kMaxWait;
  }

  // Returns false if `id` has waited too long, or has been removed before.
  bool Remove(const trivet::TxnId& id) {
    const std::scoped_lock lock(mutex_);
    const auto entry = deadlines_.extract(id);
    return !entry.empty() && clock_->Now() <= entry.mapped();
  }

 private:
  const trivet::Executor* const clock_;
  std::mutex mutex_;
  std::map<trivet::TxnId, trivet::MonotonicTime> deadlines_;
};

// Limits the attempts to pay for one order with one card, because each attempt
// can leave a hold, and RunTransaction retries until its timeout. The attempts
// are counted in the table `payment`, so the limit applies across processes.
// Thread-safe.
class AttemptLimit {
 public:
  static constexpr size_t kMaxAttempts = 3;

  explicit AttemptLimit(Pool* pool) : pool_(pool) {}

  // Returns a no vote if the transaction `txn` must not send `request`.
  std::optional<trivet::Vote> Check(const std::string& txn,
                                    const std::string& order,
                                    const std::string& request) const {
    const auto earlier = pool_->Run(
        "SELECT floor(extract(epoch FROM now() - created)) FROM payment "
        "WHERE order_id = $1 AND request = $2 AND txn <> $3 "
        "AND (state IN ('unknown', 'authorized') OR "
        "     state = 'voided' AND created > now() - interval '1 minute') "
        "ORDER BY created DESC",
        {order, request, txn});
    if (!earlier.ok())
      return trivet::Vote::Failure(earlier.status().ToString());
    if (earlier->empty()) return std::nullopt;

    if (earlier->size() >= kMaxAttempts) {
      return trivet::Vote::Refusal(absl::StrCat(
          "order ", order, " has reached the limit of ", kMaxAttempts,
          " attempts on this card; try again in a minute, "
          "or use another card",
          LastError(order)));
    }

    // Each attempt adds a second to the pause, so that a short outage can end.
    const int64_t seconds_since_last = std::stoll(earlier->front().at(0));
    if (seconds_since_last >= static_cast<int64_t>(earlier->size()))
      return std::nullopt;
    return trivet::Vote::Conflict("it is too soon to retry order " + order +
                                  LastError(order));
  }

  // Remembers why an attempt has failed, so that Check can name the cause.
  void NoteError(const std::string& order, const absl::Status& error) {
    const std::scoped_lock lock(mutex_);
    if (errors_.size() >= 10000) errors_.clear();  // This bounds the memory.
    errors_[order] = error.ToString();
  }

 private:
  std::string LastError(const std::string& order) const {
    const std::scoped_lock lock(mutex_);
    const auto found = errors_.find(order);
    if (found == errors_.end()) return "";
    return "; the last attempt failed with " + found->second;
  }

  Pool* const pool_;
  mutable std::mutex mutex_;
  std::map<std::string, std::string> errors_;  // The key is the order.
};

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_ADMISSION_H_

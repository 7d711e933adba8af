// SPDX-License-Identifier: Apache-2.0
//
// Sale: a RequestMachine in virtual time, whose requests are all in one line.
// A *buyer* needs the line's row. A *basket* waits for some other row first,
// which stays locked, so its tries never reach the line's row.

#ifndef TRIVET_TESTS_TXN_SALE_MODEL_H_
#define TRIVET_TESTS_TXN_SALE_MODEL_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/request_machine.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {

class Sale {
 public:
  struct Options {
    // How long a buyer holds the row.
    absl::Duration hold = absl::Milliseconds(10);
    // A try gives up after waiting this long for a row, and names `obstacle`.
    absl::Duration lock_timeout = absl::Seconds(1);
    Vote::Obstacle obstacle = Vote::kHeldRow;
  };
  struct Buyers {
    int sent = 0;
    int served = 0;
    int tries = 0;
  };

  explicit Sale(Options options) : options_(options) {}

  void AddBuyer(absl::Duration timeout) {
    ++buyers_.sent;
    Submit(timeout);
  }
  void AddBasket() {
    baskets_.insert(calls_ + 1);
    Submit(absl::Seconds(30));
  }

  void Pass(absl::Duration time) {
    const MonotonicTime end = now_ + time;
    while (NextEvent() <= end) {
      now_ = NextEvent();
      if (!answers_.empty() && answers_.begin()->first == now_) {
        Step(std::move(answers_.extract(answers_.begin()).mapped()));
      } else {
        Step(Machine::Ticked{});
      }
    }
    now_ = end;
  }

  const Buyers& buyers() const { return buyers_; }

 private:
  using Machine = internal::RequestMachine;

  void Submit(absl::Duration timeout) {
    Step(Machine::Submitted{
        ++calls_, {"stock"}, now_ + timeout, absl::Seconds(5), "item"});
  }

  MonotonicTime NextEvent() const {
    if (answers_.empty()) return machine_.NextWakeup();
    return std::min(answers_.begin()->first, machine_.NextWakeup());
  }

  void Step(Machine::Event event) {
    Machine::Effects effects;
    machine_.Step(now_, std::move(event), &effects);
    for (const Machine::Try& attempt : effects.tries) Begin(attempt);
    for (const Machine::Finished& finished : effects.finished) {
      if (finished.result.ok()) ++buyers_.served;
    }
  }

  // Buyers get the row in the order of their tries.
  void Begin(const Machine::Try& attempt) {
    const bool is_buyer = baskets_.count(attempt.call) == 0;
    if (is_buyer) ++buyers_.tries;
    const MonotonicTime turn = std::max(now_, row_free_at_);
    internal::Outcome outcome = {{}, Decision::kAbort, "a row is locked"};
    MonotonicTime end = now_ + std::min(attempt.timeout, options_.lock_timeout);
    if (is_buyer && turn < end &&
        turn + options_.hold <= now_ + attempt.timeout) {
      outcome.decision = Decision::kCommit;
      end = row_free_at_ = turn + options_.hold;
    } else if (options_.lock_timeout < attempt.timeout) {
      outcome.obstacle = options_.obstacle;
    }
    answers_.emplace(end,
                     Machine::Answered{attempt.call, attempt.serial, outcome});
  }

  const Options options_;
  Machine machine_{/*seed=*/1, absl::InfiniteDuration()};
  MonotonicTime now_;
  MonotonicTime row_free_at_;
  uint64_t calls_ = 0;
  std::set<uint64_t> baskets_;
  std::multimap<MonotonicTime, Machine::Answered> answers_;
  Buyers buyers_;
};

// Sends `baskets` at once, and then two buyers a second for 20 s.
inline Sale::Buyers SellBesideBaskets(const Sale::Options& options, int baskets,
                                      absl::Duration buyers_timeout) {
  Sale sale(options);
  for (int i = 0; i < baskets; ++i) sale.AddBasket();
  for (int i = 0; i < 40; ++i) {
    sale.Pass(absl::Milliseconds(500));
    sale.AddBuyer(buyers_timeout);
  }
  sale.Pass(absl::Minutes(1));
  return sale.buyers();
}

}  // namespace trivet

#endif  // TRIVET_TESTS_TXN_SALE_MODEL_H_

// SPDX-License-Identifier: Apache-2.0
//
// ExpiryClock: the clock that decides when PostgresResource and SqliteResource
// delete their request keys and markers. Such a row expires once it is older
// than the retention.
//
// ExpiryClock follows the database's clock, but at a limited rate, because a
// jump of the database's clock would otherwise expire every row at once.
// ExpiryClock runs at most a tenth faster than real time. At each start of a
// process, it can also jump ahead by about a tenth of the retention.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_EXPIRY_CLOCK_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_EXPIRY_CLOCK_H_

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ExpiryClock {
 public:
  using Steady = std::chrono::steady_clock;

  // The retention is limited to 1,000 years, so that PostgreSQL's timestamps do
  // not overflow.
  explicit ExpiryClock(absl::Duration retention)
      : retention_(std::min(retention, absl::Hours(24 * 365 * 1000))) {}

  // Returns this clock's time minus the retention. Rows that were written
  // before the returned time have expired. `in_database` is the database's
  // current time. Unless `tables` is null, this clock's time is stored in
  // `tables` for the next process.
  absl::Time Cutoff(absl::Time in_database, Steady::time_point now,
                    SqlMarkers* tables) {
    const std::optional<absl::Time> stored =
        tables == nullptr ? std::nullopt : tables->ReadClock();
    const absl::Time time = Advance(in_database, now, stored);
    if (tables != nullptr &&
        (!stored || absl::AbsDuration(time - *stored) > kExpiryClockPrecision))
      tables->WriteClock(time);
    return time - retention_;
  }

 private:
  absl::Time Advance(absl::Time in_database, Steady::time_point now,
                     std::optional<absl::Time> stored) {
    const MutexLock lock(&mu_);
    absl::Time limit = absl::InfiniteFuture();
    if (time_.has_value()) {
      limit =
          *time_ + absl::FromChrono(now - read_at_) * (1 + kExpiryClockGain);
    } else if (stored.has_value()) {
      limit = *stored + kExpiryClockPrecision + retention_ * kExpiryClockGain;
    }
    read_at_ = now;
    return time_.emplace(std::min(in_database, limit));
  }

  const absl::Duration retention_;
  Mutex mu_;
  std::optional<absl::Time> time_ ABSL_GUARDED_BY(mu_);
  Steady::time_point read_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_EXPIRY_CLOCK_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_branch_limits.h"

#include <libpq-fe.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct BranchLimit {
  // SHOW gives a number with a unit from "ms" to "d", or "0" for no timeout.
  bool IsMetBy(const std::string& shown) const {
    absl::Duration time;
    return absl::ParseDuration(absl::StrReplaceAll(shown, {{"min", "m"}}),
                               &time) &&
           time > absl::ZeroDuration() && time <= absl::Milliseconds(millis);
  }
  std::string Set(const std::string& value) const {
    return absl::StrCat("SET LOCAL ", name, " = ", value, "; ");
  }
  std::string Impose() const {
    return Set(
        absl::StrCat(millis - (jitter == 0 ? 0 : RandomSeed() % jitter)));
  }

  const char* name;
  uint32_t millis;
  uint32_t jitter;
};

// lock_timeout has jitter, so that one side of a deadlock gives up first and
// the other succeeds.
constexpr BranchLimit kBranchLimits[] = {
    {"lock_timeout", 5500, 1000},
    {"idle_in_transaction_session_timeout", 60000, 0}};

}  // namespace

PostgresBranchLimits::Kept PostgresBranchLimits::Guess(
    const PGconn* connection) {
  const MutexLock lock(&mu_);
  const auto found = kept_.find(connection);
  return found == kept_.end() ? Kept() : found->second;
}

std::string PostgresBranchLimits::Sql(Kept guess) {
  std::string sql;
  for (size_t i = 0; i < guess.size(); ++i) {
    absl::StrAppend(&sql, "SHOW ", kBranchLimits[i].name, "; ",
                    guess[i] ? "" : kBranchLimits[i].Impose());
  }
  return sql;
}

std::string PostgresBranchLimits::Correct(
    const PGconn* connection, Kept guess,
    const std::vector<std::string>& shown) {
  std::string sql;
  Kept kept;
  for (size_t i = 0; i < kept.size(); ++i) {
    const BranchLimit& limit = kBranchLimits[i];
    kept[i] = i < shown.size() && limit.IsMetBy(shown[i]);
    if (kept[i] != guess[i])
      sql += kept[i] ? limit.Set(SqlLiteral(shown[i])) : limit.Impose();
  }
  if (kept == guess) return sql;
  constexpr size_t kConnectionsMax = 4096;
  const MutexLock lock(&mu_);
  if (kept_.size() >= kConnectionsMax) kept_.clear();
  kept_[connection] = kept;
  return sql;
}

std::string ShortenLockWaitsSql(absl::Duration answer_timeout) {
  return absl::Substitute(
      "CASE WHEN current_setting('lock_timeout')::interval NOT "
      "BETWEEN '1 ms' AND '$0 ms' THEN set_config('lock_timeout', '$0', true) "
      "END",
      LockWaitMillis(answer_timeout));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

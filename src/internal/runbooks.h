// SPDX-License-Identifier: Apache-2.0
//
// The names of the pages in src/manual/runbooks. An error or a log event that
// means one of those incidents ends with " (runbook: NAME)". An ordinary error,
// such as a timeout under contention, names no runbook.

#ifndef TRIVET_SRC_INTERNAL_RUNBOOKS_H_
#define TRIVET_SRC_INTERNAL_RUNBOOKS_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace runbook {

inline constexpr char kLockStuck[] = "lock-stuck";
inline constexpr char kLockStoreDown[] = "lock-store-down";
inline constexpr char kLockStoreLost[] = "lock-store-lost";
inline constexpr char kJobSkipped[] = "job-skipped";

inline constexpr char kDatabaseBranchStuck[] = "database-branch-stuck";
inline constexpr char kDatabaseFailOver[] = "database-fail-over";
inline constexpr char kDatabaseLost[] = "database-lost";
inline constexpr char kCommitPointLost[] = "commit-point-lost";

inline constexpr char kRequestStuck[] = "request-stuck";
inline constexpr char kCoordinatorLogLost[] = "coordinator-log-lost";
inline constexpr char kCoordinatorLogRestored[] = "coordinator-log-restored";
inline constexpr char kParticipantDataLost[] = "participant-data-lost";
inline constexpr char kRoleMoved[] = "role-moved";
inline constexpr char kParticipantGone[] = "participant-gone";

inline constexpr char kOwnServerDiskLost[] = "own-server-disk-lost";
inline constexpr char kOwnServerRepairByHand[] = "own-server-repair-by-hand";
inline constexpr char kShardNodeDown[] = "shard-node-down";
inline constexpr char kShardTableLost[] = "shard-table-lost";
inline constexpr char kShardLastCopyLost[] = "shard-last-copy-lost";
// RocksDbStore consists of public headers, so it repeats this name.
inline constexpr char kRocksDbDamaged[] = "rocksdb-damaged";

}  // namespace runbook

inline constexpr char kRunbookPrefix[] = " (runbook: ";

// Removes each " (runbook: NAME)" from `message`. Returns the first one, or "".
inline std::string TakeRunbook(std::string* message) {
  std::string first;
  for (size_t begin = message->find(kRunbookPrefix); begin != std::string::npos;
       begin = message->find(kRunbookPrefix, begin)) {
    const size_t end = message->find(')', begin);
    if (end == std::string::npos) break;
    if (first.empty()) first = message->substr(begin, end + 1 - begin);
    message->erase(begin, end + 1 - begin);
  }
  return first;
}

inline std::string WithoutRunbook(std::string message) {
  TakeRunbook(&message);
  return message;
}

// For a message that quotes another error: moves that error's runbook, if it
// names one, to the end.
inline std::string WithRunbookLast(std::string message) {
  const std::string quoted = TakeRunbook(&message);
  return std::move(message) + quoted;
}

// Makes `message` end with exactly one runbook. If `message` quotes an error
// that names a runbook, that runbook is closer to the cause and replaces
// `name`.
inline std::string WithRunbook(const char* name, std::string message) {
  return WithRunbookLast(std::move(message) + kRunbookPrefix + name + ")");
}

// The same for the message of `status`. OK stays OK.
inline absl::Status WithRunbook(const char* name, const absl::Status& status) {
  if (status.ok()) return status;
  return WithMessage(status, WithRunbook(name, std::string(status.message())));
}

// Formats a message about lost data. An embed::Host has its own advice, which
// it passes as `own_remedy`. If that is not null, it replaces both `remedy` and
// the runbook.
inline std::string DescribeLoss(const char* runbook, const std::string& cause,
                                const char* remedy, const char* own_remedy) {
  return own_remedy != nullptr ? cause + own_remedy
                               : WithRunbook(runbook, cause + remedy);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_RUNBOOKS_H_

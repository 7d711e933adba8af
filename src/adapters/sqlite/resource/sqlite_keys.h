// SPDX-License-Identifier: Apache-2.0
//
// SqliteKeys: the request keys of a SqliteResource. A key is in trivet_branch
// while its branch is prepared, in trivet_request once it has committed, and in
// trivet_refusal once it was refused.
//
// After a statement has failed, a method's result is meaningless, so the caller
// must check the session's status.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_KEYS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_KEYS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SqliteKeys {
 public:
  // Does not own its arguments. `markers` is null if the term keeps none.
  explicit SqliteKeys(SqlSession* sql, SqlMarkers* markers = nullptr)
      : sql_(*sql), markers_(markers) {}

  // Returns the vote for a request whose key has committed or was refused, and
  // otherwise nullopt. REQUIRES: no branch is prepared with the key.
  std::optional<Vote> VoteOnRepeat(const SqlValue& key, const SqlValue& work);

  // See Resource::FindKey.
  absl::StatusOr<std::optional<std::string>> FindResult(const SqlValue& key);

  void AddCommit(const SqlValue& key, const SqlValue& work,
                 const SqlValue& result);

  // Stores `refusal` unless the key is in use, and returns the vote.
  Vote AddRefusal(const SqlValue& key, const SqlValue& work,
                  const Vote& refusal);

  // Deletes one batch of the keys that are older than `cutoff`. Returns whether
  // more may remain.
  bool DeleteExpired(absl::Time cutoff);

 private:
  bool IsPrepared(const SqlValue& key);
  int64_t EarliestSeconds();
  bool DeleteBatch(const char* statement, absl::Time cutoff);

  SqlSession& sql_;
  SqlMarkers* const markers_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_KEYS_H_

// SPDX-License-Identifier: Apache-2.0
//
// ResourceDatabase: lets a Resource, such as a SqliteResource or a folder of
// files, take part in a DatabaseTransaction. It needs no Participant and no
// log. Do not also give the resource to a Participant, because the Participant
// would abort the work that DatabaseTransactions have prepared in the resource.
// PostgresResource and SqliteResource refuse to be used in both ways; see
// Resource::JoinDatabases.
//
// Recovery counts DatabasesOptions::patience from the time when it first finds
// a branch in Resource::ListPrepared. It calls Resource::Apply for up to 8
// transactions at once. While it waits for the resource, it goes on finishing
// the prepared branches of the other databases.
//
// If a transaction aborts before the resource has voted, because another branch
// has failed or the vote has timed out, the resource gets a call of
// Resource::InterruptAbortedBranch. After a vote with Vote::kOverload,
// RunTransaction pauses for up to 2 s before it tries again.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_DATABASES_RESOURCE_DATABASE_H_
#define TRIVET_ADAPTERS_DATABASES_RESOURCE_DATABASE_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT ResourceDatabase : public Database {
 public:
  // The limit in bytes for the `work` of Add. Keep the work short, because it
  // is also stored in the database row that records the transaction's commit.
  static constexpr size_t kWorkSizeMax = size_t{64} << 10;

  // `name` must be unique and the same after a restart: up to 90 letters,
  // digits, '.', '_' and '-'. Does not own `resource`. A call to the resource
  // fails if it takes longer than `timeout`.
  ResourceDatabase(const std::string& name, Resource* resource,
                   absl::Duration timeout = absl::Seconds(5));

  // Adds this resource to `txn`. When `txn` commits, the resource prepares and
  // applies the work. Fails like DatabaseTransaction::Join, and with
  // kInvalidArgument if `work` is too long.
  absl::Status Add(std::string work, DatabaseTransaction* txn);

  // The log normally has only the code of an error from Resource::Apply,
  // because the message may quote the work. If the message contains nothing
  // private, report AllowInLog(error) instead, and the log shows it.
  static absl::Status AllowInLog(absl::Status error);

  const std::string& id() const override { return id_; }
  absl::Status EnsureId() override;
  bool can_prepare() const override { return true; }
  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override;
  absl::Status Finish(const TxnId& txn, Decision decision,
                      const std::string& receipt) override;
  internal::ResourceCalls* InternalResourceCalls() override;

 private:
  class Part;
  const std::string id_;
  const std::shared_ptr<internal::ResourceCalls> calls_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_DATABASES_RESOURCE_DATABASE_H_

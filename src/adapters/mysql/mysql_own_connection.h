// SPDX-License-Identifier: Apache-2.0
// MysqlOwnConnection: the connection that a MysqlDatabase opens for itself,
// mainly for recovery. It also reads and remembers the database's identity.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_OWN_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_OWN_CONNECTION_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/mutex.h"
#include "src/io/primary_watch.h"
#include "src/parts/databases/shared_call.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct MysqlIdentity {
  std::string stored;  // The id in the table trivet_identity.

  // The id is "mysql.STORED.HASH", where HASH is a hash of the database's name.
  // XA RECOVER covers the whole server, so a copy of a database on the same
  // server needs a different id.
  std::string id;
};

// Returns ".HASH", which ends the id of a database with that name.
std::string IdSuffix(const std::string& database);

class MysqlOwnConnection {
 public:
  // With `create`, the first connection adds the tables and the identity.
  MysqlOwnConnection(std::shared_ptr<const MysqlTarget> target, bool create);

  // Connects to learn the identity, unless that is known. identity() is empty
  // until this has succeeded.
  absl::Status Identify();
  const MysqlIdentity& identity() const;
  const MysqlTarget& target() const { return *target_; }

  // Describes the latest connection. The answer can change if the database
  // moves between MySQL and MariaDB.
  bool is_mariadb() const { return is_mariadb_; }

  // These work like the methods of MysqlConnection. RunAtCurrentAddress calls
  // FollowAddress before Run.
  uint64_t generation() const { return generation_; }
  MysqlReply Run(const std::string& sql);
  MysqlReply Read(const std::string& sql);
  MysqlReply RunAtCurrentAddress(const std::string& sql);
  std::vector<MysqlReply> RunEach(const std::vector<std::string>& requests);

  // Returns once the disk and the required replicas have every earlier write.
  // This takes a write, which concurrent callers share.
  absl::Status Sync();

  // Returns kPermissionDenied if this user may not write decisions. The
  // database can then be a branch, but not the commit point.
  absl::Status CheckDecisionRights();

  // Fails if trivet_identity has changed.
  absl::Status CheckIdentity();
  // Fails if the server did not sync its commits at the last CheckIdentity.
  absl::Status CheckDurable() const;

  // Fails unless this connection leads to the server whose kMysqlInstance is
  // `instance`, and that server still has the known identity.
  absl::Status CheckPeer(const std::string& instance);

  // Whether CheckPeer would succeed without asking the server.
  bool IsAt(const std::string& instance);

  // Records that a write got no answer. The write may still be waiting for a
  // replica, which uses up one of the server's connections. So CheckPeer fails
  // until that wait has ended.
  void NoteLostWrite() { has_lost_write_ = true; }

  // These change each row with a statement of its own. With a list of keys, the
  // server may scan the table, and would then wait for the rows of prepared
  // branches. RunForEach runs `statement` with each key appended.
  //
  // DeleteOld works for about 0.25 s, in one process at a time. Each call that
  // leaves old rows behind gives the next call 0.25 s more, up to 3 s.
  absl::Status RunForEach(const std::string& statement,
                          const std::vector<std::string>& keys);
  absl::Status Delete(const MysqlTable& table,
                      const std::vector<std::string>& keys);
  absl::Status DeleteOld(const MysqlTable& table, const char* time_column);

 private:
  MysqlReply InLane(absl::FunctionRef<MysqlReply(MysqlConnection&)> call);
  absl::Status SetUp(MysqlQuery& query, bool is_durable);
  absl::Status SetUpIdentity(MysqlQuery& query);

  const std::shared_ptr<const MysqlTarget> target_;
  const bool create_;
  MysqlIdentity identity_;  // Written once, before `is_identified_`.
  // For each table, how many calls of DeleteOld in a row have left old rows.
  std::atomic<int> branches_behind_{0};
  std::atomic<int> decisions_behind_{0};
  std::atomic<bool> is_identified_{false};
  // Set if the server now has another identity than `identity_`.
  std::atomic<bool> is_replaced_{false};
  std::atomic<bool> has_lost_write_{false};
  std::atomic<bool> may_decide_{false};
  std::atomic<bool> is_mariadb_{false};
  std::atomic<bool> is_durable_{true};
  std::atomic<uint64_t> generation_{0};
  SharedCall sync_;
  Mutex mu_;
  // Describes the server that gave the last answer.
  ServerView view_ ABSL_GUARDED_BY(mu_);
  const std::shared_ptr<MysqlLanes> lane_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_OWN_CONNECTION_H_

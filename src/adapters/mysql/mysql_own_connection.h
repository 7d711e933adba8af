// SPDX-License-Identifier: Apache-2.0
//
// MysqlOwnConnection: the connection through which a MysqlDatabase recovers,
// and the database's identity.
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
#include "src/databases/shared_call.h"
#include "src/internal/mutex.h"
#include "src/io/primary_watch.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct MysqlIdentity {
  std::string stored;  // The row of trivet_identity.

  // "mysql.STORED.HASH", with a hash of the database's name. XA RECOVER covers
  // the whole server, so a copy beside its original needs another id.
  std::string id;
};

// Returns ".HASH", which ends the id of a database with that name.
std::string IdSuffix(const std::string& database);

class MysqlOwnConnection {
 public:
  // With `create`, the first connection adds the tables and the identity.
  MysqlOwnConnection(std::shared_ptr<const MysqlTarget> target, bool create);

  // Connects, unless the identity is known. It is empty until then.
  absl::Status Identify();
  const MysqlIdentity& identity() const;
  const MysqlTarget& target() const { return *target_; }

  // Of the latest connection. A move can change the product.
  bool is_mariadb() const { return is_mariadb_; }

  // See MysqlConnection.
  uint64_t generation() const { return generation_; }
  MysqlReply Run(const std::string& sql);
  MysqlReply Read(const std::string& sql);
  MysqlReply RunAtCurrentAddress(const std::string& sql);
  std::vector<MysqlReply> RunEach(const std::vector<std::string>& requests);

  // Returns once the disk and the required replicas have every earlier write.
  // Threads share one write for that.
  absl::Status Sync();

  // kPermissionDenied: this user can only be a branch.
  absl::Status CheckDecisionRights();

  // Fails if trivet_identity has changed.
  absl::Status CheckIdentity();
  // Fails if the server did not sync its commits at the last CheckIdentity.
  absl::Status CheckDurable() const;

  // Fails unless this connection leads to the server with that kMysqlInstance,
  // and has found the known identity there.
  absl::Status CheckPeer(const std::string& instance);

  // Whether CheckPeer would succeed without asking the server.
  bool IsAt(const std::string& instance);

  // A write had no answer. It may still wait for a replica, and use up one of
  // the server's connections, so CheckPeer fails until it has ended.
  void NoteLostWrite() { has_lost_write_ = true; }

  // These change each row with a statement of its own. Even for a list of keys,
  // the server may scan, and then waits for the rows of prepared branches.
  // DeleteOld works for about 0.25 s, in one process at a time. Each call that
  // leaves rows behind gives the next one that much more, up to 3 s. RunForEach
  // appends a key to `statement`.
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
  std::atomic<int> branches_behind_{0};  // For DeleteOld.
  std::atomic<int> decisions_behind_{0};
  std::atomic<bool> is_identified_{false};
  std::atomic<bool> is_replaced_{false};  // The server has another identity.
  std::atomic<bool> has_lost_write_{false};
  std::atomic<bool> may_decide_{false};
  std::atomic<bool> is_mariadb_{false};
  std::atomic<bool> is_durable_{true};
  std::atomic<uint64_t> generation_{0};
  SharedCall sync_;
  Mutex mu_;
  ServerView view_ ABSL_GUARDED_BY(mu_);  // Of the last answer.
  const std::shared_ptr<MysqlLanes> lane_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_OWN_CONNECTION_H_

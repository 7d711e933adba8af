// SPDX-License-Identifier: Apache-2.0
//
// MysqlConnection: one of trivet's own connections, which blocks. It connects
// when it is used, to the first listed server that is writable.
//
// Thread safety: thread-compatible. Use it in a lane, whose thread blocks the
// SIGPIPE that a write with TLS can raise.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_CONNECTION_H_

#include <mysql.h>

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/internal/fork_generation.h"
#include "src/io/answer_timeout.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/store/lanes.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// SQL for whether a reported commit survives a power loss, and what to say if
// it does not.
inline constexpr char kMysqlIsDurable[] =
    "(@@innodb_flush_log_at_trx_commit IN (1, 3) AND "
    "(CONCAT(@@log_bin) IN ('0', 'OFF') OR @@sync_binlog = 1))";
inline constexpr char kMysqlNotDurable[] =
    "the server can lose reported commits in a crash; set "
    "innodb_flush_log_at_trx_commit = 1, and with a binary log sync_binlog = 1";

// MariaDB spells the value "OFF", and MySQL "0".
inline constexpr char kMysqlIsWritable[] =
    "CONCAT(@@read_only) IN ('0', 'OFF')";

// A read-only server answers reads, and lets an administrator write. On one,
// this first statement fails with ER_WRONG_VALUE_FOR_VAR, and `sql` does not
// run.
inline std::string IfWritable(const std::string& sql) {
  return absl::StrCat("SET autocommit = IF(", kMysqlIsWritable, ", 1, 2); ",
                      sql);
}

// What all connections of one store share.
struct MysqlTarget {
  // kInvalidArgument: an option is invalid.
  static absl::StatusOr<std::shared_ptr<const MysqlTarget>> Of(
      const MysqlOptions& options);

  MysqlOptions options;
  std::vector<Endpoint> endpoints;
  std::string name;  // Such as "shop (MySQL at HOST:PORT)".

  // Until a server has accepted a connection, closed ports or unknown names are
  // a permanent error: the address is probably wrong.
  mutable std::atomic<bool> is_address_trusted{false};
};

class MysqlConnection {
 public:
  // Runs on each new connection. An error rejects the server.
  using SetUp = std::function<absl::Status(MysqlQuery& query, bool is_durable)>;

  MysqlConnection(std::shared_ptr<const MysqlTarget> target, SetUp set_up);

  // Runs statements with ';' between them, until one fails. Each commits on its
  // own, unless the first is START TRANSACTION and the last COMMIT. They run at
  // READ COMMITTED, and wait for a row for at most 1 s. `changed`
  // counts the rows that an UPDATE matched. Errors name the server.
  MysqlReply Run(const std::string& sql);

  // See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit);

 private:
  absl::Status Connect();
  void Try(const Dialer::Winner& server);
  bool LogIn(const Dialer::Winner& server);
  absl::Status Prepare();
  void DropIfStale();

  const std::shared_ptr<const MysqlTarget> target_;
  const SetUp set_up_;
  Dialer dialer_;
  AnswerTimeout timeout_;
  std::unique_ptr<MYSQL, void (*)(MYSQL*)> mysql_;
  MonotonicTime used_at_;
};

using MysqlLanes = Lanes<MysqlConnection>;

// The lanes keep `target`, so a forked child does not wait for its log's
// thread.
inline std::shared_ptr<MysqlLanes> MakeMysqlLanes(
    size_t count, const std::shared_ptr<const MysqlTarget>& target,
    const MysqlConnection::SetUp& set_up) {
  return MakeForkSafe<MysqlLanes>(
      count, target->options.answer_timeout, [target, set_up] {
        return std::make_unique<MysqlConnection>(target, set_up);
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_CONNECTION_H_

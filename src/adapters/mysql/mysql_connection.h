// SPDX-License-Identifier: Apache-2.0
// MysqlConnection: a blocking connection that trivet opens for its own use. It
// connects on first use, to whichever of the listed servers is the primary.
//
// Thread safety: thread-compatible. Use it on a thread of Lanes, because those
// threads block the SIGPIPE that a write with TLS can raise.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_primary.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/fork_generation.h"
#include "src/io/answer_timeout.h"
#include "src/io/dialer.h"
#include "src/io/primary_watch.h"
#include "src/store/lanes.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// This payload marks the error of a connection with
// MysqlTarget::Use::kInspection that has reached a read-only server.
inline constexpr char kMysqlReadOnlyPayload[] = "trivet/read-only";

// An SQL condition for whether a reported commit survives a power loss, and the
// error message for a server where it does not.
inline constexpr char kMysqlIsDurable[] =
    "(@@innodb_flush_log_at_trx_commit IN (1, 3) AND "
    "(CONCAT(@@log_bin) IN ('0', 'OFF') OR @@sync_binlog = 1))";
inline constexpr char kMysqlNotDurable[] =
    "the server can lose reported commits in a crash; set "
    "innodb_flush_log_at_trx_commit = 1, and with a binary log sync_binlog = 1";

// Prefixes `sql` with a statement that fails with ER_WRONG_VALUE_FOR_VAR on a
// read-only server, so that `sql` does not run there. Such a server would
// otherwise answer reads, and let an administrator write.
inline std::string IfWritable(const std::string& sql) {
  return absl::StrCat("SET autocommit = IF(", kMysqlIsWritable, ", 1, 2); ",
                      sql);
}

class MysqlConnection {
 public:
  // Runs on each new connection. An error rejects the server.
  using SetUp = std::function<absl::Status(MysqlQuery& query, bool is_durable)>;

  MysqlConnection(std::shared_ptr<const MysqlTarget> target, SetUp set_up);

  // Runs statements with ';' between them, until one fails. Each commits on its
  // own, unless the first is START TRANSACTION and the last COMMIT. They run at
  // READ COMMITTED, and wait for a row for at most 1 s. `changed`
  // counts the rows that an UPDATE matched. Errors name the server.
  MysqlReply Run(const std::string& sql) { return Exchange(IfWritable(sql)); }

  // Like Run, but with MysqlTarget::Use::kReplica, the statements may also run
  // on a read-only server.
  MysqlReply Read(const std::string& sql);

  // Calls Run for each of these idempotent requests, but sends many in one
  // round trip. Sets `replies`, unless it returns an error that concerns the
  // whole connection.
  MysqlReply RunEach(std::vector<std::string> requests,
                     std::vector<MysqlReply>* replies);

  // Close makes the next request reconnect. FollowAddress does so only if the
  // address now leads to another server. It checks that at most once a second,
  // unless `is_urgent` is set.
  void Close();
  void FollowAddress(bool is_urgent);

  // Describes the server that was most recently accepted.
  const ServerView& view() const { return view_; }

  // See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit);

 private:
  MysqlReply Exchange(const std::string& sql);
  MysqlReply ExchangeWith(absl::FunctionRef<MysqlReply(MysqlQuery&)> ask,
                          bool sets_transaction);
  void EndTransaction();
  absl::Status Connect();
  void Try(const Dialer::Winner& server);
  absl::Status Prepare(const Dialer::Winner& server, bool* is_refused);
  void DropIfStale();

  const std::shared_ptr<const MysqlTarget> target_;
  const SetUp set_up_;
  Dialer dialer_;
  AnswerTimeout timeout_;
  MysqlHandle mysql_{nullptr, nullptr};
  size_t endpoint_ = 0;
  ServerView view_;
  MonotonicTime followed_at_ = MonotonicTime::InfinitePast();
  MonotonicTime used_at_;
};

using MysqlLanes = Lanes<MysqlConnection>;

// The lanes share ownership of `target`. A forked child never destroys them, so
// it does not wait for the thread of the target's log, which it lacks.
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

// SPDX-License-Identifier: Apache-2.0
//
// MysqlQuery: runs statements on a connection of libmariadb, within a timeout.
// The connection may be the user's, so no statement relies on its settings.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_QUERY_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_QUERY_H_

#include <mysql.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/store/skipped_checks.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Group Replication refuses new transactions with this error during a planned
// change of the primary.
inline constexpr unsigned kMysqlPrimaryIsChanging = 4094;

// The time at which the statement began, in microseconds since 1970.
inline constexpr char kMysqlNow[] =
    "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))";

// trivet chooses its SQL dialect by the version in the server's greeting, but a
// proxy sends a greeting of its own.
inline constexpr char kMysqlVersionAdvice[] =
    "; a proxy must announce the server's own version (in ProxySQL, set "
    "mysql-server_version)";

// Returns an SQL literal that means `bytes` under every character set and
// sql_mode.
TRIVET_EXPORT std::string MysqlBytes(std::string_view bytes);

// Returns a list of such literals, for use with IN. REQUIRES: `values` is not
// empty.
std::string MysqlList(const std::vector<std::string>& values);

// Whether the last reply says that a transaction is open.
bool IsInTransaction(MYSQL* connection);
bool HasAutocommit(MYSQL* connection);

struct MysqlReply {
  static constexpr size_t kSizeMax = size_t{16} << 20;

  // Returns a reply with the connection's last error.
  static MysqlReply FailureOf(MYSQL* connection);

  // These return a column of the first row. They return "" or 0 if the value is
  // NULL, or if there is no row.
  std::string Text(size_t column) const;
  uint64_t Number(size_t column) const;
  // Like Text for ASCII, even if the connection's results are UTF-16 or UTF-32.
  std::string Ascii(size_t column) const;

  // Whether the server or a proxy lacks the statement, or forbids it.
  bool IsRefusal() const {
    return absl::IsUnimplemented(status) || absl::IsPermissionDenied(status);
  }

  absl::Status status;
  unsigned error = 0;    // The number of the server's or the library's error.
  bool is_lost = false;  // The connection is closed.

  // `rows` comes from the last statement that returned a result set. The other
  // two fields come from the last statement that did not.
  std::vector<std::vector<std::string>> rows = {};
  uint64_t changed = 0;
  uint64_t insert_id = 0;
};

// While a MysqlDeadline exists, this thread waits for `connection` only until
// the timeout. libmariadb then closes the connection.
class MysqlDeadline {
 public:
  MysqlDeadline(MYSQL* connection, absl::Duration timeout);
  ~MysqlDeadline();
  MysqlDeadline(const MysqlDeadline&) = delete;
  MysqlDeadline& operator=(const MysqlDeadline&) = delete;

  // Gives each reply the whole timeout. This is for a login, which consists of
  // several round trips.
  void ApplyToEachReply() { is_for_each_reply_ = true; }

  // Like MysqlReply::FailureOf, but reports a timeout as such.
  MysqlReply Failure() const;
  bool has_passed() const { return has_passed_; }

 private:
  static int Wait(my_socket socket, my_bool is_read, int);

  MYSQL* const connection_;
  const absl::Duration timeout_;
  const MonotonicTime until_;
  void* users_wait_ = nullptr;
  int socket_flags_ = -1;  // The flags to restore, or -1 if none were changed.
  bool has_passed_ = false;
  bool is_for_each_reply_ = false;
};

class MysqlQuery {
 public:
  MysqlQuery(MYSQL* connection, absl::Duration timeout,
             SkippedChecks* skipped = nullptr)
      : connection_(connection), timeout_(timeout), skipped_(skipped) {}

  // Each Send needs one Await. Several may be in flight.
  void Send(const std::string& sql);
  MysqlReply Await();

  MysqlReply Run(const std::string& sql) {
    Send(sql);
    return Await();
  }

  // Like Run, and records in `skipped` whether the server has refused `check`.
  MysqlReply RunCheck(const ServerCheck& check, const std::string& sql);

  // Like Run, for a connection with CLIENT_MULTI_STATEMENTS. If a commit's wait
  // for a replica is killed, MariaDB reports success, but does not run the next
  // statement. So this appends a statement, and fails if that statement is not
  // answered.
  MysqlReply RunToEnd(const std::string& sql);

  // Calls RunToEnd for each request, but sends many in one round trip. An error
  // does not stop the later requests.
  std::vector<MysqlReply> RunEachToEnd(
      const std::vector<std::string>& requests);

  // Closes the socket. The server then keeps a prepared branch, and rolls back
  // a branch that is not prepared.
  void HangUp();

  MYSQL* connection() const { return connection_; }

 private:
  bool ReadResult(MysqlReply* reply, size_t* size);

  MYSQL* const connection_;
  const absl::Duration timeout_;
  SkippedChecks* const skipped_;
  int in_flight_ = 0;
  bool skips_last_ = false;
  MysqlReply unsent_;  // Why the last Send failed.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_QUERY_H_

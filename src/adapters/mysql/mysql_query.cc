// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_query.h"

#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_tls.h"
#include "src/internal/status.h"
#include "src/internal/strings.h"
#include "src/io/poll_loop.h"
#include "src/store/skipped_checks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// This is thread-local because libmariadb passes no user data to its wait
// function.
thread_local MysqlDeadline* current_deadline = nullptr;

unsigned StatusFlags(MYSQL* connection) {
  unsigned flags = 0;
  mariadb_get_info(connection, MARIADB_CONNECTION_SERVER_STATUS, &flags);
  return flags;
}

absl::Status MysqlError(unsigned error, const std::string& text) {
  constexpr unsigned kNeedsTls = 3159;
  constexpr unsigned kLockedInMysql = 3118;
  constexpr unsigned kOtherHostgroupInProxySql = 9006;
  constexpr unsigned kSharedConnectionInRouter = 4501;
  switch (error) {
    case ER_ACCESS_DENIED_ERROR:
    case ER_ACCESS_DENIED_NO_PASSWORD_ERROR:
    case ER_MUST_CHANGE_PASSWORD:
    case ER_MUST_CHANGE_PASSWORD_LOGIN:
    case ER_ACCOUNT_HAS_BEEN_LOCKED:
    case ER_NOT_SUPPORTED_AUTH_MODE:
    case ER_PLUGIN_IS_NOT_LOADED:
    case CR_AUTH_PLUGIN_CANNOT_LOAD:
    case CR_PLUGIN_NOT_ALLOWED:
    case kLockedInMysql:
    case kNeedsTls:
      return absl::UnauthenticatedError(text);
    case ER_DBACCESS_DENIED_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR:
      return absl::PermissionDeniedError(
          text +
          "; trivet needs SELECT, INSERT, UPDATE and DELETE on its tables in "
          "this database, and CREATE while one is missing");
    case ER_SPECIFIC_ACCESS_DENIED_ERROR:
    case ER_PROCACCESS_DENIED_ERROR:
    case ER_NOT_ALLOWED_COMMAND:
    case ER_HOST_NOT_PRIVILEGED:
      return absl::PermissionDeniedError(text);
    case ER_BAD_DB_ERROR:
      return Permanent(
          absl::NotFoundError(text + "; check the name, or create it"));
    case ER_BAD_FIELD_ERROR:
    case ER_FEATURE_DISABLED:
    case ER_NOT_SUPPORTED_YET:
    case ER_PARSE_ERROR:
    case ER_SP_DOES_NOT_EXIST:
    case ER_SYNTAX_ERROR:
    case ER_UNKNOWN_STORAGE_ENGINE:
    case ER_BINLOG_STMT_MODE_AND_ROW_ENGINE:
      return absl::UnimplementedError(text);
    case ER_UNKNOWN_SYSTEM_VARIABLE:
      return absl::UnimplementedError(text + kMysqlVersionAdvice);
    case kOtherHostgroupInProxySql:
      return absl::UnimplementedError(
          text + "; route all statements of this user to the primary");
    case kSharedConnectionInRouter:
      return absl::UnimplementedError(
          text + "; use a port of MySQL Router without connection sharing");
    // Vitess uses this number for syntax errors, but also for transient errors.
    case ER_UNKNOWN_ERROR:
      if (!absl::StrContains(text, "syntax error at position"))
        return absl::UnavailableError(text);
      return absl::UnimplementedError(
          text + "; trivet needs MySQL or MariaDB itself, and not Vitess");
    case ER_TOO_LONG_KEY:
      return absl::UnimplementedError(
          text + "; trivet's tables need an innodb_page_size of at least 16k");
    case ER_NET_PACKET_TOO_LARGE:
      return absl::InvalidArgumentError(text + "; raise it to 4 MiB");
    case ER_DISK_FULL:
    case ER_RECORD_FILE_FULL:
      return absl::ResourceExhaustedError(text);
    case CR_VERSION_ERROR:
    case CR_MALFORMED_PACKET:
    case CR_NET_PACKET_TOO_LARGE:
      return Permanent(absl::UnavailableError(
          text + "; the reply is not from MySQL; check the address"));
    case CR_SSL_CONNECTION_ERROR:
      if (absl::StrContains(text, "Validation of SSL server certificate") ||
          absl::StrContains(text, kWrongMysqlHost)) {
        return Permanent(absl::UnavailableError(
            text +
            "; the certificate is not for this host name. For one "
            "that MySQL has made itself, use ssl-mode=VERIFY_CA"));
      }
      if (absl::StrContains(absl::AsciiStrToLower(text), "certificate") ||
          absl::StrContains(text, "SSL is required"))
        return Permanent(absl::UnavailableError(text));
      [[fallthrough]];
    default:
      return absl::UnavailableError(text);
  }
}

}  // namespace

std::string MysqlBytes(std::string_view bytes) {
  return absl::StrCat("X'", absl::BytesToHexString(Sv(bytes)), "'");
}

std::string MysqlList(const std::vector<std::string>& values) {
  std::string list = "(";
  for (const std::string& value : values)
    absl::StrAppend(&list, MysqlBytes(value), ",");
  list.back() = ')';
  return list;
}

bool IsInTransaction(MYSQL* connection) {
  return (StatusFlags(connection) & SERVER_STATUS_IN_TRANS) != 0;
}

bool HasAutocommit(MYSQL* connection) {
  return (StatusFlags(connection) & SERVER_STATUS_AUTOCOMMIT) != 0;
}

MysqlReply MysqlReply::FailureOf(MYSQL* connection) {
  constexpr unsigned kIdleInMysql8 = 4031;
  const unsigned error = Mariadb().error_number(connection);
  return {MysqlError(error, absl::StrCat(Mariadb().error(connection),
                                         " (error ", error, ")")),
          error,
          Mariadb().get_socket(connection) < 0 || error == CR_SERVER_LOST ||
              error == CR_SERVER_GONE_ERROR || error == kIdleInMysql8};
}

std::string MysqlReply::Text(size_t column) const {
  return rows.empty() || column >= rows[0].size() ? "" : rows[0][column];
}

std::string MysqlReply::Ascii(size_t column) const {
  std::string text = Text(column);
  text.erase(std::remove(text.begin(), text.end(), '\0'), text.end());
  return text;
}

uint64_t MysqlReply::Number(size_t column) const {
  uint64_t number = 0;
  return absl::SimpleAtoi(Ascii(column), &number) ? number : 0;
}

MysqlDeadline::MysqlDeadline(MYSQL* connection, absl::Duration timeout)
    : connection_(connection),
      timeout_(timeout),
      until_(PollLoop::Now() + timeout) {
  current_deadline = this;
  mysql_get_optionv(connection, MARIADB_OPT_IO_WAIT,
                    static_cast<void*>(&users_wait_));
  mysql_optionsv(connection, MARIADB_OPT_IO_WAIT, &Wait);
  // With TLS, the socket is made non-blocking. libmariadb would otherwise block
  // in the socket instead of calling Wait.
  if (Mariadb().get_ssl_cipher(connection) == nullptr) return;
  socket_flags_ = fcntl(Mariadb().get_socket(connection), F_GETFL);
  fcntl(Mariadb().get_socket(connection), F_SETFL, socket_flags_ | O_NONBLOCK);
}

MysqlDeadline::~MysqlDeadline() {
  if (socket_flags_ >= 0)
    fcntl(Mariadb().get_socket(connection_), F_SETFL, socket_flags_);
  mysql_optionsv(connection_, MARIADB_OPT_IO_WAIT, users_wait_);
  current_deadline = nullptr;
}

int MysqlDeadline::Wait(my_socket socket, my_bool is_read, int) {
  const PollLoop::Wait wait = {
      socket, static_cast<int16_t>(is_read != 0 ? POLLIN : POLLOUT),
      current_deadline->is_for_each_reply_
          ? PollLoop::Now() + current_deadline->timeout_
          : current_deadline->until_};
  current_deadline->has_passed_ = !PollLoop::Block(wait);
  return current_deadline->has_passed_ ? 0 : 1;
}

MysqlReply MysqlDeadline::Failure() const {
  if (!has_passed_) return MysqlReply::FailureOf(connection_);
  return {
      absl::UnavailableError("no answer for " + absl::FormatDuration(timeout_)),
      CR_SERVER_LOST, true};
}

void MysqlQuery::Send(const std::string& sql) {
  const MysqlDeadline deadline(connection_, timeout_);
  if (Mariadb().send_query(connection_, sql.data(), sql.size()) == 0) {
    ++in_flight_;
  } else {
    unsent_ = deadline.Failure();
  }
}

MysqlReply MysqlQuery::Await() {
  if (in_flight_ == 0) return unsent_;
  --in_flight_;
  const MysqlDeadline deadline(connection_, timeout_);
  MysqlReply reply;
  size_t size = 0;
  bool is_ok = Mariadb().read_query_result(connection_) == 0 &&
               ReadResult(&reply, &size);
  while (is_ok && Mariadb().more_results(connection_) != 0)
    is_ok =
        Mariadb().next_result(connection_) == 0 && ReadResult(&reply, &size);
  if (size <= MysqlReply::kSizeMax) return is_ok ? reply : deadline.Failure();
  return {absl::DataLossError("the reply has more than 16 MiB, the limit"), 0,
          true};
}

MysqlReply MysqlQuery::RunCheck(const ServerCheck& check,
                                const std::string& sql) {
  MysqlReply reply = Run(sql);
  if (skipped_ != nullptr && !reply.is_lost)
    skipped_->Note(check, reply.status);
  return reply;
}

MysqlReply MysqlQuery::RunToEnd(const std::string& sql) {
  return std::move(RunEachToEnd({sql}).front());
}

std::vector<MysqlReply> MysqlQuery::RunEachToEnd(
    const std::vector<std::string>& requests) {
  // The requests in flight must fit into the socket's buffer. Otherwise client
  // and server could both block in a write.
  constexpr size_t kInFlightMax = 64;
  skips_last_ = mariadb_connection(connection_) != 0;
  std::vector<MysqlReply> replies;
  while (replies.size() < requests.size()) {
    const size_t end = std::min(replies.size() + kInFlightMax, requests.size());
    for (size_t i = replies.size(); i < end; ++i)
      Send(skips_last_ ? requests[i] + "; DO 0" : requests[i]);
    while (replies.size() < end) {
      replies.push_back(Await());
      if (replies.back().is_lost)
        replies.resize(requests.size(), MysqlReply(replies.back()));
    }
  }
  skips_last_ = false;
  return replies;
}

bool MysqlQuery::ReadResult(MysqlReply* reply, size_t* size) {
  if (Mariadb().field_count(connection_) == 0) {
    if (skips_last_ && Mariadb().more_results(connection_) == 0) return true;
    reply->changed = Mariadb().affected_rows(connection_);
    reply->insert_id = Mariadb().insert_id(connection_);
    return true;
  }
  const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> result(
      Mariadb().use_result(connection_), Mariadb().free_result);
  if (result == nullptr) return false;
  reply->rows.clear();
  while (MYSQL_ROW values = Mariadb().fetch_row(result.get())) {
    const auto* const sizes = Mariadb().fetch_lengths(result.get());
    std::vector<std::string>& row = reply->rows.emplace_back();
    for (size_t i = 0; i < Mariadb().num_fields(result.get()); ++i) {
      row.emplace_back(values[i] == nullptr ? "" : values[i], sizes[i]);
      *size += sizeof(std::string) + sizes[i];
    }
    if (*size <= MysqlReply::kSizeMax) continue;
    // Without the cancel, freeing the result would read all remaining rows.
    mariadb_cancel(connection_);
    return false;
  }
  return Mariadb().error_number(connection_) == 0;
}

// After the cancel, this reads until libmariadb notices the closed socket, even
// if unread rows come first. libmariadb then no longer writes to the socket.
void MysqlQuery::HangUp() {
  // The result is ignored, because it is not 0 even on success.
  mariadb_cancel(connection_);
  const MysqlDeadline deadline(connection_, timeout_);
  while (Mariadb().get_socket(connection_) >= 0)
    mysql_net_read_packet(connection_);
  // mysql_stmt_close would wait forever for further results if this flag stayed
  // set.
  connection_->server_status &= ~unsigned{SERVER_MORE_RESULTS_EXIST};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

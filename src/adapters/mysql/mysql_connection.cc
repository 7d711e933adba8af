// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_connection.h"

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_primary.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/status.h"
#include "src/io/assumptions.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"
#include "src/io/socket.h"
#include "src/store/skipped_checks.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Proxies forget idle connections despite TCP keep-alives, so a connection that
// has been idle this long is tested before its use. It is not simply replaced,
// because the server may refuse new logins.
constexpr absl::Duration kIdleMax = absl::Seconds(20);

// These settings override the server's defaults and its init_connect. Those
// could otherwise keep a transaction open, stop the clock, truncate a name,
// replace an engine, hide rows, or end a statement early. wait_timeout limits
// how long a frozen client keeps its locks.
constexpr char kSessionSettings[] =
    "ROLLBACK AND NO CHAIN NO RELEASE; SET NAMES utf8mb4; "
    "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE; "
    "SET autocommit = 1, completion_type = 0, timestamp = DEFAULT, "
    "sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', "
    "sql_select_limit = 18446744073709551615, sql_safe_updates = 0, "
    "sql_big_selects = 1, sql_auto_is_null = 0, unique_checks = 1, "
    "foreign_key_checks = 1, group_concat_max_len = 1024, "
    "innodb_lock_wait_timeout = 1, lock_wait_timeout = 1, wait_timeout = 60, ";
constexpr char kMariadbSettings[] =
    "max_statement_time = 0, idle_transaction_timeout = 0, "
    "idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0";
constexpr char kMysqlSettings[] = "max_execution_time = 0";

constexpr ServerCheck kDurabilityCheck = {
    "that commits are durable",
    "a crash may lose a lease; let this user read "
    "innodb_flush_log_at_trx_commit, log_bin and sync_binlog"};
constexpr ServerCheck kWaitingCommitsCheck = {
    "whether commits wait for a replica",
    "such commits can use up the server's connections; let this user read "
    "information_schema.processlist"};

// Returns whether the server is known to sync its commits.
absl::StatusOr<bool> SetUpSession(MysqlQuery& query, SkippedChecks& skipped) {
  const bool is_mariadb = mariadb_connection(query.connection()) != 0;
  const std::string settings = absl::StrCat(
      kSessionSettings, is_mariadb ? kMariadbSettings : kMysqlSettings);
  const MysqlReply reply =
      query.Run(absl::StrCat(settings, "; SELECT ", kMysqlIsDurable));
  if (reply.IsRefusal()) {
    // The durability check may be skipped, but the settings are required. So
    // they are sent again without the check.
    const MysqlReply alone = query.Run(settings);
    if (!alone.status.ok()) return alone.status;
  }
  if (!reply.status.ok() && !reply.IsRefusal()) return reply.status;
  skipped.Note(kDurabilityCheck, reply.status);
  return reply.Number(0) == 1;
}

bool SaysReadOnly(const MysqlReply& reply) {
  return reply.error == ER_WRONG_VALUE_FOR_VAR ||  // See IfWritable.
         reply.error == ER_OPTION_PREVENTS_STATEMENT ||
         reply.error == ER_READ_ONLY_MODE || reply.error == ER_OPEN_AS_READONLY;
}

// Fails while an earlier commit waits for a replica. Such a commit keeps its
// connection on the server after its client has left. If more of them piled up,
// no connection would be left for the replica.
absl::Status CheckNoCommitWaits(MysqlQuery& query, absl::Duration timeout) {
  const MysqlReply waiting = query.RunCheck(
      kWaitingCommitsCheck,
      absl::StrCat("SELECT COUNT(*) FROM information_schema.processlist WHERE "
                   "state LIKE "
                   "'Waiting for semi-sync ACK%' AND time >= ",
                   std::max<int64_t>(
                       absl::ToInt64Seconds(timeout - absl::Seconds(1)), 1)));
  if (waiting.is_lost) return waiting.status;
  if (waiting.Number(0) == 0) return absl::OkStatus();
  return absl::UnavailableError(
      "an earlier commit still waits for a semi-synchronous replica; start the "
      "replica, or switch semi-synchronous replication off");
}

absl::Status ReadOnlyError(MysqlTarget::Use use) {
  absl::Status error = absl::UnavailableError(
      "the server is read-only, like a replica; a listed primary must be up, "
      "and a proxy must send reads there too");
  if (use == MysqlTarget::Use::kInspection)
    error.SetPayload(kMysqlReadOnlyPayload, absl::Cord());
  return error;
}

}  // namespace

MysqlConnection::MysqlConnection(std::shared_ptr<const MysqlTarget> target,
                                 SetUp set_up)
    : target_(std::move(target)),
      set_up_(std::move(set_up)),
      dialer_(target_->name, target_->endpoints, Dialer::Goal::kUntestedAddress,
              CredentialSource::Of(target_->options), target_->options.log),
      timeout_(target_->options.answer_timeout) {}

MysqlReply MysqlConnection::Read(const std::string& sql) {
  return target_->use == MysqlTarget::Use::kReplica ? Exchange(sql) : Run(sql);
}

MysqlReply MysqlConnection::RunEach(std::vector<std::string> requests,
                                    std::vector<MysqlReply>* replies) {
  for (std::string& sql : requests) sql = IfWritable(sql);
  const auto ask = [&](MysqlQuery& query) {
    *replies = query.RunEachToEnd(requests);
    for (MysqlReply& reply : *replies) {
      if (reply.is_lost || SaysReadOnly(reply)) return reply;
      reply.status = Unmarked(dialer_.Named(reply.status));
    }
    return MysqlReply();
  };
  return ExchangeWith(ask, /*sets_transaction=*/false);
}

MysqlReply MysqlConnection::Exchange(const std::string& sql) {
  return ExchangeWith([&](MysqlQuery& query) { return query.RunToEnd(sql); },
                      absl::StrContains(sql, " TRANSACTION"));
}

MysqlReply MysqlConnection::ExchangeWith(
    absl::FunctionRef<MysqlReply(MysqlQuery&)> ask, bool sets_transaction) {
  DropIfStale();
  for (int attempt = 0;; ++attempt) {
    if (const absl::Status connected = Connect(); !connected.ok())
      return {connected, 0, true};
    MysqlQuery query(mysql_.get(), timeout_.At(PollLoop::Now()));
    MysqlReply reply = ask(query);
    used_at_ = PollLoop::Now();
    const bool has_not_run = reply.error == ER_WRONG_VALUE_FOR_VAR;
    if (has_not_run) reply.status = ReadOnlyError(target_->use);
    // A missing table also drops the connection, because the set-up of the next
    // connection creates or reports the table.
    if (reply.is_lost || SaysReadOnly(reply) ||
        reply.error == ER_NO_SUCH_TABLE) {
      mysql_ = nullptr;
      timeout_.OnConnectionLost(used_at_);
      dialer_.AvoidWinner();
      dialer_.Lost(reply.status, used_at_);
    } else if (IsInTransaction(mysql_.get()) ||
               (!reply.status.ok() && sets_transaction)) {
      EndTransaction();
    }
    reply.status = dialer_.Named(reply.status);
    if (!has_not_run || attempt > 0) return reply;
  }
}

// The ROLLBACK also clears a SET TRANSACTION whose next statement has failed.
void MysqlConnection::EndTransaction() {
  MysqlQuery query(mysql_.get(), timeout_.At(PollLoop::Now()));
  if (!query.Run("ROLLBACK").status.ok()) Close();
}

void MysqlConnection::Close() {
  mysql_ = nullptr;
  dialer_.Restart();
}

void MysqlConnection::FollowAddress(bool is_urgent) {
  if (mysql_ == nullptr ||
      (!is_urgent && PollLoop::Now() < followed_at_ + kAddressCheckLasts))
    return;
  const PrimaryWatch::Probes all =
      MysqlProbes(*target_, CredentialSource::Of(target_->options));
  if (!target_->watch->RecheckAddress(view_, all[endpoint_]).ok()) Close();
  followed_at_ = PollLoop::Now();
}

void MysqlConnection::ShortenTimeout(absl::Duration limit) {
  timeout_.Shorten(limit, PollLoop::Now());
}

// Closes the connection if it is no longer usable. Input that arrives between
// requests means that the server has closed it.
void MysqlConnection::DropIfStale() {
  if (mysql_ == nullptr) return;
  pollfd input = {Mariadb().get_socket(mysql_.get()), POLLIN, 0};
  const MonotonicTime now = PollLoop::Now();
  const absl::Status fit =
      poll(&input, 1, 0) != 0
          ? absl::UnavailableError("the server has closed it")
          : target_->watch->Recheck(view_, now, [this] {
              return MysqlProbes(*target_,
                                 CredentialSource::Of(target_->options));
            });
  if (!fit.ok()) dialer_.Lost(fit, now);
  const absl::Duration patience = std::min(timeout_.At(now), absl::Seconds(1));
  if (!fit.ok() ||
      (now - used_at_ >= kIdleMax &&
       !MysqlQuery(mysql_.get(), patience).Run("DO 0").status.ok()))
    Close();
}

absl::Status MysqlConnection::Connect() {
  const absl::Duration timeout = target_->options.answer_timeout;
  while (mysql_ == nullptr) {
    const std::optional<Dialer::Winner> server =
        dialer_.Advance(PollLoop::Now(), timeout);
    if (server.has_value()) Try(*server);
    const absl::Status& failed = dialer_.status();
    if (failed.ok()) {
      if (mysql_ == nullptr) PollLoop::Block(dialer_.Next());
    } else if (target_->is_address_trusted || !dialer_.was_refused()) {
      return failed;
    } else {
      return Permanent(absl::UnavailableError(absl::StrCat(
          failed.message(), "; check the address, or set wait_for_server")));
    }
  }
  return absl::OkStatus();
}

// Connects to `server`. Leaves `mysql_` null unless the server is usable.
void MysqlConnection::Try(const Dialer::Winner& server) {
  const absl::Duration timeout = target_->options.answer_timeout;
  mysql_ = NewMysqlHandle();
  MysqlReply login;
  bool is_slow = false;
  {
    MysqlDeadline deadline(mysql_.get(), std::min(timeout, dialer_.patience()));
    deadline.ApplyToEachReply();
    if (!target_->LogIn(mysql_.get(), target_->endpoints[server.endpoint],
                        server))
      login = deadline.Failure();
    is_slow = deadline.has_passed();
  }
  if (login.error == CR_CONNECTION_ERROR) {
    // libmariadb's message has only a useless errno, so it is replaced. The
    // exception is an error that the server sent before the TLS handshake.
    if (!absl::StrContains(login.status.message(), "Received error packet")) {
      mysql_ = nullptr;
      return dialer_.Unreachable(
          absl::UnavailableError("cannot connect to the server"),
          PollLoop::Now());
    }
  } else if (login.error != CR_UNKNOWN_HOST) {
    // A TLS error is permanent only on the first connection. Later, it may just
    // mean that the certificate files are being updated.
    const bool is_first = !target_->is_address_trusted.exchange(true);
    if (is_first && login.error == CR_SSL_CONNECTION_ERROR)
      login.status = Permanent(login.status);
  }
  bool is_refused = false;
  const absl::Status status =
      login.status.ok() ? Prepare(server, &is_refused) : login.status;
  if (status.ok()) {
    KeepTcpAlive(Mariadb().get_socket(mysql_.get()));
    dialer_.Established();
    return dialer_.Confirm();
  }
  mysql_ = nullptr;
  if (is_refused) return dialer_.Refused(status, PollLoop::Now());
  if (is_slow && dialer_.patience() < timeout)
    return dialer_.Postpone(PollLoop::Now());
  dialer_.Rejected(status, PollLoop::Now());
}

absl::Status MysqlConnection::Prepare(const Dialer::Winner& server,
                                      bool* is_refused) {
  // Older servers lose prepared branches, or lack NOWAIT.
  const bool is_mariadb = mariadb_connection(mysql_.get()) != 0;
  if (Mariadb().get_server_version(mysql_.get()) <
      (is_mariadb ? 100502 : 80000)) {
    return absl::UnimplementedError(absl::StrCat(
        "the server has the version ", Mariadb().get_server_info(mysql_.get()),
        "; trivet needs MySQL 8 or MariaDB 10.5.2", kMysqlVersionAdvice));
  }
  MysqlQuery query(mysql_.get(), target_->options.answer_timeout,
                   target_->skipped.get());
  const absl::StatusOr<bool> is_durable =
      SetUpSession(query, *target_->skipped);
  if (!is_durable.ok()) return is_durable.status();
  absl::StatusOr<ServerView> view =
      ViewMysqlServer(query, target_->endpoints[server.endpoint]);
  if (!view.ok()) return view.status();
  if (view->is_writable) {
    if (target_->use == MysqlTarget::Use::kStore) {
      absl::Status free =
          CheckNoCommitWaits(query, target_->options.answer_timeout);
      if (!free.ok()) return free;
    }
    absl::Status admitted =
        AdmitMysqlPrimary(*target_, server.credentials.password, query, &*view);
    *is_refused = !admitted.ok();
    if (*is_refused) return admitted;
  } else if (target_->use != MysqlTarget::Use::kReplica) {
    return ReadOnlyError(target_->use);
  }
  endpoint_ = server.endpoint;
  view_ = *std::move(view);
  return set_up_(query, *is_durable);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

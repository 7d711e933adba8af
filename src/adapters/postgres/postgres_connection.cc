// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_connection.h"

#include <libpq-fe.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/random.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// Whatever the role, the database or another user of the session prefers. On
// READ COMMITTED an upsert sees the row that it waited for; above it fails.
constexpr char kBegin[] = "BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE";

constexpr char kCommit[] = "COMMIT";
constexpr char kCommitSoon[] = "SET LOCAL synchronous_commit TO off";

// Until the end of the transaction, or of the session if it is {own}; answers
// which one it is. {row}: how long to wait for a row that somebody keeps
// locked, in ms, while others wait behind it; {us}: for us, in s. If we vanish
// in the middle, what we have locked is free soon after that, and not when TCP
// gives up by itself, which takes two hours.
constexpr char kSettings[] = R"sql(
SELECT pg_catalog.pg_backend_pid(),
  pg_catalog.set_config(name, value, pg_catalog.pg_backend_pid() <> {own})
FROM (VALUES
  ('synchronous_commit', 'on'),
  ('search_path', 'pg_catalog'),
  ('lock_timeout', '{row}'),
  ('idle_in_transaction_session_timeout', '{us}s'),
  ('tcp_keepalives_idle', '{us}'),
  ('tcp_keepalives_interval', '1'),
  ('tcp_keepalives_count', '5')) AS settings (name, value))sql";

std::string Settings(int own_session, absl::Duration answer_timeout) {
  const int64_t row = absl::ToInt64Milliseconds(answer_timeout / 10);
  const int64_t us = absl::ToInt64Seconds(answer_timeout);
  return absl::StrReplaceAll(
      kSettings, {{"{own}", absl::StrCat(own_session)},
                  {"{row}", absl::StrCat(std::max<int64_t>(row, 1))},
                  {"{us}", absl::StrCat(std::max<int64_t>(us, 1))}});
}

// There is no such prepared statement.
constexpr std::string_view kUnknownName = "26000";

// Whether what was there when we greeted is not there any more: the table, or,
// behind a pooler, the primary or the session.
bool IsAnotherServer(std::string_view sqlstate) {
  return sqlstate == "42P01" || sqlstate == "3F000" || sqlstate == "25006" ||
         sqlstate == "0A000" || sqlstate == kUnknownName;
}

}  // namespace

PostgresConnection::PostgresConnection(const PostgresTarget* target,
                                       const std::string& greeting)
    : target_(*target),
      greeting_(greeting),
      settings_(Settings(/*own_session=*/0, target->answer_timeout)),
      client_id_(RandomSeed()) {
  RefreshHosts();
}

void PostgresConnection::Close() {
  PQfinish(std::exchange(connection_, nullptr));
  state_ = State::kDown;
  send_error_ = absl::OkStatus();
  syncs_due_ = 0;
  due_.clear();
  results_.clear();
  prepared_.clear();
}

absl::Status PostgresConnection::Lose(const absl::Status& why,
                                      MonotonicTime now) {
  if (is_up()) {
    dialer_->Lost(why, now);
  } else {
    dialer_->Rejected(why, now);
  }
  Close();
  return dialer_->Named(why);
}

// --- Connecting --------------------------------------------------------------

// A service file may have been edited to name a new primary.
void PostgresConnection::RefreshHosts() {
  PostgresTarget::Hosts hosts = target_.ListHosts();
  if (hosts.endpoints != hosts_.endpoints) {
    dialer_ = std::make_unique<Dialer>(target_.name, hosts.endpoints,
                                       Dialer::Goal::kAddress);
  }
  hosts_ = std::move(hosts);
}

absl::Status PostgresConnection::Dial(const Dialer::Winner& winner) {
  connection_ = target_.Connect(hosts_, winner);
  if (connection_ == nullptr) return absl::ResourceExhaustedError("no memory");
  PQsetNoticeReceiver(connection_, HearNotice, this);  // Or it prints.
  PQsetErrorVerbosity(connection_, PQERRORS_VERBOSE);
  if (PQstatus(connection_) == CONNECTION_BAD) return ConnectError(connection_);
  state_ = State::kDialing;
  events_ = POLLOUT;
  return absl::OkStatus();
}

absl::Status PostgresConnection::PollDial() {
  switch (PQconnectPoll(connection_)) {
    case PGRES_POLLING_OK:
      return Greet();
    case PGRES_POLLING_READING:
      events_ = POLLIN;
      return absl::OkStatus();
    case PGRES_POLLING_WRITING:
      events_ = POLLOUT;
      return absl::OkStatus();
    default:
      return ConnectError(connection_);
  }
}

absl::Status PostgresConnection::Greet() {
  state_ = State::kGreeting;
  const int own_session = is_pooled_ ? 0 : PQbackendPID(connection_);
  const std::string greeting =
      absl::StrCat(greeting_, Settings(own_session, target_.answer_timeout));
  if (PQsetnonblocking(connection_, 1) != 0 ||
      PQsendQuery(connection_, greeting.c_str()) != 1) {
    return Broken("cannot send");
  }
  return Flush();
}

// And is up when it is over.
absl::Status PostgresConnection::HearGreeting() {
  while (PQisBusy(connection_) == 0) {
    const PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) {
      if (PQenterPipelineMode(connection_) != 1) return Broken("cannot begin");
      state_ = State::kUp;
      events_ = POLLIN;
      return absl::OkStatus();
    }
    const ExecStatusType status = PQresultStatus(result.get());
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
      return StatusOf(result.get());
    }
    // The last one counts.
    const bool has_value =
        PQntuples(result.get()) > 0 && PQnfields(result.get()) > 0;
    has_own_session_ = has_value && !is_pooled_ &&
                       PQgetvalue(result.get(), 0, 0) ==
                           absl::StrCat(PQbackendPID(connection_));
  }
  return absl::OkStatus();
}

// --- Talking -----------------------------------------------------------------

void PostgresConnection::Run(
    const std::vector<const PostgresStatement*>& statements,
    Durability durability, MonotonicTime now) {
  error_ = absl::OkStatus();
  committed_ = false;
  warning_.clear();
  heard_at_ = now;
  bool sent = Send({kBegin, {}}, /*is_own=*/true);
  if (!has_own_session_) {
    sent = sent && Send({settings_.c_str(), {}}, /*is_own=*/true);
  }
  if (durability == Durability::kSoon) {
    sent = sent && Send({kCommitSoon, {}}, /*is_own=*/true);
  }
  for (const PostgresStatement* const statement : statements) {
    sent = sent && Send(*statement, /*is_own=*/false);
  }
  sent = sent && PQpipelineSync(connection_) == 1 &&
         Send({kCommit, {}}, /*is_own=*/true) &&
         PQpipelineSync(connection_) == 1;
  statements_ = statements.size();
  syncs_due_ = 2;
  send_error_ = sent ? Flush() : Broken("cannot send");
}

// What has values, or is our own, is asked often: where the session is ours
// alone it is prepared there once, which takes most of its time. No other
// client's statement has the name, should a pooler pass for a server.
bool PostgresConnection::Send(const PostgresStatement& statement, bool is_own) {
  const PostgresArguments arguments(statement.values);
  const int count = static_cast<int>(statement.values.size());
  if (!has_own_session_ || (count == 0 && !is_own)) {
    due_.push_back({is_own, nullptr});
    return PQsendQueryParams(connection_, statement.sql, count,
                             arguments.types.data(), arguments.bytes.data(),
                             arguments.sizes.data(), arguments.formats.data(),
                             /*resultFormat=*/1) == 1;
  }
  const auto [at, is_new] = prepared_.try_emplace(statement.sql);
  if (is_new) {
    at->second = absl::StrCat("trivet_", client_id_, "_", next_name_++);
    due_.push_back({/*is_own=*/true, statement.sql});
    if (PQsendPrepare(connection_, at->second.c_str(), statement.sql, count,
                      arguments.types.data()) != 1) {
      return false;
    }
  }
  due_.push_back({is_own, nullptr});
  return PQsendQueryPrepared(connection_, at->second.c_str(), count,
                             arguments.bytes.data(), arguments.sizes.data(),
                             arguments.formats.data(), /*resultFormat=*/1) == 1;
}

absl::Status PostgresConnection::Flush() {
  const int left = PQflush(connection_);
  if (left < 0) return Broken("cannot send");
  events_ = left == 0 ? POLLIN : POLLIN | POLLOUT;
  return absl::OkStatus();
}

absl::Status PostgresConnection::Broken(const char* otherwise) const {
  const absl::Status status = ConnectError(connection_);
  return status.message().empty() ? absl::UnavailableError(otherwise) : status;
}

// PostgreSQL commits at home and only warns if the wait for its standby was
// cancelled: that is not what was asked for.
void PostgresConnection::HearNotice(void* self, const PGresult* notice) {
  if (SqlStateOf(notice) != "01000") return;
  static_cast<PostgresConnection*>(self)->warning_ =
      std::string(StatusOf(notice).message());
}

absl::Status PostgresConnection::HearResults(Progress* progress) {
  if (syncs_due_ == 0) return absl::OkStatus();
  int ends = 0;
  while (syncs_due_ > 0 && PQisBusy(connection_) == 0) {
    PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) {  // The end of one statement's results.
      if (++ends > 1) return Broken("it answers less than was asked");
      continue;
    }
    ends = 0;
    if (PQresultStatus(result.get()) == PGRES_PIPELINE_SYNC) {
      --syncs_due_;
      continue;
    }
    if (PQstatus(connection_) == CONNECTION_BAD) return Broken("it is gone");
    if (due_.empty()) return Broken("it answers more than was asked");
    absl::Status status = Hear(std::move(result));
    if (!status.ok()) return status;
  }
  if (syncs_due_ == 0) progress->outcome = Conclude();
  return absl::OkStatus();
}

// The next of the results that are due.
absl::Status PostgresConnection::Hear(PostgresResult result) {
  const Due due = due_.front();
  due_.pop_front();
  const ExecStatusType status = PQresultStatus(result.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) {
    // COMMIT is the last. Of a transaction that has failed it is "ROLLBACK".
    if (due_.empty()) {
      committed_ = std::string_view(PQcmdStatus(result.get())) == "COMMIT";
    }
    if (!due.is_own) results_.push_back(std::move(result));
    return absl::OkStatus();
  }
  if (due.prepares != nullptr) prepared_.erase(due.prepares);
  if (status == PGRES_PIPELINE_ABORTED) return absl::OkStatus();
  const std::string sqlstate = SqlStateOf(result.get());
  if (sqlstate == kUnknownName) is_pooled_ = true;
  if (IsAnotherServer(sqlstate)) {
    return absl::UnavailableError(StatusOf(result.get()).message());
  }
  error_.Update(StatusOf(result.get()));
  return absl::OkStatus();
}

PostgresConnection::Outcome PostgresConnection::Conclude() {
  Outcome outcome;
  outcome.results = std::exchange(results_, {});
  const bool complete = due_.empty() && outcome.results.size() == statements_;
  if (committed_ && complete && error_.ok() && warning_.empty()) {
    dialer_->Confirm();
    return outcome;
  }
  outcome.undone = !committed_ && !error_.ok();
  outcome.status = error_;
  if (!warning_.empty()) outcome.status = absl::UnavailableError(warning_);
  outcome.status.Update(absl::UnavailableError("it has not said that it did"));
  return outcome;
}

void PostgresConnection::HearNotifications(Progress* progress) {
  while (true) {
    const std::unique_ptr<PGnotify, void (*)(void*)> notification(
        PQnotifies(connection_), PQfreemem);
    if (notification == nullptr) return;
    progress->notified.emplace_back(notification->relname);
  }
}

PollLoop::Wait PostgresConnection::Next() const {
  if (state_ == State::kDown) return dialer_->Next();
  PollLoop::Wait wait;
  wait.fd = PQsocket(connection_);
  wait.events = static_cast<short>(events_);  // NOLINT(google-runtime-int)
  wait.until =
      heard_at_ + (is_idle() ? KeepAliveInterval(target_.answer_timeout)
                             : target_.answer_timeout);
  if (!send_error_.ok()) wait.until = MonotonicTime::InfinitePast();
  return wait;
}

PostgresConnection::Progress PostgresConnection::Advance(int events,
                                                         MonotonicTime now) {
  Progress progress;
  absl::Status status = send_error_;
  if (!status.ok()) {
    // And nothing more.
  } else if (state_ == State::kDown) {
    RefreshHosts();
    const auto winner = dialer_->Advance(now, target_.answer_timeout);
    if (!winner.has_value()) return progress;
    heard_at_ = now;
    status = Dial(*winner);
  } else if (events != 0) {
    heard_at_ = now;
    if (state_ == State::kDialing) {
      status = PollDial();
    } else {
      if (PQconsumeInput(connection_) != 1) status = Broken("it is gone");
      if (status.ok()) status = Flush();
      if (status.ok() && state_ == State::kGreeting) {
        status = HearGreeting();
      } else if (status.ok()) {
        status = HearResults(&progress);
        HearNotifications(&progress);
      }
    }
  }
  if (status.ok() && state_ != State::kDown && !is_idle() &&
      now >= heard_at_ + target_.answer_timeout) {
    status = absl::UnavailableError(absl::StrCat(
        "no answer for ", absl::FormatDuration(target_.answer_timeout)));
  }
  if (!status.ok()) {
    progress.lost = Lose(status, now);
  } else if (is_idle() &&
             now >= heard_at_ + KeepAliveInterval(target_.answer_timeout)) {
    Run({}, Durability::kSoon, now);  // An empty transaction writes nothing.
  }
  return progress;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_connection.h"

#include <libpq-fe.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_primary.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/random.h"
#include "src/io/background_call.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// At READ COMMITTED an upsert sees the row that it waited for; at stricter
// levels it fails. The statement omits READ WRITE, which would allow grants on
// a former primary that its operator has made read-only.
constexpr char kBegin[] = "BEGIN ISOLATION LEVEL READ COMMITTED";

constexpr char kCommitSql[] = "COMMIT";
constexpr char kAsyncCommit[] = "SET LOCAL synchronous_commit TO off";

// Applies the settings and returns the session's process id. The settings last
// for the session if that id is {own}, and otherwise only for the transaction.
//
// synchronous_commit is exactly on. With remote_apply, a standby that replays
// slowly would delay renewals.
//
// {lock_wait_ms} limits the wait for a locked row, because the whole batch
// waits with it. {idle_seconds} limits how long the server waits for this
// client. Without it, a client that vanished mid-transaction would keep its row
// locks until TCP gives up, after two hours.
constexpr char kSettings[] = R"sql(
SELECT pg_catalog.pg_backend_pid(),
  pg_catalog.set_config(name, value, pg_catalog.pg_backend_pid() <> {own})
FROM (VALUES
  ('synchronous_commit', 'on'),
  ('client_min_messages', 'warning'),
  ('search_path', 'pg_catalog'),
  ('lock_timeout', '{lock_wait_ms}'),
  ('idle_in_transaction_session_timeout', '{idle_seconds}s'),
  ('tcp_keepalives_idle', '{idle_seconds}'),
  ('tcp_keepalives_interval', '1'),
  ('tcp_keepalives_count', '5')) AS settings (name, value))sql";

std::string Settings(int own_session, absl::Duration answer_timeout) {
  const int64_t wait_ms = absl::ToInt64Milliseconds(answer_timeout / 10);
  const int64_t seconds = absl::ToInt64Seconds(answer_timeout);
  return absl::StrReplaceAll(
      kSettings,
      {{"{own}", absl::StrCat(own_session)},
       {"{lock_wait_ms}", absl::StrCat(std::max<int64_t>(wait_ms, 1))},
       {"{idle_seconds}", absl::StrCat(std::max<int64_t>(seconds, 1))}});
}

// The SQLSTATE for a prepared statement that does not exist.
constexpr std::string_view kUnknownName = "26000";

// Whether the error shows that something has disappeared since the handshake.
// That can be the table or, behind a pooler, the primary or the session.
bool NeedsReconnect(std::string_view sqlstate) {
  return sqlstate == "42P01" || sqlstate == "3F000" || sqlstate == "25006" ||
         sqlstate == "0A000" || sqlstate == kUnknownName;
}

}  // namespace

PostgresConnection::PostgresConnection(const PostgresTarget* target,
                                       const std::string& setup_sql)
    : target_(*target),
      setup_sql_(setup_sql),
      settings_(Settings(/*own_session=*/0, target->answer_timeout)),
      check_standbys_(CheckStandbysSql(target->answer_timeout)),
      client_id_(RandomSeed()),
      hosts_(target->ListHosts()),
      dialer_(target->name, hosts_.endpoints, Dialer::Goal::kAddress,
              target->credentials, target->log),
      answer_timeout_(target->answer_timeout) {}

void PostgresConnection::Close() {
  PQfinish(std::exchange(connection_, nullptr));
  survey_ = nullptr;
  state_ = State::kDown;
  send_error_ = absl::OkStatus();
  syncs_due_ = 0;
  pending_.clear();
  results_.clear();
  prepared_.clear();
  has_replicated_ = false;
  may_reserve_ = false;
}

absl::Status PostgresConnection::Disconnect(const absl::Status& why,
                                            MonotonicTime now) {
  if (is_up()) {
    dialer_.Lost(why, now);
    answer_timeout_.OnConnectionLost(now);
  } else if (state_ == State::kSurveying) {
    dialer_.Refused(why, now);
  } else if (now >= PostponeAt()) {
    dialer_.Postpone(now);
  } else {
    dialer_.Rejected(why, now);
  }
  Close();
  return dialer_.Named(why);
}

// --- Connecting --------------------------------------------------------------

// Reads the list of hosts again, because a service file may have been edited to
// name a new primary.
void PostgresConnection::RefreshHosts() {
  if (dialer_.in_round()) return;
  PostgresTarget::Hosts hosts = target_.ListHosts();
  if (hosts.endpoints != hosts_.endpoints) {
    dialer_.SetEndpoints(hosts.endpoints);
    dialer_.Restart();
  }
  hosts_ = std::move(hosts);
}

absl::Status PostgresConnection::Dial(const Dialer::Winner& winner) {
  credentials_ = winner.credentials;
  endpoint_ = winner.endpoint;
  connection_ = target_.Connect(hosts_, winner);
  if (connection_ == nullptr) {
    return absl::ResourceExhaustedError("out of memory");
  }
  // libpq's default receiver would print notices to stderr.
  PQsetNoticeReceiver(connection_, HandleNotice, this);
  PQsetErrorVerbosity(connection_, PQERRORS_VERBOSE);
  if (PQstatus(connection_) == CONNECTION_BAD) return ConnectError(connection_);
  state_ = State::kDialing;
  events_ = POLLOUT;
  return absl::OkStatus();
}

absl::Status PostgresConnection::PollDial() {
  switch (PQconnectPoll(connection_)) {
    case PGRES_POLLING_OK:
      return StartViewing();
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

absl::Status PostgresConnection::StartViewing() {
  state_ = State::kViewing;
  view_ = {hosts_.endpoints[endpoint_].ToString()};
  if (PQsetnonblocking(connection_, 1) != 0 ||
      PQsendQuery(connection_, PostgresViewSql().c_str()) != 1) {
    return LastError("cannot send");
  }
  return Flush();
}

absl::Status PostgresConnection::ReadView() {
  while (true) {
    if (PQisBusy(connection_) != 0) return absl::OkStatus();
    const PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) break;
    const ExecStatusType kind = PQresultStatus(result.get());
    if (kind == PGRES_FATAL_ERROR && !SqlStateOf(result.get()).empty())
      return StatusOf(result.get());
    if (kind != PGRES_TUPLES_OK && kind != PGRES_COMMAND_OK)
      return LastError("unexpected reply");
    if (PQntuples(result.get()) != 1) continue;
    QueryReply reply;
    std::vector<std::string>& row = reply.rows.emplace_back();
    for (int column = 0; column < PQnfields(result.get()); ++column)
      row.emplace_back(PQgetvalue(result.get(), 0, column));
    view_ = PostgresViewOf(hosts_.endpoints[endpoint_], reply).value_or(view_);
  }
  state_ = State::kSurveying;
  if (hosts_.endpoints.size() == 1)
    return EndSurvey(target_.watch->Admit(view_, {}));
  using Survey = BackgroundCall<bool>;
  survey_ = std::make_unique<Survey>(
      "cannot look at the other servers", Survey::OnDestroy::kWait,
      [this]() -> Survey::Result {
        absl::Status verdict = target_.Admit(view_, credentials_);
        if (!verdict.ok()) return verdict;
        return true;
      });
  return absl::OkStatus();
}

absl::Status PostgresConnection::EndSurvey(const absl::Status& verdict) {
  survey_ = nullptr;
  return verdict.ok() ? StartHandshake() : verdict;
}

absl::Status PostgresConnection::StartHandshake() {
  state_ = State::kHandshake;
  const int own_session = is_pooled_ ? 0 : PQbackendPID(connection_);
  const std::string setup_sql =
      absl::StrCat(LimitLockWaitsSql(target_.answer_timeout), setup_sql_,
                   Settings(own_session, target_.answer_timeout));
  if (PQsendQuery(connection_, setup_sql.c_str()) != 1)
    return LastError("cannot send");
  return Flush();
}

absl::Status PostgresConnection::ReadHandshake() {
  while (PQisBusy(connection_) == 0) {
    const PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) {
      if (PQenterPipelineMode(connection_) != 1) {
        return LastError("cannot enter pipeline mode");
      }
      state_ = State::kUp;
      dialer_.Established();
      events_ = POLLIN;
      return absl::OkStatus();
    }
    const ExecStatusType status = PQresultStatus(result.get());
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
      return StatusOf(result.get());
    }
    if (PQfnumber(result.get(), kMayReserveColumn) >= 0)
      may_reserve_ = result.has_row();
    // Each result overwrites has_own_session_, so only the last one counts.
    // That is the result of kSettings, which has the session's process id.
    const bool has_value =
        PQntuples(result.get()) > 0 && PQnfields(result.get()) > 0;
    has_own_session_ = has_value && !is_pooled_ &&
                       PQgetvalue(result.get(), 0, 0) ==
                           absl::StrCat(PQbackendPID(connection_));
  }
  return absl::OkStatus();
}

// --- Transactions ------------------------------------------------------------

void PostgresConnection::Run(
    const std::vector<const PostgresStatement*>& statements,
    Durability durability, MonotonicTime now) {
  error_ = absl::OkStatus();
  committed_ = false;
  unreplicated_ = false;
  durability_ = durability;
  last_activity_ = now;
  bool sent = Send({kBegin, {}}, /*is_internal=*/true);
  if (!has_own_session_) {
    sent = sent && Send({settings_.c_str(), {}}, /*is_internal=*/true);
  }
  if (durability == Durability::kAsync) {
    sent = sent && Send({kAsyncCommit, {}}, /*is_internal=*/true);
  } else if (!has_replicated_) {
    sent = sent && Send({check_standbys_.c_str(), {}}, /*is_internal=*/true);
  }
  for (const PostgresStatement* const statement : statements) {
    sent = sent && Send(*statement, /*is_internal=*/false);
  }
  sent = sent && PQpipelineSync(connection_) == 1 &&
         Send({kCommitSql, {}}, /*is_internal=*/true) &&
         PQpipelineSync(connection_) == 1;
  statements_ = statements.size();
  syncs_due_ = 2;
  send_error_ = sent ? Flush() : LastError("cannot send");
}

// Internal statements and those with parameters run often, and planning takes
// most of their time. They are prepared once unless the session is pooled.
// Their names are unique to this client, in case a pooler goes undetected.
bool PostgresConnection::Send(const PostgresStatement& statement,
                              bool is_internal) {
  const PostgresArguments arguments(statement.values);
  const int count = static_cast<int>(statement.values.size());
  if (!has_own_session_ || (count == 0 && !is_internal)) {
    pending_.push_back({is_internal, nullptr});
    return PQsendQueryParams(connection_, statement.sql, count,
                             arguments.types.data(), arguments.bytes.data(),
                             arguments.sizes.data(), arguments.formats.data(),
                             /*resultFormat=*/1) == 1;
  }
  const auto [at, is_new] = prepared_.try_emplace(statement.sql);
  if (is_new) {
    at->second = absl::StrCat("trivet_", client_id_, "_", next_name_++);
    pending_.push_back({/*is_internal=*/true, statement.sql});
    if (PQsendPrepare(connection_, at->second.c_str(), statement.sql, count,
                      arguments.types.data()) != 1) {
      return false;
    }
  }
  pending_.push_back({is_internal, nullptr});
  return PQsendQueryPrepared(connection_, at->second.c_str(), count,
                             arguments.bytes.data(), arguments.sizes.data(),
                             arguments.formats.data(), /*resultFormat=*/1) == 1;
}

absl::Status PostgresConnection::Flush() {
  const int left = PQflush(connection_);
  if (left < 0) return LastError("cannot send");
  events_ = left == 0 ? POLLIN : POLLIN | POLLOUT;
  return absl::OkStatus();
}

absl::Status PostgresConnection::LastError(const char* fallback) const {
  const absl::Status status = ConnectError(connection_);
  return status.message().empty() ? absl::UnavailableError(fallback) : status;
}

void PostgresConnection::HandleNotice(void* self, const PGresult* notice) {
  if (IsCancelledStandbyWait(notice))
    static_cast<PostgresConnection*>(self)->unreplicated_ = true;
}

absl::Status PostgresConnection::ReadResults(Progress* progress) {
  if (syncs_due_ == 0) return absl::OkStatus();
  int ends = 0;
  while (syncs_due_ > 0 && PQisBusy(connection_) == 0) {
    PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) {  // The end of one statement's results.
      if (++ends > 1) return LastError("fewer results than expected");
      continue;
    }
    ends = 0;
    if (PQresultStatus(result.get()) == PGRES_PIPELINE_SYNC) {
      --syncs_due_;
      continue;
    }
    if (PQstatus(connection_) == CONNECTION_BAD) {
      return LastError("connection lost");
    }
    if (pending_.empty()) return LastError("more results than expected");
    absl::Status status = HandleResult(std::move(result));
    if (!status.ok()) return status;
  }
  if (syncs_due_ == 0) progress->outcome = FinishTransaction();
  return absl::OkStatus();
}

absl::Status PostgresConnection::HandleResult(PostgresResult result) {
  const PendingResult pending = pending_.front();
  pending_.pop_front();
  const ExecStatusType status = PQresultStatus(result.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) {
    // COMMIT comes last. Its tag is "ROLLBACK" if the transaction failed.
    if (pending_.empty()) {
      committed_ = std::string_view(PQcmdStatus(result.get())) == "COMMIT";
    }
    if (!pending.is_internal) results_.push_back(std::move(result));
    return absl::OkStatus();
  }
  if (pending.prepares != nullptr) prepared_.erase(pending.prepares);
  if (status == PGRES_PIPELINE_ABORTED) return absl::OkStatus();
  const std::string sqlstate = SqlStateOf(result.get());
  if (sqlstate == kUnknownName) is_pooled_ = true;
  // Class 42 is "syntax error or access rule violation". The table of
  // reservations may be the cause, so the connection stops using that table.
  if (absl::StartsWith(sqlstate, "42")) may_reserve_ = false;
  if (NeedsReconnect(sqlstate)) {
    return absl::UnavailableError(StatusOf(result.get()).message());
  }
  error_.Update(StatusOf(result.get()));
  return absl::OkStatus();
}

PostgresConnection::Outcome PostgresConnection::FinishTransaction() {
  Outcome outcome;
  outcome.results = std::exchange(results_, {});
  const bool complete =
      pending_.empty() && outcome.results.size() == statements_;
  if (committed_ && complete && error_.ok() && !unreplicated_) {
    has_replicated_ = has_replicated_ || durability_ == Durability::kSync;
    dialer_.Confirm();
    return outcome;
  }
  outcome.rolled_back = !committed_ && !error_.ok();
  outcome.status = error_;
  if (unreplicated_) outcome.status = absl::UnavailableError(kNotReplicated);
  outcome.status.Update(
      absl::UnavailableError("PostgreSQL did not confirm the commit"));
  return outcome;
}

void PostgresConnection::ReadNotifications(Progress* progress) {
  while (true) {
    const std::unique_ptr<PGnotify, void (*)(void*)> notification(
        PQnotifies(connection_), PQfreemem);
    if (notification == nullptr) return;
    progress->notified.emplace_back(notification->relname);
  }
}

PollLoop::Wait PostgresConnection::Next() const {
  if (state_ == State::kDown) return dialer_.Next();
  if (survey_ != nullptr) {
    return {survey_->fd(), POLLIN,
            survey_->result().has_value() ? MonotonicTime::InfinitePast()
                                          : MonotonicTime::InfiniteFuture()};
  }
  PollLoop::Wait wait;
  wait.fd = PQsocket(connection_);
  wait.events = static_cast<short>(events_);  // NOLINT(google-runtime-int)
  wait.until = std::min(
      PostponeAt(),
      last_activity_ + (is_idle() ? KeepAliveInterval(target_.answer_timeout)
                                  : Timeout(PollLoop::Now())));
  if (!send_error_.ok()) wait.until = MonotonicTime::InfinitePast();
  return wait;
}

absl::Status PostgresConnection::ReadInput(Progress* progress) {
  if (PQconsumeInput(connection_) != 1) return LastError("connection lost");
  absl::Status status = Flush();
  if (!status.ok()) return status;
  if (state_ == State::kViewing) return ReadView();
  if (state_ == State::kHandshake) return ReadHandshake();
  status = ReadResults(progress);
  ReadNotifications(progress);
  return status;
}

PostgresConnection::Progress PostgresConnection::Advance(int events,
                                                         MonotonicTime now) {
  Progress progress;
  absl::Status status = send_error_;
  if (!status.ok()) {
    // The error of the last send is reported below.
  } else if (state_ == State::kDown) {
    RefreshHosts();
    const auto winner = dialer_.Advance(now, Timeout(now));
    if (!winner.has_value()) return progress;
    last_activity_ = now;
    status = Dial(*winner);
  } else if (survey_ != nullptr) {
    const std::optional<absl::StatusOr<bool>> verdict = survey_->result();
    if (!verdict.has_value()) return progress;
    last_activity_ = now;
    status = EndSurvey(verdict->status());
  } else if (events != 0) {
    last_activity_ = now;
    status = state_ == State::kDialing ? PollDial() : ReadInput(&progress);
  }
  if (status.ok() && is_idle()) status = target_.Recheck(view_, now);
  if (status.ok() && state_ != State::kDown && !is_idle() &&
      now >= std::min(last_activity_ + Timeout(now), PostponeAt())) {
    status = absl::UnavailableError(
        absl::StrCat("no answer for ", absl::FormatDuration(Timeout(now))));
  }
  if (!status.ok()) {
    progress.lost = Disconnect(status, now);
  } else if (is_idle() && now >= last_activity_ + KeepAliveInterval(
                                                      target_.answer_timeout)) {
    // An empty transaction keeps the connection alive, and writes nothing.
    Run({}, Durability::kAsync, now);
  }
  return progress;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

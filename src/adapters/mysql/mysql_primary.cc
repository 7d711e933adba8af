// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_primary.h"

#include <mysql.h>
#include <mysqld_error.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"
#include "src/store/skipped_checks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// $0 is the lowest value for the new generation. Generations follow the clock,
// so that they also rise after a restore.
constexpr char kBeginGeneration[] = R"sql(
INSERT INTO trivet_primary VALUES ('primary', $0, @@server_id)
ON DUPLICATE KEY UPDATE generation = GREATEST(generation + 1, $0), server_id = @@server_id)sql";

constexpr ServerCheck kGenerationCheck = {
    "which server was the primary last",
    "a former primary can pass for the current one; create the table "
    "trivet_primary, and grant SELECT, INSERT and UPDATE on it"};
constexpr ServerCheck kReplicationCheck = {
    "whether the server still replicates",
    "a writable replica can pass for the primary; let this user read "
    "performance_schema, or on MariaDB the global status"};

absl::StatusOr<ServerView> LookAt(const MysqlTarget& target,
                                  const Endpoint& endpoint,
                                  const CredentialSource& credentials,
                                  absl::Duration timeout) {
  Dialer dialer(target.name, {endpoint}, Dialer::Goal::kAddress, credentials);
  std::optional<Dialer::Winner> server;
  while (!server.has_value()) {
    if (!dialer.status().ok()) return dialer.status();
    PollLoop::Block(dialer.Next());
    server = dialer.Advance(PollLoop::Now(), timeout);
  }
  const MysqlHandle mysql = NewMysqlHandle();
  {
    MysqlDeadline deadline(mysql.get(), timeout);
    deadline.ApplyToEachReply();
    if (!target.LogIn(mysql.get(), endpoint, *server))
      return deadline.Failure().status;
  }
  MysqlQuery query(mysql.get(), timeout);
  return ViewMysqlServer(query, endpoint);
}

// On MySQL, this reads performance_schema, which needs a privilege. The
// fallback is SOURCE_POS_WAIT, which returns NULL on a server that does not
// replicate. The fallback works only if the source and this server use the same
// name for their binary logs.
absl::StatusOr<bool> IsReplicating(MysqlQuery& query) {
  constexpr char kWaitForPosition[] =
      "SELECT SOURCE_POS_WAIT(CONCAT(SUBSTRING_INDEX(@@log_bin_basename, "
      "'/', -1), '.000001'), 4, 0.01) IS NOT NULL";
  if (mariadb_connection(query.connection()) != 0) {
    const MysqlReply threads = query.RunCheck(
        kReplicationCheck, "SHOW GLOBAL STATUS LIKE 'Slaves_running'");
    if (threads.is_lost) return threads.status;
    return threads.Number(1) > 0;
  }
  MysqlReply running = query.Run(
      "SELECT COUNT(*) FROM performance_schema.replication_applier_status "
      "WHERE service_state = 'ON' AND channel_name NOT LIKE "
      "'group_replication%'");
  if (!running.is_lost && running.Number(0) == 0) {
    running = running.status.ok()
                  ? query.Run(kWaitForPosition)
                  : query.RunCheck(kReplicationCheck, kWaitForPosition);
  }
  if (running.is_lost) return running.status;
  return running.Number(0) > 0;
}

// Rejects a writable server that still replicates, because a replica with stock
// settings accepts writes, and a real promotion would have stopped the
// replication. Two servers that replicate from each other are the exception. So
// the replication does not matter if the probes of `others` have found the last
// primary, and no listed server that could be the next one is silent.
absl::Status CheckWasPromoted(MysqlQuery& query, const ServerView& view,
                              PrimaryWatch& watch,
                              const PrimaryWatch::Probes& others) {
  if (view.primary.empty() || view.primary == view.self)
    return absl::OkStatus();
  const std::string unseen = watch.FirstUnseen(others);
  if (unseen.empty() && watch.HasSeen(view.primary)) return absl::OkStatus();
  const absl::StatusOr<bool> is_replica = IsReplicating(query);
  if (!is_replica.value_or(false)) return is_replica.status();
  return absl::UnavailableError(absl::StrCat(
      view.name, " accepts writes, but still replicates, and ",
      unseen.empty() ? "the primary that trivet last used (server_id " +
                           view.primary + ") is not listed in the URL"
                     : unseen + " does not answer",
      "; use the primary, or promote this server with STOP REPLICA and RESET "
      "REPLICA ALL"));
}

absl::Status BeginGeneration(MysqlQuery& query, uint64_t latest,
                             ServerView* view) {
  absl::Status status = EnsureMysqlTable(query, kPrimaryTable);
  if (!status.ok()) return status;
  const MysqlReply begun = query.RunToEnd(absl::StrCat(
      absl::Substitute(kBeginGeneration, absl::StrCat("GREATEST(", kMysqlNow,
                                                      ", ", latest + 1, ")")),
      "; SELECT generation FROM trivet_primary"));
  if (!begun.status.ok()) return begun.status;
  view->generation = begun.Number(0);
  view->primary = view->self;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ServerView> ViewMysqlServer(MysqlQuery& query,
                                           const Endpoint& endpoint) {
  const MysqlReply server =
      query.Run(absl::StrCat("SELECT ", kMysqlInstance, ", ", kMysqlIsWritable,
                             ", @@server_id LIMIT 1"));
  if (!server.status.ok()) return server.status;
  const MysqlReply row =
      query.Run("SELECT generation, server_id FROM trivet_primary LIMIT 1");
  if (!row.status.ok() && row.error != ER_NO_SUCH_TABLE &&
      !absl::IsPermissionDenied(row.status))
    return row.status;
  return ServerView{
      endpoint.ToString(), server.Ascii(0), server.Number(1) == 1, "",
      row.Number(0),       row.Ascii(1),    server.Ascii(2)};
}

PrimaryWatch::Probes MysqlProbes(const MysqlTarget& target,
                                 const CredentialSource& credentials) {
  PrimaryWatch::Probes probes;
  for (const Endpoint& endpoint : target.endpoints) {
    probes.push_back({endpoint.ToString(), [&target, &endpoint, credentials](
                                               absl::Duration timeout) {
                        return LookAt(target, endpoint, credentials, timeout);
                      }});
  }
  return probes;
}

absl::Status AdmitMysqlPrimary(const MysqlTarget& target,
                               const std::string& password, MysqlQuery& query,
                               ServerView* view) {
  PrimaryWatch::Probes others;
  for (PrimaryWatch::Probe& probe : MysqlProbes(target, {password})) {
    if (probe.name != view->name) others.push_back(std::move(probe));
  }
  absl::Status status = target.watch->Admit(*view, others);
  if (status.ok())
    status = CheckWasPromoted(query, *view, *target.watch, others);
  const uint64_t latest = target.watch->LatestGeneration(view->family);
  if (!status.ok() || target.use != MysqlTarget::Use::kStore) return status;
  if (view->primary != view->self || view->generation < latest) {
    status = BeginGeneration(query, latest, view);
    if (status.ok()) target.watch->Note(*view);
  }
  if (!status.ok() && !absl::IsPermissionDenied(status)) return status;
  // The advice after the ';' is removed, because it is about all of trivet's
  // tables.
  const auto message = status.message();
  target.skipped->Note(
      kGenerationCheck,
      absl::Status(status.code(), message.substr(0, message.find(';'))));
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

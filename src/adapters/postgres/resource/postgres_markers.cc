// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_markers.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_session.h"
#include "src/internal/status.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr char kReadableSchemas[] = R"sql(
SELECT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = $1 AND relkind = 'r' AND has_schema_privilege(n.oid, 'USAGE')
  AND has_table_privilege(c.oid, 'SELECT'))sql";

constexpr char kUnreadableSchemas[] = R"sql(
SELECT DISTINCT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname IN ('trivet_participant', 'trivet_tally') AND relkind = 'r'
  AND NOT (has_schema_privilege(n.oid, 'USAGE')
           AND has_table_privilege(c.oid, 'SELECT')))sql";

std::string TablePrefix(const std::string& schema) {
  return '"' + absl::StrReplaceAll(schema, {{"\"", "\"\""}}) + "\".";
}

// Returns a row for each prepared transaction with that prefix. The row has the
// gid, and the age in milliseconds.
std::vector<SqlSession::Row> ListGids(SqlSession& sql,
                                      const std::string& prefix) {
  return sql.Run(
      "SELECT gid, (extract(epoch FROM clock_timestamp() - prepared) * "
      "1000)::bigint FROM pg_prepared_xacts "
      "WHERE database = current_database() AND starts_with(gid, " +
      SqlLiteral(prefix) + ")");
}

bool MayRead(SqlSession& sql, const std::string& schema, const char* table) {
  return !sql.Run(absl::StrCat(kReadableSchemas, " AND nspname = $2"),
                  {table, schema})
              .empty();
}

// The connection that all participants of a database share.
struct ToolConnection {
  absl::Status Run(const std::string& sql) const {
    return WithContext(
        target.name,
        PostgresQuery(handle.get(), target.answer_timeout).Run(sql).status);
  }

  absl::Status Transact(
      bool may_write, absl::FunctionRef<absl::Status(SqlSession&)> use) const {
    absl::Status status = Run(
        may_write ? BeginDurableSql(target.answer_timeout, IfFrozen::kWrite) +
                        " SELECT 1"
                  : "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY");
    PostgresSession sql(handle.get(), target.answer_timeout);
    if (status.ok()) status = use(sql);
    if (!sql.status().ok()) status = WithContext(target.name, sql.status());
    if (status.ok()) return Run("COMMIT");
    PostgresQuery(handle.get(), target.answer_timeout).Rollback();
    return status;
  }

  PostgresTarget target;
  PostgresTarget::Connection handle;
};

class PostgresResourceData final : public ResourceData {
 public:
  PostgresResourceData(std::shared_ptr<const ToolConnection> connection,
                       std::string schema, std::string participant)
      : connection_(std::move(connection)),
        schema_(std::move(schema)),
        participant_(std::move(participant)) {}

  const std::string& participant() const override { return participant_; }
  std::string place() const override {
    return absl::StrCat(connection_->target.name, ", schema ", schema_);
  }

  // An object with an empty participant stands for the participants of a schema
  // that this user may not read.
  std::string unread() const override {
    if (!participant_.empty()) return "";
    return "the losses in " + place() +
           "; this user may not read trivet_participant or trivet_tally";
  }

  absl::StatusOr<Resource::Identity> Identify() override {
    Resource::Identity identity;
    PostgresTarget here = connection_->target;
    here.schema = schema_;
    absl::Status status =
        connection_->Transact(/*may_write=*/false, [&](SqlSession& sql) {
          if (!MayRead(sql, schema_, "trivet_participant"))
            return absl::OkStatus();
          for (const auto& row : sql.Run(absl::StrCat(
                   "SELECT id, epoch, ", here.PlaceSql("trivet_participant"),
                   " FROM ", TablePrefix(schema_),
                   "trivet_participant WHERE name = ",
                   SqlLiteral(participant_))))
            identity = {row[0].text, static_cast<Epoch>(OwnNumber(row[1])),
                        row[2].text};
          return absl::OkStatus();
        });
    if (!status.ok()) return status;
    return identity;
  }

  absl::StatusOr<std::vector<Branch>> ListPrepared() override {
    std::vector<Branch> branches;
    absl::Status status =
        connection_->Transact(/*may_write=*/false, [&](SqlSession& sql) {
          for (const auto& row :
               ListGids(sql, BranchName::Prefix(schema_, participant_))) {
            if (const auto name = BranchName::Parse(row[0].text))
              branches.push_back({name->id,
                                  absl::Milliseconds(OwnNumber(row[1])),
                                  std::nullopt});
          }
          return absl::OkStatus();
        });
    if (!status.ok()) return status;
    return branches;
  }

  absl::Status WithMarkers(
      bool may_write,
      absl::FunctionRef<absl::Status(ParticipantMarkers&)> use) override {
    return connection_->Transact(may_write, [&](SqlSession& sql) {
      const SqlDialect dialect = PostgresDialect(schema_, participant_);
      SqlMarkers markers(&sql, &dialect, participant_);
      if (!MayRead(sql, schema_, "trivet_tally")) return absl::OkStatus();
      // The tally (a coordinator's count of commits) is locked, so that a
      // repair cannot overwrite a tally that was restored after the repair read
      // it.
      if (may_write)
        sql.Run(absl::StrCat("SELECT 1 FROM ", TablePrefix(schema_),
                             "trivet_tally WHERE participant = ",
                             SqlLiteral(participant_), " FOR UPDATE"));
      return use(markers);
    });
  }

  bool can_finish() const override { return true; }
  absl::Status Finish(const TxnId& id, Decision decision) override {
    return connection_->Run(absl::StrCat(
        decision == Decision::kCommit ? "COMMIT" : "ROLLBACK", " PREPARED ",
        SqlLiteral(BranchName::Prefix(schema_, participant_) + id.ToString())));
  }

 private:
  const std::shared_ptr<const ToolConnection> connection_;
  const std::string schema_;
  const std::string participant_;
};

}  // namespace

std::string BranchName::Prefix(const std::string& schema,
                               const std::string& participant) {
  return absl::StrCat("trivet/", schema, "/", participant.size(), ":",
                      participant, "/");
}

std::optional<BranchName> BranchName::Parse(const std::string& gid) {
  absl::string_view rest = gid;
  if (!absl::ConsumePrefix(&rest, "trivet/")) return std::nullopt;
  const size_t slash = rest.find('/');
  const size_t colon = rest.find(':', slash);
  size_t size = 0;
  if (colon == absl::string_view::npos ||
      !absl::SimpleAtoi(rest.substr(slash + 1, colon - slash - 1), &size))
    return std::nullopt;
  BranchName name = {std::string(rest.substr(0, slash)),
                     std::string(rest.substr(colon + 1, size)),
                     {}};
  rest = gid;
  if (!absl::ConsumePrefix(&rest, Prefix(name.schema, name.participant)))
    return std::nullopt;
  absl::StatusOr<TxnId> id = TxnId::Parse(std::string(rest));
  if (!id.ok()) return std::nullopt;
  name.id = *std::move(id);
  return name;
}

SqlDialect PostgresDialect(const std::string& schema,
                           const std::string& participant) {
  return {TablePrefix(schema),
          SqlLiteral,
          "now()",
          "to_timestamp",
          "extract(epoch FROM now() - committed)::bigint",
          [prefix = BranchName::Prefix(schema, participant)](SqlSession& sql) {
            std::vector<TxnId> ids;
            for (const auto& row : ListGids(sql, prefix)) {
              if (const auto name = BranchName::Parse(row[0].text))
                ids.push_back(name->id);
            }
            return ids;
          }};
}

absl::StatusOr<ResourceDataList> OpenPostgresResourceData(
    const PostgresOptions& options) {
  auto target = PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  target->watch->AdmitFrozen();
  auto handle = target->ConnectAndWait();
  if (!handle.ok()) return Unmarked(handle.status());
  const auto connection = std::make_shared<const ToolConnection>(
      ToolConnection{*std::move(target), *std::move(handle)});
  // Pairs of a schema and a participant.
  std::set<std::pair<std::string, std::string>> found;
  absl::Status status =
      connection->Transact(/*may_write=*/false, [&](SqlSession& sql) {
        for (const auto& schema :
             sql.Run(kReadableSchemas, {"trivet_participant"})) {
          for (const auto& row :
               sql.Run("SELECT name FROM " + TablePrefix(schema[0].text) +
                       "trivet_participant"))
            found.emplace(schema[0].text, row[0].text);
        }
        for (const auto& schema : sql.Run(kUnreadableSchemas))
          found.emplace(schema[0].text, "");
        for (const auto& row : ListGids(sql, "trivet/")) {
          if (const auto name = BranchName::Parse(row[0].text))
            found.emplace(name->schema, name->participant);
        }
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  ResourceDataList list;
  for (const auto& [schema, participant] : found)
    list.push_back(std::make_unique<PostgresResourceData>(connection, schema,
                                                          participant));
  return list;
}

absl::StatusOr<RepairAccess> OpenPostgresForRepair(
    const PostgresTarget& target, const std::string& participant) {
  auto handle = target.ConnectAndWait();
  if (!handle.ok()) return Unmarked(handle.status());
  return std::make_shared<PostgresResourceData>(
      std::make_shared<const ToolConnection>(
          ToolConnection{target, *std::move(handle)}),
      target.schema, participant);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

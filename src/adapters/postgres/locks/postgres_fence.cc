// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_fence.h"

#include <libpq-fe.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/internal/argument_checks.h"
#include "src/internal/status.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::PostgresArguments;
using internal::PostgresResult;
using internal::PostgresValue;

// The longest name of a resource, which is near PostgreSQL's limit for an index
// entry.
constexpr size_t kResourceMax = 2048;

constexpr char kAdmit[] =
    "INSERT INTO trivet_fence AS f (resource, generation, token) "
    "SELECT $1::bytea, $2::bigint, $3::bigint "
    "ON CONFLICT (resource) DO UPDATE SET token = excluded.token "
    "WHERE f.generation = excluded.generation AND f.token <= excluded.token "
    "RETURNING token";
constexpr char kHighest[] =
    "SELECT generation, token FROM trivet_fence WHERE resource = $1";

absl::StatusOr<PostgresResult> Run(PGconn* connection, const char* sql,
                                   const std::vector<PostgresValue>& values) {
  const PostgresArguments arguments(values);
  PostgresResult result(PQexecParams(
      connection, sql, static_cast<int>(values.size()), arguments.types.data(),
      arguments.bytes.data(), arguments.sizes.data(), arguments.formats.data(),
      /*resultFormat=*/1));
  if (PQresultStatus(result.get()) == PGRES_TUPLES_OK) return result;
  if (internal::SqlStateOf(result.get()) == "42P01") {
    return absl::FailedPreconditionError(
        "AdmitInPostgres: there is no table trivet_fence; create it as shown "
        "in postgres_fence.h");
  }
  return internal::Unmarked(internal::StatusOf(result.get()));
}

absl::Status Check(const PGconn* connection, std::string_view resource,
                   FencingToken token) {
  if (PQtransactionStatus(connection) != PQTRANS_INTRANS) {
    return absl::FailedPreconditionError(
        "AdmitInPostgres: no transaction is open, or it has failed; call it "
        "inside the transaction that writes the data");
  }
  absl::Status status = internal::CheckSize(
      "AdmitInPostgres: the resource's name", resource, 0, kResourceMax);
  status.Update(internal::CheckLimit("AdmitInPostgres: the token", token.value,
                                     0, INT64_MAX));
  status.Update(CheckFence(std::nullopt, token));
  return status;
}

}  // namespace

absl::Status AdmitInPostgres(pg_conn* connection, std::string_view resource,
                             FencingToken token) {
  absl::Status status = Check(connection, resource, token);
  if (!status.ok()) return status;
  const std::string name(resource);
  const absl::StatusOr<PostgresResult> admitted =
      Run(connection, kAdmit,
          {name, static_cast<int64_t>(token.generation),
           static_cast<int64_t>(token.value)});
  if (!admitted.ok()) return admitted.status();
  if (admitted->has_row()) return absl::OkStatus();
  const absl::StatusOr<PostgresResult> highest =
      Run(connection, kHighest, {name});
  if (!highest.ok()) return highest.status();
  const FencingToken known{static_cast<uint64_t>(highest->Int(0).value_or(0)),
                           static_cast<uint64_t>(highest->Int(1).value_or(0))};
  status = CheckFence(known, token);
  // The upsert has rejected the token and locked the row, so CheckFence must
  // reject the token too. If it does not, the table is damaged.
  status.Update(
      absl::DataLossError("AdmitInPostgres: trivet_fence is damaged"));
  return status;
}

TRIVET_NAMESPACE_END
}  // namespace trivet

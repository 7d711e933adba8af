// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_fence.h"

#include <mysql.h>
#include <mysqld_error.h>

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/internal/argument_checks.h"
#include "src/internal/status.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// $0 is the resource, $1 the generation and $2 the token. The row is read back
// afterwards, because the count of changed rows depends on the connection's
// flags.
constexpr char kRaiseFence[] = R"sql(
INSERT INTO trivet_fence (resource, generation, token) VALUES ($0, $1, $2)
ON DUPLICATE KEY UPDATE token = IF(generation = $1 AND token < $2, $2, token))sql";
constexpr char kReadFence[] =
    "SELECT generation, token FROM trivet_fence WHERE resource = $0 LIMIT 1 "
    "FOR UPDATE";

absl::Status CheckInTransaction(MYSQL* connection) {
  if (internal::IsInTransaction(connection)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "no transaction is open; run START TRANSACTION first, and write the data "
      "in the same transaction");
}

absl::Status Admit(MYSQL* connection, std::string_view resource,
                   FencingToken token) {
  absl::Status status =
      internal::CheckSize("the resource's name", resource, 0, 2048);
  status.Update(CheckFence(std::nullopt, token));
  status.Update(internal::CheckCallersConnection(connection));
  // With autocommit, a transaction must already be open. Without autocommit,
  // the first statement opens one.
  if (status.ok() && internal::HasAutocommit(connection))
    status = CheckInTransaction(connection);
  if (!status.ok()) return status;
  internal::MysqlQuery query(connection, absl::InfiniteDuration());
  const std::string name = internal::MysqlBytes(resource);
  internal::MysqlReply reply = query.Run(
      absl::Substitute(kRaiseFence, name, token.generation, token.value));
  if (reply.status.ok()) reply = query.Run(absl::Substitute(kReadFence, name));
  if (reply.error == ER_NO_SUCH_TABLE) {
    return absl::FailedPreconditionError(
        "there is no table trivet_fence; create it as shown in mysql_fence.h");
  }
  // With snapshot isolation, MariaDB aborts a transaction whose snapshot is
  // older than the row. The row is read again, so that a former holder still
  // learns that a retry is useless.
  if (reply.error == ER_CHECKREAD) {
    const auto latest = query.Run(absl::Substitute(kReadFence, name));
    if (latest.status.ok())
      status =
          CheckFence(FencingToken{latest.Number(0), latest.Number(1)}, token);
    if (absl::IsFailedPrecondition(status)) return status;
  }
  status = reply.status;
  // An error reply does not update the connection's status flags. So the first
  // check can miss that a deadlock has ended the transaction.
  status.Update(CheckInTransaction(connection));
  if (!status.ok()) return status;
  const FencingToken highest = {reply.Number(0), reply.Number(1)};
  status = CheckFence(highest, token);
  if (!status.ok() || highest == token) return status;
  return absl::DataLossError(
      "trivet_fence did not keep the token; define it as in mysql_fence.h");
}

}  // namespace

absl::Status AdmitInMysql(st_mysql* connection, std::string_view resource,
                          FencingToken token) {
  return internal::WithContext(
      "AdmitInMysql", internal::Unmarked(Admit(connection, resource, token)));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

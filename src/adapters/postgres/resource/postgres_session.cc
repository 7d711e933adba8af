// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_session.h"

#include <libpq-fe.h>
#include <postgres_ext.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/quoted.h"
#include "src/internal/sql_state.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// OIDs from pg_catalog.pg_type. They are the same in every version.
enum ColumnType : Oid {
  kInferredType = 0,
  kBoolType = 16,
  kByteaType = 17,
  kInt8Type = 20,
  kInt2Type = 21,
  kInt4Type = 23,
  kFloat4Type = 700,
  kFloat8Type = 701,
  kNumericType = 1700,
};

// Removes the next word from `sql`, and the blanks and comments before it.
std::string TakeKeyword(absl::string_view* sql) {
  for (int depth = 0; !sql->empty();) {
    if (absl::ConsumePrefix(sql, "/*")) {
      ++depth;
    } else if (depth > 0 && absl::ConsumePrefix(sql, "*/")) {
      --depth;
    } else if (depth == 0 && absl::StartsWith(*sql, "--")) {
      sql->remove_prefix(std::min(sql->find_first_of("\r\n"), sql->size()));
    } else if (depth == 0 &&
               absl::ascii_isalpha(static_cast<unsigned char>(sql->front()))) {
      break;
    } else {
      sql->remove_prefix(1);
    }
  }
  const auto size = static_cast<size_t>(
      std::find_if_not(sql->begin(), sql->end(), absl::ascii_isalpha) -
      sql->begin());
  std::string word = absl::AsciiStrToUpper(sql->substr(0, size));
  sql->remove_prefix(size);
  return word;
}

// A COMMIT would apply the branch's changes regardless of the decision. The
// first words of a statement are enough to detect that, because a procedure
// cannot commit inside a transaction.
bool IsAllowedInBranch(absl::string_view sql) {
  const std::string first = TakeKeyword(&sql);
  if (first == "PREPARE") return TakeKeyword(&sql) != "TRANSACTION";
  if (first == "ROLLBACK") return TakeKeyword(&sql) == "TO";
  for (const char* const word :
       {"", "ABORT", "BEGIN", "COMMIT", "COPY", "END", "START"}) {
    if (first == word) return false;
  }
  return true;
}

// This may wrongly return true, which costs only a round trip.
bool MayChangeSettings(absl::string_view sql) {
  if (absl::StrContains(absl::AsciiStrToLower(sql), "set_config")) return true;
  const std::string first = TakeKeyword(&sql);
  return first == "RESET" || (first == "SET" && TakeKeyword(&sql) != "LOCAL");
}

// Whether an error of the SQLSTATE class `kind` is a rejection by the
// application. That covers invalid data, constraints, checked views, RAISE, and
// the classes that the server itself never uses.
bool IsRefusal(const std::string& kind) {
  constexpr char kOthersOfTheServer[] =
      "00 01 02 03 08 0A 0B 0F 0L 0P 0Z 10 20 21 24 25 26 28 2B 2D 2F 34 38 39 "
      "3B 3D 3F 40 42 53 54 55 57 58 72 F0 HV XX";
  return !absl::StrContains(kOthersOfTheServer, kind);
}

SqlValue CellOf(const PGresult* table, int row, int column) {
  if (PQgetisnull(table, row, column) != 0) return {};
  const char* const text = PQgetvalue(table, row, column);
  switch (PQftype(table, column)) {
    case kBoolType:
      return *text == 't';
    case kInt2Type:
    case kInt4Type:
    case kInt8Type:
      return SqlValue::Numeric(text);
    case kNumericType:
      return absl::StrContains(text, '.') ? SqlValue(text)
                                          : SqlValue::Numeric(text);
    case kFloat4Type:
    case kFloat8Type: {
      double real = 0;
      return absl::SimpleAtod(text, &real) ? SqlValue(real) : SqlValue(text);
    }
    case kByteaType: {
      size_t size = 0;
      const std::unique_ptr<unsigned char, void (*)(void*)> bytes(
          PQunescapeBytea(reinterpret_cast<const unsigned char*>(text), &size),
          PQfreemem);
      return SqlValue::Blob(std::string(bytes.get(), bytes.get() + size));
    }
    default:
      return text;
  }
}

}  // namespace

absl::Status SessionErrorOf(const QueryReply& reply) {
  if (reply.status.ok()) return reply.status;
  const std::string kind = reply.lost ? "" : reply.sqlstate.substr(0, 2);
  std::string message(reply.status.message());
  if (IsRefusal(kind)) return absl::FailedPreconditionError(message);
  // trivet's log omits the message of such an error, but shows its SQLSTATE.
  if (!kind.empty()) message = internal::WithSqlState(message, reply.sqlstate);
  // These are mistakes in the program: wrong syntax, names or privileges, an
  // unsupported feature, or wrong parameters.
  if (kind == "42" || kind == "0A" ||
      (kind == "08" && reply.sqlstate == "08P01"))
    return absl::InternalError(message);
  return absl::UnavailableError(message);
}

absl::StatusOr<std::vector<SqlSession::Row>> PostgresSession::Execute(
    const std::string& sql, const Row& parameters) {
  if (!IsAllowedInBranch(sql)) {
    return absl::InternalError(
        Quoted(sql) +
        " is empty, is a COPY, or would begin or end the transaction; "
        "return an error to undo the work");
  }
  may_have_changed_settings_ |= MayChangeSettings(sql);
  std::vector<Oid> types;
  std::vector<const char*> values;
  std::vector<int> sizes;
  std::vector<int> is_binary;
  for (const SqlValue& value : parameters) {
    const bool is_blob = value.type == SqlValue::kBlob;
    types.push_back(is_blob ? kByteaType : kInferredType);
    values.push_back(value.is_null() ? nullptr : value.text.c_str());
    sizes.push_back(static_cast<int>(value.text.size()));
    is_binary.push_back(is_blob ? 1 : 0);
  }
  std::vector<Row> rows;
  const QueryReply reply = query_.RunWith(
      [&](PGconn* connection) {
        return PQsendQueryParams(connection, sql.c_str(),
                                 static_cast<int>(values.size()), types.data(),
                                 values.data(), sizes.data(), is_binary.data(),
                                 /*resultFormat=*/0);
      },
      [&](const PGresult* table) {
        for (int i = 0; i < PQntuples(table); ++i) {
          Row& row = rows.emplace_back();
          for (int j = 0; j < PQnfields(table); ++j)
            row.push_back(CellOf(table, i, j));
        }
      });
  sqlstate_ = reply.sqlstate;
  if (!reply.status.ok()) return SessionErrorOf(reply);
  return rows;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_result.h"

#include <libpq-fe.h>
#include <postgres_ext.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "src/internal/bytes.h"
#include "src/internal/status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// OIDs from pg_catalog.pg_type. They are the same in every version.
constexpr Oid kBytea = 17;
constexpr Oid kBigint = 20;

constexpr int kBinary = 1;

bool StartsWithAny(std::string_view text,
                   std::initializer_list<std::string_view> starts) {
  return std::any_of(starts.begin(), starts.end(), [&](std::string_view start) {
    return text.substr(0, start.size()) == start;
  });
}

std::string OnOneLine(std::string_view text) {
  std::string line(text);
  std::replace_if(line.begin(), line.end(), absl::ascii_iscntrl, ' ');
  absl::RemoveExtraAsciiWhitespace(&line);
  return line;
}

}  // namespace

PostgresValue::PostgresValue(std::string bytes)
    : type_(kBytea), bytes_(std::move(bytes)) {}

PostgresValue::PostgresValue(int64_t number)
    : type_(kBigint),
      bytes_(ToBigEndian(static_cast<uint64_t>(number), sizeof number)) {}

PostgresArguments::PostgresArguments(const std::vector<PostgresValue>& values)
    : formats(values.size(), kBinary) {
  for (const PostgresValue& value : values) {
    types.push_back(value.type());
    bytes.push_back(value.bytes().data());
    sizes.push_back(static_cast<int>(value.bytes().size()));
  }
}

std::optional<std::string_view> PostgresResult::Bytes(int column,
                                                      int row) const {
  const PGresult* const result = result_.get();
  if (row >= rows() || column >= PQnfields(result) ||
      PQgetisnull(result, row, column) != 0 ||
      PQfformat(result, column) != kBinary) {
    return std::nullopt;
  }
  return std::string_view(
      PQgetvalue(result, row, column),
      static_cast<size_t>(PQgetlength(result, row, column)));
}

std::optional<int64_t> PostgresResult::Int(int column, int row) const {
  const std::optional<std::string_view> bytes = Bytes(column, row);
  if (!bytes.has_value() || bytes->size() != sizeof(int64_t)) {
    return std::nullopt;
  }
  return static_cast<int64_t>(FromBigEndian(*bytes));
}

std::string SqlStateOf(const PGresult* error) {
  const char* const state = PQresultErrorField(error, PG_DIAG_SQLSTATE);
  return state == nullptr ? "" : state;
}

absl::Status PostgresError(std::string_view sqlstate,
                           std::string_view message) {
  const std::string text = OnOneLine(message);
  // PgBouncer uses one SQLSTATE for all of its errors, so only the text tells
  // them apart.
  const auto pooler_says = [&](const char* words) {
    return sqlstate == "08P01" && absl::StrContains(text, words);
  };
  if (StartsWithAny(sqlstate, {"28"}) || pooler_says("authentication failed")) {
    return absl::UnauthenticatedError(text);
  }
  if (StartsWithAny(sqlstate, {"42501"})) {
    return absl::PermissionDeniedError(text);
  }
  // The disk or memory is full, or a server limit is exceeded.
  if (StartsWithAny(sqlstate, {"531", "532", "54"})) {
    return absl::ResourceExhaustedError(text);
  }
  // A row is invalid, or a page is corrupt.
  if (StartsWithAny(sqlstate, {"22", "23", "XX001", "XX002"})) {
    return absl::DataLossError(text);
  }
  // The table has an unexpected definition.
  if (StartsWithAny(sqlstate, {"42"})) {
    return absl::UnimplementedError(text);
  }
  // Raised by kFind in postgres_sql.cc.
  if (sqlstate == "3DT01") return MissingTableError(text);
  if (StartsWithAny(sqlstate, {"3D"}) || pooler_says("no such database")) {
    return Permanent(absl::NotFoundError(text));
  }
  if (sqlstate == "25006") {
    return absl::UnavailableError(
        text + "; use the primary, and check default_transaction_read_only");
  }
  if (StartsWithAny(sqlstate, {"55000"})) {
    return Permanent(absl::FailedPreconditionError(text));
  }
  return absl::UnavailableError(text);
}

absl::Status StatusOf(const PGresult* error) {
  const char* const message =
      PQresultErrorField(error, PG_DIAG_MESSAGE_PRIMARY);
  return PostgresError(
      SqlStateOf(error),
      message == nullptr
          ? "PostgreSQL has closed the connection, or sent an unexpected reply"
          : message);
}

// libpq gives the SQLSTATE of a failed connection only in its localized text:
//   "... failed: FATAL:  28P01: password authentication failed\nLOCATION: ..."
// System errors have no SQLSTATE.
absl::Status ConnectError(const PGconn* connection) {
  if (PQconnectionNeedsPassword(connection) != 0) {
    return absl::UnauthenticatedError("the server requires a password");
  }
  const std::string text = PQerrorMessage(connection);
  for (size_t at = text.find(":  "); at != text.npos;
       at = text.find(":  ", at + 1)) {
    const size_t from = at + 3;
    const std::string state = text.substr(from, 5);
    const bool is_state =
        text.compare(std::min(from + 5, text.size()), 2, ": ") == 0 &&
        std::all_of(state.begin(), state.end(), [](unsigned char c) {
          return absl::ascii_isupper(c) || absl::ascii_isdigit(c);
        });
    if (!is_state) continue;
    const size_t end = std::min(text.find('\n', from), text.size());
    return PostgresError(state, text.substr(from + 7, end - from - 7));
  }
  // In a container, the process's user often has no name.
  if (absl::StrContains(text, "could not look up local user ID") ||
      absl::StrContains(text, "local user with ID")) {
    return absl::UnauthenticatedError(
        OnOneLine(text) + "; name the database user in the URL, or set PGUSER");
  }
  absl::Status error = absl::UnavailableError(OnOneLine(text));
  // Mistakes in the settings have no SQLSTATE, so they are recognized by their
  // English text. If libpq translates the message, the error is retried like
  // any other.
  for (const char* const words :
       {"certificate verify failed", "does not match host name",
        "root certificate file", "does not support SSL", "alert unknown ca",
        "invalid ssl", "weak sslmode", "invalid require_auth",
        "authentication method requirement", "definition of service"}) {
    if (absl::StrContains(text, words)) return Permanent(error);
  }
  return error;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

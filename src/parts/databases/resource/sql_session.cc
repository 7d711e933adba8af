// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/databases/sql_session.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

absl::Status CannotReadAs(const char* kind, const SqlValue& value) {
  if (value.is_null()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "NULL is not ", kind, "; check is_null, or use coalesce in SQL"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      value.type == SqlValue::kBlob ? "a blob" : internal::Quoted(value.text),
      " is not ", kind, "; read SqlValue::text, or convert the value in SQL"));
}

}  // namespace

// Sets `text` to the shortest text that parses as `value`, regardless of the
// locale. Only a huge or tiny number gets an exponent.
SqlValue::SqlValue(double value) : type(kReal) {
  std::array<char, 32> digits{};
  const bool is_ordinary = std::abs(value) >= 1e-6 && std::abs(value) < 1e15;
  const auto end = std::to_chars(
      digits.data(), digits.data() + digits.size(), value,
      is_ordinary ? std::chars_format::fixed : std::chars_format::general);
  text.assign(digits.data(), end.ptr);
}

SqlValue SqlValue::Blob(std::string bytes) {
  SqlValue value(std::move(bytes));
  value.type = kBlob;
  return value;
}

SqlValue SqlValue::Numeric(std::string digits) {
  SqlValue value(std::move(digits));
  if (int64_t parsed = 0; absl::SimpleAtoi(value.text, &parsed)) {
    value.type = kInteger;
  } else if (value.text.find_first_of(".eE") != std::string::npos &&
             value.real().ok()) {
    value.type = kReal;  // SQLite would sort a text above every number.
  }
  return value;
}

absl::StatusOr<int64_t> SqlValue::number() const {
  if (int64_t parsed = 0; type != kBlob && absl::SimpleAtoi(text, &parsed))
    return parsed;
  return CannotReadAs("a 64-bit integer", *this);
}

absl::StatusOr<double> SqlValue::real() const {
  if (double parsed = 0; type != kBlob && absl::SimpleAtod(text, &parsed))
    return parsed;
  return CannotReadAs("a number", *this);
}

SqlSession::Rows SqlSession::Run(const std::string& sql,
                                 const Row& parameters) {
  // Reject text parameters with a NUL, because PostgreSQL and SQLite would both
  // truncate the text there.
  for (size_t i = 0; i < parameters.size(); ++i) {
    if (parameters[i].type == SqlValue::kText &&
        absl::StrContains(parameters[i].text, '\0')) {
      status_.Update(absl::FailedPreconditionError(absl::StrCat(
          "parameter $", i + 1, " is text with a NUL; use SqlValue::Blob")));
    }
  }
  if (absl::StrContains(sql, '\0'))
    status_.Update(absl::InternalError("a statement contains a NUL"));
  if (!status_.ok()) return {};
  absl::StatusOr<std::vector<Row>> rows = Execute(sql, parameters);
  status_ = rows.status();
  return rows.ok() ? Rows(*std::move(rows)) : Rows();
}

absl::StatusOr<SqlSession::Row> SqlSession::RunForOneRow(
    const std::string& sql, const Row& parameters) {
  Rows rows = Run(sql, parameters);
  if (!status_.ok()) return status_;
  if (rows.size() == 1) return std::move(rows.front());
  if (rows.empty()) return absl::NotFoundError("the statement found no row");
  return absl::InternalError(
      absl::StrCat("the statement returned ", rows.size(),
                   " rows, but RunForOneRow allows 1; narrow it, or call Run"));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

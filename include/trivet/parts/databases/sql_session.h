// SPDX-License-Identifier: Apache-2.0
//
// SqlSession: the open transaction in which PostgresResource and SqliteResource
// run your functions. See src/manual/transactions/across-services.md.
//
//   const SqlWork withdraw = [](SqlSession& sql, const std::string& cents)
//       -> absl::StatusOr<std::string> {
//     const auto rows = sql.Run(
//         "UPDATE account SET cents = cents - $1 WHERE cents >= $1 "
//         "RETURNING cents", {cents});
//     if (rows.empty()) return absl::FailedPreconditionError("no funds");
//     return rows[0][0].text;
//   };
//
// Thread safety: use a session only on the thread that runs your function.

#ifndef TRIVET_PARTS_DATABASES_SQL_SESSION_H_
#define TRIVET_PARTS_DATABASES_SQL_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A parameter of a statement, or a column of a row. A parameter is passed
// separately from the SQL text, so it needs no quoting.
struct TRIVET_EXPORT SqlValue {
  enum Type { kNull, kInteger, kReal, kText, kBlob };

  SqlValue() = default;
  SqlValue(std::nullptr_t) {}
  SqlValue(std::string value) : type(kText), text(std::move(value)) {}
  SqlValue(std::string_view value) : SqlValue(std::string(value)) {}
  SqlValue(const char* value)
      : type(value == nullptr ? kNull : kText),
        text(value == nullptr ? "" : value) {}
  SqlValue(double value);
  // An unsigned value above INT64_MAX becomes text.
  template <typename T, std::enable_if_t<std::is_integral_v<T>, int> = 0>
  SqlValue(T value) : SqlValue(Numeric(std::to_string(value))) {}
  template <typename T>
  SqlValue(const std::optional<T>& value)
      : SqlValue(value.has_value() ? SqlValue(*value) : SqlValue()) {}

  // Returns a value of arbitrary bytes: a BLOB in SQLite, or a bytea in
  // PostgreSQL. Use it for data that may contain NUL, because a text value
  // cannot contain NUL.
  static SqlValue Blob(std::string bytes);

  // Returns a value of type kInteger if `digits` is an integer that fits into
  // int64_t, of type kReal if it has decimals or an exponent, and of type kText
  // otherwise. PostgreSQL gets the exact digits, and SQLite the nearest double.
  static SqlValue Numeric(std::string digits);

  // Returns whether the value is SQL's NULL.
  bool is_null() const { return type == kNull; }

  // Returns the value as an integer. Fails with kFailedPrecondition unless
  // `text` is an integer that fits, so NULL, a blob and "100.00" are errors.
  absl::StatusOr<int64_t> number() const;

  // Returns the double that is nearest to the value. Fails with
  // kFailedPrecondition for NULL, a blob, or a text that is not a number. A
  // double rounds decimals, and SQLite calculates with doubles too. So keep
  // money in whole cents, or in a numeric column of PostgreSQL, and read its
  // `text`.
  absl::StatusOr<double> real() const;

  // A PostgreSQL boolean is returned as the integer 0 or 1. A PostgreSQL
  // numeric with decimals, a date, an array and any other type are returned as
  // kText.
  Type type = kNull;
  std::string text;  // The bytes, or the number as text. Empty for kNull.
};

// The open transaction that is passed to your function. It is valid until your
// function returns.
class TRIVET_EXPORT SqlSession {
 public:
  using Row = std::vector<SqlValue>;

  // The rows of a statement. Reading a row that does not exist throws
  // std::out_of_range, because even a statement that always has a row returns
  // none after an error, such as a lock timeout.
  class Rows : public std::vector<Row> {
   public:
    Rows() = default;
    explicit Rows(std::vector<Row> rows) : std::vector<Row>(std::move(rows)) {}

    Row& operator[](size_t index) { return at(index); }
    const Row& operator[](size_t index) const { return at(index); }

    // Returns the first row.
    Row& front() { return at(0); }
    // Returns the first row.
    const Row& front() const { return at(0); }
    // Returns the last row.
    Row& back() { return at(size() - 1); }
    // Returns the last row.
    const Row& back() const { return at(size() - 1); }
  };

  SqlSession(const SqlSession&) = delete;
  SqlSession& operator=(const SqlSession&) = delete;

  // Runs one statement with the parameters $1, $2 and so on, and returns all of
  // its rows. Statements that begin or end a transaction fail.
  //
  // After an error, this and all later calls return no rows. Your function may
  // treat an error like an empty result, because the resource reports the error
  // in place of whatever your function returns or throws.
  Rows Run(const std::string& sql, const Row& parameters = {});

  // Like Run, for a statement that returns exactly one row. Returns status()
  // after an error, kNotFound if there is no row, and kInternal if there are
  // several. kNotFound and kInternal leave status() OK, so your function must
  // return or handle these two errors itself.
  absl::StatusOr<Row> RunForOneRow(const std::string& sql,
                                   const Row& parameters = {});

  // Returns OK, or the error of the first statement that failed:
  //   kFailedPrecondition  The data is at fault: it violates a constraint, a
  //                        column cannot hold it, or a trigger raised an error.
  //   kInternal            The statement is wrong, or does not fit the schema
  //                        or the database user's rights.
  //   kUnavailable         Any other failure.
  const absl::Status& status() const { return status_; }

  // Returns the transaction id, the idempotency key and the trace of the
  // branch that your function runs for. All three are empty in
  // SqliteResource::Transact, which runs outside any branch. The trace is kept
  // only in memory. So if the participant has restarted or been elected again
  // since the branch began, the trace is empty in SqliteResource's functions
  // `confirm` and `cancel`.
  const TxnContext& context() const { return context_; }

 protected:
  SqlSession() = default;
  ~SqlSession() = default;
  void set_context(TxnContext branch) { context_ = std::move(branch); }

 private:
  virtual absl::StatusOr<std::vector<Row>> Execute(const std::string& sql,
                                                   const Row& parameters) = 0;

  absl::Status status_;
  TxnContext context_;
};

// Your function that runs one branch, and returns the branch's result. `work`
// has the bytes that the transaction's caller has passed for this branch. If
// the function returns an error, its statements are undone and the participant
// votes no:
//   kAborted     A conflict: the answer depends on how other branches end. The
//                request is retried soon.
//   kUnavailable, kDeadlineExceeded, kResourceExhausted, kInternal
//                A failure of the resource. The request is retried. An
//                exception counts as kInternal.
//   Any other    A refusal, which is final. The caller gets it from RefusalOf.
//                Refuse only work that fails however the other branches end.
//
// The function may block. It may run again for the same work, so it must change
// nothing but the database.
using SqlWork = std::function<absl::StatusOr<std::string>(
    SqlSession& sql, const std::string& work)>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_DATABASES_SQL_SESSION_H_

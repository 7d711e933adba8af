// SPDX-License-Identifier: Apache-2.0
//
// Wrappers for libpq's statements, parameters and results, and the conversion
// of its errors to a Status.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RESULT_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RESULT_H_

#include <libpq-fe.h>
#include <postgres_ext.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A parameter in PostgreSQL's binary format.
class PostgresValue {
 public:
  PostgresValue(std::string bytes);  // NOLINT: a bytea.
  PostgresValue(int64_t number);     // NOLINT: a bigint.

  Oid type() const { return type_; }
  const std::string& bytes() const { return bytes_; }

 private:
  Oid type_;
  std::string bytes_;
};

// `sql` refers to the values as $1, $2 and so on. If there are values, `sql`
// must outlive all connections, which cache prepared statements by its address.
struct PostgresStatement {
  const char* sql;
  std::vector<PostgresValue> values;
};

// A statement's values as arrays for libpq. `values` must outlive this object.
struct PostgresArguments {
  explicit PostgresArguments(const std::vector<PostgresValue>& values);

  std::vector<Oid> types;
  std::vector<const char*> bytes;
  std::vector<int> sizes;
  std::vector<int> formats;
};

// Owns a statement's result.
class PostgresResult {
 public:
  explicit PostgresResult(PGresult* result) : result_(result, PQclear) {}

  PGresult* get() const { return result_.get(); }
  int rows() const { return PQntuples(result_.get()); }
  bool has_row() const { return rows() > 0; }

  // Whether the first row's column is NULL or missing.
  bool IsNull(int column) const {
    return !has_row() || column >= PQnfields(get()) ||
           PQgetisnull(get(), 0, column) != 0;
  }

  // These return nullopt if the column is missing, NULL or in the wrong format.
  std::optional<int64_t> Int(int column, int row = 0) const;
  std::optional<std::string_view> Bytes(int column, int row = 0) const;

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> result_;
};

// Returns the SQLSTATE of an error, or "" if it has none.
std::string SqlStateOf(const PGresult* error);

// Maps a SQLSTATE to a Status. See "Appendix A. Error Codes" in the PostgreSQL
// manual.
absl::Status PostgresError(std::string_view sqlstate, std::string_view message);

// Converts an error result. Omits the detail field, which quotes values.
absl::Status StatusOf(const PGresult* error);

// Converts a connection's error. REQUIRES: the connection's verbosity is
// PQERRORS_VERBOSE.
absl::Status ConnectError(const PGconn* connection);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RESULT_H_

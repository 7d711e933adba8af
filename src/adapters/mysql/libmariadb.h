// SPDX-License-Identifier: Apache-2.0
// Libmariadb: pointers to the functions that have the same names in libmariadb
// and in Oracle's libmysqlclient. In a program that links both libraries, the
// linker may bind these names to Oracle's functions, which expect another
// layout of MYSQL. So call them only through Mariadb().

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_LIBMARIADB_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_LIBMARIADB_H_

#include <mysql.h>

#include <memory>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Libmariadb {
  decltype(&mysql_affected_rows) affected_rows = &mysql_affected_rows;
  decltype(&mysql_close) close = &mysql_close;
  decltype(&mysql_errno) error_number = &mysql_errno;
  decltype(&mysql_error) error = &mysql_error;
  decltype(&mysql_fetch_lengths) fetch_lengths = &mysql_fetch_lengths;
  decltype(&mysql_fetch_row) fetch_row = &mysql_fetch_row;
  decltype(&mysql_field_count) field_count = &mysql_field_count;
  decltype(&mysql_free_result) free_result = &mysql_free_result;
  decltype(&mysql_get_client_version) get_client_version =
      &mysql_get_client_version;
  decltype(&mysql_get_server_info) get_server_info = &mysql_get_server_info;
  decltype(&mysql_get_server_version) get_server_version =
      &mysql_get_server_version;
  decltype(&mysql_get_socket) get_socket = &mysql_get_socket;
  decltype(&mysql_get_ssl_cipher) get_ssl_cipher = &mysql_get_ssl_cipher;
  decltype(&mysql_init) init = &mysql_init;
  decltype(&mysql_insert_id) insert_id = &mysql_insert_id;
  decltype(&mysql_more_results) more_results = &mysql_more_results;
  decltype(&mysql_next_result) next_result = &mysql_next_result;
  decltype(&mysql_num_fields) num_fields = &mysql_num_fields;
  decltype(&mysql_read_query_result) read_query_result =
      &mysql_read_query_result;
  decltype(&mysql_real_connect) real_connect = &mysql_real_connect;
  decltype(&mysql_send_query) send_query = &mysql_send_query;
  decltype(&mysql_server_init) server_init = &mysql_server_init;
  decltype(&mysql_use_result) use_result = &mysql_use_result;
  decltype(&mysql_warning_count) warning_count = &mysql_warning_count;

  absl::Status status;  // An error if libmariadb's functions cannot be found.
  // Whether the program's own connections come from another client library.
  bool has_rival = false;
};

// Returns libmariadb's functions. The first call initializes the library.
const Libmariadb& Mariadb();

using MysqlHandle = std::unique_ptr<MYSQL, void (*)(MYSQL*)>;
inline MysqlHandle NewMysqlHandle() {
  return {Mariadb().init(nullptr), Mariadb().close};
}

// Returns kFailedPrecondition if the caller's connection is not libmariadb's,
// or if it reconnects automatically, since later statements would then commit
// on their own. Returns kUnavailable if the connection is null, is closed, or
// has never connected.
absl::Status CheckCallersConnection(MYSQL* connection);

// FindClearedError returns an error if any call on `connection` has
// failed since ForgetErrors, even if later calls have succeeded. That works
// because libmariadb clears an error's text by overwriting only its first byte;
// see CLEAR_CLIENT_ERROR in mysql.h. The error's number is lost. An error that
// libmariadb raises for a prepared statement, such as a missing parameter, is
// found only while that statement is open.
void ForgetErrors(MYSQL* connection);
absl::Status FindClearedError(const MYSQL* connection);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_LIBMARIADB_H_

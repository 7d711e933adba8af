// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/libmariadb.h"

#include <dlfcn.h>
#include <mysql.h>
#include <signal.h>

#include <string>
#include <type_traits>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

using VersionFunction = decltype(&mysql_get_client_version);

VersionFunction VersionFunctionIn(void* library) {
  return reinterpret_cast<VersionFunction>(
      dlsym(library, "mysql_get_client_version"));
}

void FindAll(void* library, Libmariadb* api) {
  const auto find = [library](const char* name, auto* function) {
    *function = reinterpret_cast<std::remove_pointer_t<decltype(function)>>(
        dlsym(library, name));
  };
  find("mysql_affected_rows", &api->affected_rows);
  find("mysql_close", &api->close);
  find("mysql_errno", &api->error_number);
  find("mysql_error", &api->error);
  find("mysql_fetch_lengths", &api->fetch_lengths);
  find("mysql_fetch_row", &api->fetch_row);
  find("mysql_field_count", &api->field_count);
  find("mysql_free_result", &api->free_result);
  find("mysql_get_client_version", &api->get_client_version);
  find("mysql_get_server_info", &api->get_server_info);
  find("mysql_get_server_version", &api->get_server_version);
  find("mysql_get_socket", &api->get_socket);
  find("mysql_get_ssl_cipher", &api->get_ssl_cipher);
  find("mysql_init", &api->init);
  find("mysql_insert_id", &api->insert_id);
  find("mysql_more_results", &api->more_results);
  find("mysql_next_result", &api->next_result);
  find("mysql_num_fields", &api->num_fields);
  find("mysql_read_query_result", &api->read_query_result);
  find("mysql_real_connect", &api->real_connect);
  find("mysql_send_query", &api->send_query);
  find("mysql_server_init", &api->server_init);
  find("mysql_use_result", &api->use_result);
  find("mysql_warning_count", &api->warning_count);
}

Libmariadb FindLibmariadb() {
  Libmariadb api;
  const auto linked = mysql_get_client_version();
  void* const library = dlopen("libmariadb.so.3", RTLD_LAZY | RTLD_NOLOAD);
  const VersionFunction own =
      library == nullptr ? nullptr : VersionFunctionIn(library);
  if (own != nullptr && own() != linked) {
    FindAll(library, &api);
    api.has_rival = true;
  } else if (own == nullptr && linked >= 50000 && linked < 100000) {
    api.has_rival = true;
    api.status = absl::FailedPreconditionError(
        "this program's mysql_ functions are those of Oracle's libmysqlclient; "
        "link libmariadb as a shared library, so that trivet can use it beside "
        "that one");
  } else if (const VersionFunction first = VersionFunctionIn(RTLD_DEFAULT)) {
    // If trivet is a shared library, the rest of the program may be bound to
    // another client library than trivet is.
    api.has_rival = first() != linked;
  }
  return api;
}

// When libmariadb initializes, it sets SIGPIPE to be ignored, even if the
// application has a handler. This function restores that handler.
Libmariadb StartLibmariadb() {
  Libmariadb api = FindLibmariadb();
  if (!api.status.ok()) return api;
  struct sigaction before {};
  sigaction(SIGPIPE, nullptr, &before);
  api.server_init(0, nullptr, nullptr);
  if (before.sa_handler != SIG_DFL) sigaction(SIGPIPE, &before, nullptr);
  return api;
}

// The message includes the handle's last error, which tells why a login failed.
absl::Status NotOpen(MYSQL* connection) {
  std::string text = "the connection is not open; reconnect it";
  if (connection != nullptr && Mariadb().error_number(connection) != 0) {
    absl::StrAppend(&text, ". Its last error: ", Mariadb().error(connection),
                    " (error ", Mariadb().error_number(connection), ")");
  }
  return absl::UnavailableError(text);
}

}  // namespace

const Libmariadb& Mariadb() {
  static const Libmariadb* const api = new Libmariadb(StartLibmariadb());
  return *api;
}

absl::Status CheckCallersConnection(MYSQL* connection) {
  if (Mariadb().has_rival) {
    return absl::FailedPreconditionError(
        "this program's connections come from Oracle's libmysqlclient, which "
        "trivet cannot use; compile and link the program with libmariadb "
        "instead");
  }
  // Until a login has succeeded, some functions of libmariadb follow null
  // pointers. A failed reconnect leaves the handle in that state too.
  if (connection == nullptr ||
      Mariadb().get_server_info(connection) == nullptr ||
      Mariadb().get_socket(connection) < 0)
    return NotOpen(connection);
  my_bool reconnects = 0;
  mysql_get_optionv(connection, MYSQL_OPT_RECONNECT, &reconnects);
  if (reconnects == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the connection has MYSQL_OPT_RECONNECT, so statements after a reconnect "
      "would commit alone; switch it off");
}

void ForgetErrors(MYSQL* connection) {
  connection->net.last_errno = 0;
  connection->net.last_error[0] = '\0';
  connection->net.last_error[1] = '\0';
  for (const auto* at = connection->stmts; at != nullptr; at = at->next)
    static_cast<MYSQL_STMT*>(at->data)->last_errno = 0;
}

absl::Status FindClearedError(const MYSQL* connection) {
  const char* const rest = &connection->net.last_error[1];
  if (*rest != '\0') {
    // The messages of a deadlock and of a lock timeout end like this.
    return {absl::EndsWith(rest, "try restarting transaction")
                ? absl::StatusCode::kAborted
                : absl::StatusCode::kFailedPrecondition,
            absl::StrCat("...", rest)};
  }
  for (const auto* at = connection->stmts; at != nullptr; at = at->next) {
    const auto* const statement = static_cast<const MYSQL_STMT*>(at->data);
    if (statement->last_errno != 0)
      return absl::FailedPreconditionError(statement->last_error);
  }
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

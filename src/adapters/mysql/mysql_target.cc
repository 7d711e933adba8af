// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_target.h"

#include <mysql.h>

#include <algorithm>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tls.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/io/background_log.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "trivet/adapters/mysql/mysql_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

absl::Status CheckMysqlOptions(const MysqlOptions& options) {
  const auto is_of_name = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '$' || c == '-';
  };
  const std::string& database = options.database;
  absl::Status status;
  if (database.empty() || database.size() > 64 ||
      !std::all_of(database.begin(), database.end(), is_of_name)) {
    status = InvalidValue("database", Quoted(database),
                          "1 to 64 letters, digits, '_', '$' and '-'");
  }
  if (options.endpoints.empty())
    status.Update(absl::InvalidArgumentError("endpoints is empty"));
  for (const std::string& endpoint : options.endpoints) {
    if (absl::StartsWith(endpoint, "/") || Endpoint::IsValid(endpoint))
      continue;
    status.Update(InvalidValue("endpoints",
                               Quoted(WithoutCredentials(endpoint)),
                               "HOST:PORT or an absolute path"));
  }
  status = CheckFields(
      "MysqlOptions", {status, PemFiles::Of(options).Read().status(),
                       CheckDuration("answer_timeout", options.answer_timeout,
                                     absl::Milliseconds(1), absl::Minutes(1))});
  status.Update(CredentialSource::Of(options).Check("MysqlOptions"));
  status.Update(PemFiles::Of(options).Check("MysqlOptions", options.tls));
  if (!status.ok() || options.verify_host_name) return status;
  if (options.ca_file.empty()) {
    return absl::InvalidArgumentError(
        "MysqlOptions.verify_host_name is cleared (ssl-mode=VERIFY_CA), so any "
        "public certificate would pass; set ca_file (ca=FILE)");
  }
  return status;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const MysqlTarget>> MysqlTarget::Of(
    const MysqlOptions& options, Use use) {
  if (absl::Status valid = CheckMysqlOptions(options); !valid.ok())
    return valid;
  if (!Mariadb().status.ok()) return Mariadb().status;
  if (absl::Status s = CheckMysqlCanVerify(options); !s.ok()) return s;
  auto target = std::make_shared<MysqlTarget>();
  target->options = options;
  target->use = use;
  target->watch = MakeForkSafe<PrimaryWatch>(
      options.answer_timeout,
      "To go back to it on purpose, stop the other, run DELETE FROM "
      "trivet_primary on this one, and start a client",
      absl::StrCat("mysql ", options.database, " ",
                   absl::StrJoin(options.endpoints, " ")));
  for (const std::string& text : options.endpoints) {
    target->endpoints.push_back(text[0] == '/' ? Endpoint{text, 0, true}
                                               : Endpoint::Parse(text));
  }
  target->name = absl::StrCat(options.database, " (MySQL at ",
                              absl::StrJoin(options.endpoints, ","), ")");
  target->is_address_trusted = options.wait_for_server;
  if (absl::Status s = MoveToBackground(&target->options.log); !s.ok())
    return s;
  return target;
}

bool MysqlTarget::LogIn(MYSQL* mysql, const Endpoint& endpoint,
                        const Dialer::Winner& server) const {
  const auto set = [mysql](mysql_option option, auto value) {
    mysql_optionsv(mysql, option, &value);
  };
  const auto set_text = [mysql](mysql_option option, const std::string& text) {
    if (!text.empty()) mysql_optionsv(mysql, option, text.c_str());
  };
  set(MYSQL_OPT_PROTOCOL,
      endpoint.is_path ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP);
  set(MYSQL_OPT_LOCAL_INFILE, 0U);
  set(MYSQL_OPT_MAX_ALLOWED_PACKET, MysqlReply::kSizeMax);
  set_text(MYSQL_SET_CHARSET_NAME, "utf8mb4");
  // The TLS handshake blocks in the socket. These short timeouts interrupt it,
  // so that MysqlDeadline still applies.
  for (const mysql_option wait :
       {MYSQL_OPT_CONNECT_TIMEOUT, MYSQL_OPT_READ_TIMEOUT,
        MYSQL_OPT_WRITE_TIMEOUT})
    set(wait, 1U);
  // Verification is always on with TLS, because libmariadb would otherwise fall
  // back to plain text.
  set(MYSQL_OPT_SSL_ENFORCE, static_cast<my_bool>(options.tls));
  set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, static_cast<my_bool>(options.tls));
  set_text(MYSQL_OPT_SSL_CA, options.ca_file);
  set_text(MYSQL_OPT_SSL_CERT, options.cert_file);
  set_text(MYSQL_OPT_SSL_KEY, options.key_file);
  // Without TLS, only these plugins are allowed, because the others send the
  // password in clear text.
  if (!options.tls && !endpoint.is_path) {
    set_text(MARIADB_OPT_RESTRICTED_AUTH,
             "mysql_native_password,caching_sha2_password,sha256_password,"
             "client_ed25519,parsec");
  }
  // With TLS, libmariadb gets the host's name rather than its address, because
  // it verifies the certificate against the host that it connects to.
  const std::string& host = options.tls ? endpoint.host : server.address;
  return ConnectVerified(mysql, options, [&] {
    return Mariadb().real_connect(
               mysql, endpoint.is_path ? nullptr : host.c_str(),
               options.username.c_str(), server.credentials.password.c_str(),
               options.database.c_str(), static_cast<unsigned>(endpoint.port),
               endpoint.is_path ? endpoint.host.c_str() : nullptr,
               CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS |
                   CLIENT_REMEMBER_OPTIONS) != nullptr;
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

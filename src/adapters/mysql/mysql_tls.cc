// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_tls.h"

#include <errmsg.h>
#include <mysql.h>

#if defined(TRIVET_HAS_OPENSSL) && defined(MARIADB_TLS_VERIFY_ERROR)
#define TRIVET_VERIFIES_MYSQL
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#endif

#include <cstddef>
#include <mutex>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/adapters/mysql/libmariadb.h"
#include "trivet/adapters/mysql/mysql_options.h"

// libmariadb exports it, but does not install its header.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int ma_pvio_register_callback(
    my_bool adds, void (*callback)(int, MYSQL*, const unsigned char*, size_t));

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// The login that this thread is making. It is thread-local because libmariadb
// passes no user data to the callbacks.
struct TlsLogin {
  MYSQL* mysql;
  bool verifies_host_name;
  std::string refusal;
};
thread_local TlsLogin* tls_login = nullptr;

// In libmariadb 3.3, a single option both requires TLS and checks the host
// name. The authority is checked with or without that option. So to skip only
// the host name, this callback clears the option after the first packet, which
// asks for TLS.
void SkipHostName(int is_write, MYSQL* mysql, const unsigned char*, size_t) {
  if (is_write == 0 || tls_login == nullptr || tls_login->mysql != mysql ||
      tls_login->verifies_host_name)
    return;
  const my_bool verifies = 0;
  mysql_optionsv(mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
}

#if defined(TRIVET_VERIFIES_MYSQL)

// The first fields of MARIADB_TLS. They are repeated here because its header
// includes a file that libmariadb does not install.
struct MariadbTls {
  void* data;
  void* pvio;
  SSL* ssl;
};

// Returns "" if the server's certificate is acceptable.
std::string RefusalOf(const SSL* ssl, const TlsLogin& login) {
  X509* const certificate = sk_X509_value(SSL_get_peer_cert_chain(ssl), 0);
  if (certificate == nullptr) return "the server has sent no certificate";
  if (const auto result = SSL_get_verify_result(ssl); result != X509_V_OK) {
    return absl::StrCat("the server's certificate is not trusted: ",
                        X509_verify_cert_error_string(result));
  }
  const char* const host = login.mysql->host;
  const bool is_named =
      X509_check_host(certificate, host, 0, 0, nullptr) == 1 ||
      X509_check_ip_asc(certificate, host, 0) == 1;
  return is_named || !login.verifies_host_name ? "" : kWrongMysqlHost;
}

int VerifyServer(MariadbTls* tls, unsigned /*checks*/) {
  if (tls_login == nullptr) return 1;
  tls_login->refusal = RefusalOf(tls->ssl, *tls_login);
  if (tls_login->refusal.empty()) return 0;
  // With a less severe status, libmariadb would still send the login.
  tls_login->mysql->net.tls_verify_status = MARIADB_TLS_VERIFY_ERROR;
  return 1;
}

// Returns false if libmariadb does not use the same OpenSSL as trivet.
bool TakeOverVerification(MYSQL* mysql) {
  const char* library = "";
  mariadb_get_infov(nullptr, MARIADB_TLS_LIBRARY, &library);
  return absl::StartsWith(library, OpenSSL_version(OPENSSL_VERSION)) &&
         mysql_optionsv(mysql, MARIADB_OPT_TLS_VERIFICATION_CALLBACK,
                        &VerifyServer) == 0;
}

#else

bool TakeOverVerification(MYSQL*) { return false; }

#endif

}  // namespace

absl::Status CheckMysqlCanVerify(const MysqlOptions& options) {
  const auto series = Mariadb().get_client_version() / 100;
  if (!options.tls || series == 303 ||
      TakeOverVerification(NewMysqlHandle().get()))
    return absl::OkStatus();
  if (!options.verify_host_name) {
    return absl::UnimplementedError(
        "verifying only the authority needs libmariadb 3.3, or a later one on "
        "the same OpenSSL as trivet; give the server a certificate for its "
        "host name");
  }
  if (series < 303 || !options.ca_file.empty()) return absl::OkStatus();
  return absl::UnimplementedError(
      "this libmariadb may trust a self-signed certificate; set ca_file "
      "(ca=FILE), or build it and trivet with the same OpenSSL");
}

bool ConnectVerified(MYSQL* mysql, const MysqlOptions& options,
                     absl::FunctionRef<bool()> connect) {
  if (!TakeOverVerification(mysql) && !options.verify_host_name) {
    static std::once_flag registered;
    std::call_once(registered, ma_pvio_register_callback, my_bool{1},
                   &SkipHostName);
  }
  TlsLogin login = {mysql, options.verify_host_name, ""};
  tls_login = &login;
  const bool is_connected = connect();
  tls_login = nullptr;
  if (login.refusal.empty()) return is_connected;
  // The error is replaced, because libmariadb would report only a lost
  // connection.
  const std::string text = "TLS/SSL error: " + login.refusal;
  NET& net = mysql->net;
  net.last_errno = CR_SSL_CONNECTION_ERROR;
  net.last_error[text.copy(net.last_error, MYSQL_ERRMSG_SIZE - 1)] = 0;
  return false;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

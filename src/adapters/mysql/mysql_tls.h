// SPDX-License-Identifier: Apache-2.0
//
// Makes libmariadb verify a server's certificate as MysqlOptions promises.
//
// By itself, no version checks only the authority. Version 3.4 also skips the
// host name on loopback. Without a file of authorities, it trusts any
// certificate there, and elsewhere sends the login before it decides.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TLS_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TLS_H_

#include <mysql.h>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The words of libmariadb 3.4 for a certificate that names another host.
inline constexpr char kWrongMysqlHost[] = "Hostname verification failed";

// kUnimplemented: this libmariadb cannot verify as `options` asks.
absl::Status CheckMysqlCanVerify(const MysqlOptions& options);

// Returns the result of `connect`, which calls mysql_real_connect on `mysql`.
bool ConnectVerified(MYSQL* mysql, const MysqlOptions& options,
                     absl::FunctionRef<bool()> connect);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TLS_H_

// SPDX-License-Identifier: Apache-2.0
// Makes libmariadb verify a server's certificate as MysqlOptions promises.
//
// No version of libmariadb has an option to check the certificate authority but
// not the host name. Version 3.4 also skips the check of the host name on
// loopback. Without a CA file, 3.4 trusts any certificate on loopback, and on
// other addresses it sends the login before it has accepted the certificate.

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

// libmariadb 3.4's message for a certificate that names another host.
inline constexpr char kWrongMysqlHost[] = "Hostname verification failed";

// Returns kUnimplemented if this libmariadb cannot verify certificates as
// `options` asks.
absl::Status CheckMysqlCanVerify(const MysqlOptions& options);

// Returns the result of `connect`, which calls mysql_real_connect on `mysql`.
bool ConnectVerified(MYSQL* mysql, const MysqlOptions& options,
                     absl::FunctionRef<bool()> connect);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TLS_H_

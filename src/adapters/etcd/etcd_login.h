// SPDX-License-Identifier: Apache-2.0
//
// The request that logs in to an etcd member, and the error for its rejection.
//
// Thread safety: the functions are pure.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_LOGIN_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_LOGIN_H_

#include <memory>

#include "absl/status/status.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline EtcdCalls::Request EtcdLogin(
    const std::shared_ptr<EtcdConnection>& connection,
    const EtcdOptions& options) {
  trivet_etcd::AuthenticateRequest login;
  login.set_name(options.username);
  login.set_password(connection->password());
  return {connection, "/etcdserverpb.Auth/Authenticate",
          login.SerializeAsString(), "", options.answer_timeout};
}

inline absl::Status EtcdLoginRejected(const EtcdConnection& connection) {
  return absl::UnauthenticatedError("etcd at " + connection.endpoint() +
                                    " rejected the username or password");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_LOGIN_H_

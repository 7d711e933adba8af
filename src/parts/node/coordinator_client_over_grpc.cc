// SPDX-License-Identifier: Apache-2.0

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/grpc_caller.h"
#include "src/internal/argument_checks.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/parts/node/node.h"
#include "trivet/txn/coordinator_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

absl::StatusOr<std::unique_ptr<CoordinatorClient>> OpenCoordinatorClient(
    const CoordinatorClientOptions& options) {
  absl::Status valid = internal::CheckFields(
      "CoordinatorClientOptions",
      {internal::CheckSize("coordinator", options.coordinator, 1, 200),
       internal::CheckSize("caller", options.caller, 1, 200)});
  if (!valid.ok()) return valid;
  GrpcTransportOptions net;
  net.peers[options.coordinator] = options.addresses;
  net.tls = options.tls;
  net.allow_plaintext = options.allow_plaintext;
  net.certificate_name = options.certificate_name;
  const auto caller = internal::GrpcCaller::Create(net, options.caller);
  if (!caller.ok()) return caller.status();
  return CoordinatorClient::Create(
      options.coordinator, (*caller)->addresses(),
      [grpc = *caller](const std::string& address, const std::string& call,
                       absl::Duration timeout,
                       CoordinatorClient::ReplyDone done) {
        grpc->Call(address, call, timeout, std::move(done));
      });
}

TRIVET_NAMESPACE_END
}  // namespace trivet

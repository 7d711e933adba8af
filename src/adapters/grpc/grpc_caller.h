// SPDX-License-Identifier: Apache-2.0
//
// GrpcCaller: carries a front end's calls to the candidates of a coordinator.
// It reads its certificate again when the files have changed.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALLER_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALLER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT GrpcCaller {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

  // Calls the one role in `options.peers`. Fails like GrpcTransport::Create.
  static absl::StatusOr<std::shared_ptr<GrpcCaller>> Create(
      GrpcTransportOptions options, const std::string& caller);

  // Cancels the open calls, and waits for them.
  virtual ~GrpcCaller() = default;

  virtual std::vector<std::string> addresses() const = 0;

  // See CoordinatorClient::Carrier.
  virtual void Call(const std::string& address, const std::string& call,
                    absl::Duration timeout, Done done) = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALLER_H_

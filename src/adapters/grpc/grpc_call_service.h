// SPDX-License-Identifier: Apache-2.0
//
// GrpcCallService: receives the calls of front ends. It checks each caller
// against its certificate, and hands the bytes to that coordinator's handler.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALL_SERVICE_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALL_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "coordinator.grpc.pb.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/mutex.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class GrpcCallService final
    : public trivet_coordinator::v1::Coordinator::WithRawCallbackMethod_RunOnce<
          trivet_coordinator::v1::Coordinator::Service> {
 public:
  explicit GrpcCallService(const GrpcSettings* settings)
      : settings_(*settings) {}

  void SetHandler(const std::string& role, GrpcTransport::CallHandler handler);

  // Close ends all open calls, and refuses new ones until Reopen. The clients
  // of those calls send them again.
  void Close();
  void Reopen();

  using WithRawCallbackMethod_RunOnce::RunOnce;
  grpc::ServerUnaryReactor* RunOnce(grpc::CallbackServerContext* context,
                                    const grpc::ByteBuffer* request,
                                    grpc::ByteBuffer* response) override;

 private:
  class OpenCall;

  grpc::Status Dispatch(const grpc::CallbackServerContext& context,
                        const grpc::ByteBuffer& request,
                        const std::shared_ptr<OpenCall>& open);
  bool HasNoCalls() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return calls_.empty();
  }

  const GrpcSettings& settings_;
  Mutex mu_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::map<std::string, GrpcTransport::CallHandler> handlers_
      ABSL_GUARDED_BY(mu_);
  std::set<std::shared_ptr<OpenCall>> calls_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_CALL_SERVICE_H_

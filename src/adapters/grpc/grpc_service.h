// SPDX-License-Identifier: Apache-2.0
//
// GrpcService: the receiving side. It checks each envelope against the sender's
// certificate and the size limit, and hands the valid ones on.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_SERVICE_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/mutex.h"
#include "transport.grpc.pb.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Sets `names` to those in the client's certificate.
grpc::Status AuthenticateClient(const GrpcSettings& settings,
                                const grpc::CallbackServerContext& context,
                                std::set<std::string>* names);

inline grpc::Status ReceiverStopping() {
  return {grpc::StatusCode::UNAVAILABLE, "the receiver is stopping"};
}

// The method is raw so that a malformed batch does not end the stream.
class GrpcService final
    : public trivet_transport::v1::Transport::WithRawCallbackMethod_Send<
          trivet_transport::v1::Transport::Service> {
 public:
  // `deliver` runs on gRPC's threads, and returns whether the role is served.
  GrpcService(Executor* executor, const GrpcSettings* settings,
              std::function<bool(Envelope)> deliver)
      : executor_(executor),
        settings_(*settings),
        deliver_(std::move(deliver)) {}

  // Close ends all streams, which would block a server's Shutdown, and refuses
  // new ones until Reopen. It does not need the executor.
  void Close();
  void Reopen();

  GrpcTransportCounters Counters() const;

  using WithRawCallbackMethod_Send::Send;
  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Send(
      grpc::CallbackServerContext* context) override;

 private:
  class Stream;

  void Receive(grpc::ByteBuffer* bytes, const std::set<std::string>& names);
  void Count(uint64_t GrpcTransportCounters::*counter);
  bool HasNoStreams() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return streams_.empty();
  }

  Executor* const executor_;
  const GrpcSettings& settings_;
  const std::function<bool(Envelope)> deliver_;

  mutable Mutex mu_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::set<std::shared_ptr<Stream>> streams_ ABSL_GUARDED_BY(mu_);
  GrpcTransportCounters counters_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_SERVICE_H_

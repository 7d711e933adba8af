// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/grpc_call_service.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator.pb.h"
#include "src/adapters/grpc/grpc_bytes.h"
#include "src/adapters/grpc/grpc_service.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A call in progress. The handler's reply, a cancellation and Close race to end
// the call, and the first of them wins.
class GrpcCallService::OpenCall final
    : public grpc::ServerUnaryReactor,
      public std::enable_shared_from_this<OpenCall> {
 public:
  OpenCall(GrpcCallService* service, grpc::ByteBuffer* response)
      : service_(service), response_(response) {}

  void End(const grpc::Status& status, const std::string& reply = "") {
    if (has_ended_.exchange(true)) return;
    *response_ = BufferOf(reply);
    Finish(status);
  }

  void OnCancel() override { shared_from_this()->End(grpc::Status::CANCELLED); }

  void OnDone() override {
    const std::shared_ptr<OpenCall> self = shared_from_this();
    const MutexLock lock(&service_->mu_);
    service_->calls_.erase(self);
  }

 private:
  GrpcCallService* const service_;
  grpc::ByteBuffer* const response_;
  std::atomic<bool> has_ended_{false};
};

void GrpcCallService::SetHandler(const std::string& role,
                                 GrpcTransport::CallHandler handler) {
  const MutexLock lock(&mu_);
  handlers_.erase(role);
  if (handler != nullptr) handlers_[role] = std::move(handler);
}

grpc::ServerUnaryReactor* GrpcCallService::RunOnce(
    grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
    grpc::ByteBuffer* response) {
  const auto open = std::make_shared<OpenCall>(this, response);
  grpc::Status status;
  {
    const MutexLock lock(&mu_);
    calls_.insert(open);
    if (closed_) status = ReceiverStopping();
  }
  if (status.ok()) status = Dispatch(*context, *request, open);
  // gRPC would count the request against the server's quota of memory until the
  // call ends. It declares the buffer const, but does not use it again.
  const_cast<grpc::ByteBuffer*>(request)->Clear();
  if (!status.ok()) open->End(status);
  return open.get();
}

grpc::Status GrpcCallService::Dispatch(
    const grpc::CallbackServerContext& context, const grpc::ByteBuffer& request,
    const std::shared_ptr<OpenCall>& open) {
  std::set<std::string> names;
  if (grpc::Status known = AuthenticateClient(settings_, context, &names);
      !known.ok())
    return known;
  std::string bytes = BytesOf(request);
  trivet_coordinator::v1::Call call;
  if (!call.ParseFromString(bytes))
    return {grpc::StatusCode::INVALID_ARGUMENT, "the call is malformed"};
  if (settings_.options().tls.has_value() &&
      names.count(settings_.CertificateName(call.caller())) == 0) {
    return {grpc::StatusCode::PERMISSION_DENIED,
            absl::StrCat("the client's certificate does not name the caller ",
                         Quoted(call.caller()))};
  }
  GrpcTransport::CallHandler handler;
  {
    const MutexLock lock(&mu_);
    const auto found = handlers_.find(call.coordinator());
    if (found != handlers_.end()) handler = found->second;
  }
  if (handler == nullptr) {
    return {grpc::StatusCode::UNAVAILABLE,
            absl::StrCat("this process has no candidate for the coordinator ",
                         Quoted(call.coordinator()))};
  }
  handler(call.caller(), std::move(bytes), [open](const std::string& reply) {
    open->End(grpc::Status::OK, reply);
  });
  return grpc::Status::OK;
}

void GrpcCallService::Close() {
  std::set<std::shared_ptr<OpenCall>> calls;
  {
    const MutexLock lock(&mu_);
    closed_ = true;
    calls = calls_;
  }
  for (const auto& call : calls) call->End(ReceiverStopping());
  const MutexLock lock(&mu_);
  mu_.Await(When(this, &GrpcCallService::HasNoCalls));
}

void GrpcCallService::Reopen() {
  const MutexLock lock(&mu_);
  closed_ = false;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

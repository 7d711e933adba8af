// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/grpc_service.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/ascii.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/mutex.h"
#include "transport.pb.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// gRPC may free the call at any time after Finish, and unlike a client, a
// server cannot delay that with AddHold. So Finish is deferred while another
// thread is starting an operation.
class GrpcService::Stream final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
      public std::enable_shared_from_this<Stream> {
 public:
  Stream(GrpcService* service, std::set<std::string> names)
      : service_(service), names_(std::move(names)) {}

  void Read(bool is_first) {
    {
      const MutexLock lock(&mu_);
      if (end_.has_value()) return;
      ++starting_;
    }
    if (is_first) StartSendInitialMetadata();
    StartRead(&bytes_);
    std::optional<grpc::Status> deferred;
    {
      const MutexLock lock(&mu_);
      if (--starting_ == 0) deferred = end_;
    }
    if (deferred.has_value()) Finish(*deferred);
  }

  void End(const grpc::Status& status) {
    {
      const MutexLock lock(&mu_);
      if (end_.has_value()) return;
      end_ = status;
      if (starting_ > 0) return;
    }
    Finish(status);
  }

  // gRPC keeps the stream until a reaction returns. `self` shows that order to
  // ThreadSanitizer, which cannot see into gRPC.
  void OnReadDone(bool ok) override {
    const std::shared_ptr<Stream> self = shared_from_this();
    if (!ok) return End(grpc::Status::OK);
    ahead_ += std::max(bytes_.Length(), kAheadMax / 32);
    service_->Receive(&bytes_, names_);
    if (ahead_ < kAheadMax) return Read(/*is_first=*/false);
    // This read queues behind the deliveries, so a busy executor slows the
    // sender down instead of filling memory.
    ahead_ = 0;
    service_->executor_->Post([weak = weak_from_this()] {
      if (const auto stream = weak.lock()) stream->Read(/*is_first=*/false);
    });
  }

  void OnCancel() override { shared_from_this()->End(grpc::Status::CANCELLED); }

  void OnDone() override {
    const std::shared_ptr<Stream> self = shared_from_this();
    const MutexLock lock(&service_->mu_);
    service_->streams_.erase(self);
  }

 private:
  GrpcService* const service_;
  const std::set<std::string> names_;  // From the sender's certificate.
  grpc::ByteBuffer bytes_;

  // ahead_ counts the bytes read since the executor last caught up. Waiting for
  // the executor after every message would wake two more threads each time.
  static constexpr size_t kAheadMax = size_t{64} << 10;
  size_t ahead_ = 0;

  Mutex mu_;
  int starting_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<grpc::Status> end_ ABSL_GUARDED_BY(mu_);
};

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* GrpcService::Send(
    grpc::CallbackServerContext* context) {
  std::set<std::string> names;
  grpc::Status status = AuthenticateClient(settings_, *context, &names);
  const auto stream = std::make_shared<Stream>(this, std::move(names));
  {
    const MutexLock lock(&mu_);
    streams_.insert(stream);
    if (closed_) status = ReceiverStopping();
  }
  if (status.ok()) {
    stream->Read(/*is_first=*/true);
  } else {
    stream->End(status);
  }
  return stream.get();
}

// The service checks each client itself, because it may run on the
// application's gRPC server, which may admit more clients than the transport's
// server would.
grpc::Status AuthenticateClient(const GrpcSettings& settings,
                                const grpc::CallbackServerContext& context,
                                std::set<std::string>* names) {
  const GrpcTransportOptions& options = settings.options();
  if (!options.tls.has_value()) {
    if (options.allow_plaintext || IsUnix(context.peer()))
      return grpc::Status::OK;
    return {
        grpc::StatusCode::PERMISSION_DENIED,
        "the receiver refuses TCP without TLS; use unix:PATH, or set tls or "
        "allow_plaintext there"};
  }
  if (const auto client = context.auth_context();
      client != nullptr && client->IsPeerAuthenticated()) {
    for (const grpc::string_ref& name :
         client->FindPropertyValues(GRPC_PEER_DNS_PROPERTY_NAME)) {
      names->insert(
          absl::AsciiStrToLower(std::string(name.data(), name.size())));
    }
  }
  if (!names->empty()) return grpc::Status::OK;
  return {grpc::StatusCode::UNAUTHENTICATED,
          "the receiver needs a client certificate with the sender's roles as "
          "DNS names"};
}

void GrpcService::Receive(grpc::ByteBuffer* bytes,
                          const std::set<std::string>& names) {
  using trivet_transport::v1::Batch;
  Batch batch;
  if (!grpc::SerializationTraits<Batch>::Deserialize(bytes, &batch).ok())
    return Count(&GrpcTransportCounters::malformed);
  const GrpcTransportOptions& options = settings_.options();
  for (auto& fields : *batch.mutable_envelopes()) {
    Envelope envelope;
    envelope.from = std::move(*fields.mutable_from());
    envelope.to = std::move(*fields.mutable_to());
    envelope.payload = std::move(*fields.mutable_payload());
    if (SizeOf(envelope) > options.envelope_size_max) {
      Count(&GrpcTransportCounters::too_large);
    } else if (options.tls.has_value() &&
               names.count(settings_.CertificateName(envelope.from)) == 0) {
      Count(&GrpcTransportCounters::forged);
    } else {
      Count(deliver_(std::move(envelope)) ? &GrpcTransportCounters::received
                                          : &GrpcTransportCounters::unserved);
    }
  }
}

void GrpcService::Count(uint64_t GrpcTransportCounters::*counter) {
  const MutexLock lock(&mu_);
  ++(counters_.*counter);
}

GrpcTransportCounters GrpcService::Counters() const {
  const MutexLock lock(&mu_);
  return counters_;
}

void GrpcService::Close() {
  std::vector<std::shared_ptr<Stream>> streams;
  {
    const MutexLock lock(&mu_);
    closed_ = true;
    streams.assign(streams_.begin(), streams_.end());
  }
  for (const auto& stream : streams) stream->End(ReceiverStopping());
  const MutexLock lock(&mu_);
  mu_.Await(When(this, &GrpcService::HasNoStreams));
}

void GrpcService::Reopen() {
  const MutexLock lock(&mu_);
  closed_ = false;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/grpc_caller.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "coordinator.pb.h"
#include "src/adapters/grpc/grpc_bytes.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/mutex.h"
#include "src/io/grpc_start.h"
#include "src/io/native_thread.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kRunOnceMethod[] = "/trivet_coordinator.v1.Coordinator/RunOnce";

class GrpcCallerImpl final : public GrpcCaller {
 public:
  GrpcCallerImpl(GrpcTransportOptions options, std::string caller)
      : settings_(std::move(options)), caller_(std::move(caller)) {
    trivet_coordinator::v1::Call call;
    call.set_caller(caller_);
    caller_field_ = call.SerializeAsString();
  }

  ~GrpcCallerImpl() override {
    std::vector<std::shared_ptr<Rpc>> open;
    {
      const MutexLock lock(&mu_);
      open.assign(open_.begin(), open_.end());
    }
    for (const auto& rpc : open) rpc->context.TryCancel();
    const MutexLock lock(&mu_);
    mu_.Await(When(this, &GrpcCallerImpl::HasNoOpenCalls));
  }

  absl::Status Start() {
    absl::Status status = settings_.Check();
    if (status.ok()) status = ReadCertificate();
    return status.ok()
               ? settings_.CheckSender(*settings_.certificate(), caller_)
               : status;
  }

  std::vector<std::string> addresses() const override {
    const std::set<std::string> all = SplitAddresses(role().second);
    return {all.begin(), all.end()};
  }

  void Call(const std::string& address, const std::string& call,
            absl::Duration timeout, Done done) override {
    const SignalsBlocked blocked;
    const auto rpc = std::make_shared<Rpc>();
    rpc->channel = ChannelTo(address);
    // Concatenating two encoded protocol buffers merges their fields.
    rpc->request = BufferOf(call + caller_field_);
    rpc->done = std::move(done);
    rpc->context.set_deadline(
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                     gpr_time_from_micros(absl::ToInt64Microseconds(timeout),
                                          GPR_TIMESPAN)));
    RpcList ended;
    RpcList::iterator place;
    {
      const MutexLock lock(&mu_);
      ended.swap(ended_);
      place = open_.insert(open_.end(), rpc);
    }
    grpc::GenericStub(rpc->channel)
        .UnaryCall(&rpc->context, kRunOnceMethod, {}, &rpc->request,
                   &rpc->response, [this, place](const grpc::Status& status) {
                     OnEnded(place, status);
                   });
  }

 private:
  struct Rpc {
    std::shared_ptr<grpc::Channel> channel;
    grpc::ClientContext context;
    grpc::ByteBuffer request;
    grpc::ByteBuffer response;
    Done done;
  };
  using RpcList = std::list<std::shared_ptr<Rpc>>;
  struct Link {
    std::shared_ptr<grpc::Channel> channel;
    MonotonicTime since;
    MonotonicTime used_at;
  };

  const std::pair<const std::string, std::string>& role() const {
    return *settings_.options().peers.begin();
  }

  absl::Status ReadCertificate() {
    auto certificate = settings_.ReadCertificate(/*has_peers=*/true, {caller_});
    if (!certificate.ok()) return certificate.status();
    settings_.UseCertificate(*std::move(certificate));
    return absl::OkStatus();
  }

  // A channel without a connection would wait for gRPC's own backoff, of up to
  // two minutes, and would try its old addresses first. An idle connection may
  // have been forgotten by a NAT, since servers permit no pings without a call.
  static bool NeedsReplacing(const Link& link, MonotonicTime now) {
    constexpr absl::Duration kAgeMin = absl::Milliseconds(250);
    if (link.channel == nullptr || now - link.used_at >= kGrpcIdleMax)
      return true;
    const auto state = link.channel->GetState(/*try_to_connect=*/false);
    return now - link.since >= kAgeMin && state != GRPC_CHANNEL_READY &&
           state != GRPC_CHANNEL_CONNECTING;
  }

  // If the certificate files are unusable, a later call reads them again,
  // because a renewal replaces the files one by one.
  std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address) {
    constexpr absl::Duration kFileCheckInterval = absl::Seconds(1);
    const MutexLock lock(&links_mu_);
    const MonotonicTime now = PollLoop::Now();
    if (now >= check_files_at_) {
      check_files_at_ = now + kFileCheckInterval;
      if (settings_.HasNewFiles() && ReadCertificate().ok()) links_.clear();
    }
    Link& link = links_[address];
    if (NeedsReplacing(link, now)) {
      link.channel = settings_.NewChannel(role().first, address);
      link.since = now;
    }
    link.used_at = now;
    return link.channel;
  }

  absl::Status ErrorOf(const grpc::Status& status) const {
    const auto code = static_cast<absl::StatusCode>(status.error_code());
    if (code == absl::StatusCode::kUnimplemented) {
      return absl::UnimplementedError(
          "it is a gRPC server without trivet's coordinator service; check "
          "the address");
    }
    // Only gRPC itself sends this code, for a message that is too large, or
    // while the server's buffers are full.
    if (code == absl::StatusCode::kResourceExhausted) {
      if (!absl::StrContains(status.error_message(), "larger than"))
        return absl::UnavailableError(status.error_message());
      return absl::InvalidArgumentError(
          status.error_message() +
          "; send less, or raise the candidates' envelope_size_max");
    }
    // A server rejects an expired certificate with a bare "Socket closed".
    const absl::Status own = settings_.CheckStillValid();
    if (!own.ok()) return {code, own.message()};
    std::string text = status.error_message();
    // A server that is restarting also causes "Socket closed". So this only
    // adds advice, and keeps the code, which lets the caller retry.
    if (absl::StrContains(text, "Socket closed"))
      text +=
          "; if this lasts, set `tls` to a certificate from the coordinator's "
          "CA";
    return {code, text};
  }

  // A later call frees the Rpc, because gRPC's own threads must not destroy a
  // channel.
  void OnEnded(RpcList::iterator place, const grpc::Status& status) {
    Rpc* rpc = nullptr;
    {
      const MutexLock lock(&mu_);
      rpc = place->get();
    }
    absl::StatusOr<std::string> reply = BytesOf(rpc->response);
    if (!status.ok()) reply = ErrorOf(status);
    std::move(rpc->done)(std::move(reply));
    const MutexLock lock(&mu_);
    ended_.splice(ended_.end(), open_, place);
  }

  bool HasNoOpenCalls() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return open_.empty();
  }

  GrpcSettings settings_;
  const std::string caller_;
  std::string caller_field_;

  Mutex links_mu_;
  std::map<std::string, Link> links_ ABSL_GUARDED_BY(links_mu_);
  MonotonicTime check_files_at_ ABSL_GUARDED_BY(links_mu_) =
      MonotonicTime::InfinitePast();

  Mutex mu_;
  RpcList open_ ABSL_GUARDED_BY(mu_);
  RpcList ended_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

absl::StatusOr<std::shared_ptr<GrpcCaller>> GrpcCaller::Create(
    GrpcTransportOptions options, const std::string& caller) {
  absl::Status status = StartGrpc();
  if (!status.ok()) return status;
  auto created = std::make_shared<GrpcCallerImpl>(std::move(options), caller);
  status = created->Start();
  if (!status.ok()) return status;
  return created;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

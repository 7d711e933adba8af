// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/grpc/grpc_transport.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/grpc/grpc_call_service.h"
#include "src/adapters/grpc/grpc_peer.h"
#include "src/adapters/grpc/grpc_service.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/adapters/grpc/listen_check.h"
#include "src/adapters/grpc/pem_watcher.h"
#include "src/adapters/grpc/socket_file.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/reservation.h"
#include "src/io/grpc_start.h"
#include "src/io/native_thread.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::GrpcPeer;
using internal::MutexLock;

// Routes envelopes to local receivers and to peers, and owns the server.
class GrpcTransport::Impl : public internal::ForkGuard {
 public:
  Impl(Executor* executor, std::shared_ptr<internal::GrpcSettings> settings)
      : executor_(executor),
        settings_(std::move(settings)),
        service_(
            executor, settings_.get(),
            [this](Envelope envelope) { return Deliver(std::move(envelope)); }),
        listen_(settings_->options().listen),
        local_(executor) {}

  // gRPC's stable credentials are immutable, so new ones need a new server.
  absl::Status LoadAndListen() {
    const MutexLock lock(&control_mu_);
    if (stopped_)
      return absl::FailedPreconditionError("the transport has stopped");
    auto certificate = settings_->ReadCertificate(
        !settings_->options().peers.empty() ||
            settings_->options().address_of != nullptr || !AllPeers().empty(),
        Served());
    if (!certificate.ok()) return certificate.status();
    auto previous = settings_->UseCertificate(*std::move(certificate));
    if (listen_.empty()) return absl::OkStatus();
    const bool was_listening = server_ != nullptr;
    absl::Status status;
    if (!was_listening) status = internal::CheckEveryAddressIsFree(listen_);
    if (status.ok()) status = RestartServer();
    if (!status.ok() && was_listening) {
      settings_->UseCertificate(std::move(previous));
      status.Update(RestartServer());
    }
    return status;
  }

  // If the certificate files are unusable, the watcher reads them again later,
  // because a renewal replaces the files one by one.
  absl::Status WatchCertificate() {
    if (!settings_->options().tls.has_value()) return absl::OkStatus();
    return watcher_.Start([this] {
      absl::Status status =
          settings_->HasNewFiles() ? LoadAndListen() : absl::OkStatus();
      const MutexLock lock(&mu_);
      reload_error_ = std::move(status);
    });
  }

  void AddTo(grpc::ServerBuilder* builder) {
    settings_->Configure(builder);
    builder->RegisterService(&service_);
    builder->RegisterService(&calls_);
  }

  void RouteCalls(const std::string& role, CallHandler handler) {
    calls_.SetHandler(role, std::move(handler));
  }

  void ConnectAll() const {
    for (const auto& peer : AllPeers()) peer->Dial();
  }

  void Register(std::string role, Receiver receiver) {
    local_.Register(role, std::move(receiver));
    const MutexLock lock(&mu_);
    own_roles_.insert(role);
    served_.insert(std::move(role));
  }

  void Unregister(std::string_view role) {
    {
      const MutexLock lock(&mu_);
      if (auto at = served_.find(role); at != served_.end()) served_.erase(at);
    }
    local_.Unregister(role);
  }

  void Send(Envelope envelope) {
    if (stopped_) return;
    if (internal::SizeOf(envelope) > settings_->options().envelope_size_max) {
      ++too_large_;
      return;
    }
    FollowMove(envelope.to);
    PeerList peers = PeersOf(envelope.to);
    if (peers.empty()) peers = AddPeerFor(envelope.to);
    if (peers.empty()) {
      if (!Deliver(std::move(envelope))) ++no_address_;
      return;
    }
    // A local role may have been deposed, so its standbys get copies too.
    if (IsServed(envelope.to)) local_.Send(envelope);
    for (size_t i = 1; i < peers.size(); ++i) peers[i]->Push(envelope);
    peers.front()->Push(std::move(envelope));
  }

  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) {
    if (stopped_)
      return absl::FailedPreconditionError("the transport has stopped");
    const size_t size = from.size() + to.size() + payload_size;
    const size_t size_max = settings_->options().envelope_size_max;
    if (size > size_max) {
      return absl::InvalidArgumentError(
          absl::StrCat("an envelope for ", internal::Quoted(to), " needs ",
                       size, " bytes; envelope_size_max is ", size_max,
                       "; send less, or raise it in all processes"));
    }
    if (IsOwn(to)) return absl::OkStatus();
    FollowMove(to);
    const PeerList peers = PeersOf(to);
    for (const auto& peer : peers) {
      if (peer->validity().ok()) return CheckCertificate(from);
    }
    if (!peers.empty()) return peers.front()->validity();
    if (!AddressOf(to).empty()) return CheckCertificate(from);
    return absl::NotFoundError(absl::StrCat(
        "the role ", internal::Quoted(to),
        " has no address; check its name, or add it to peers or with SetPeer"));
  }

  absl::Status CheckCertificate(const std::string& role) const {
    return settings_->CheckSender(*settings_->certificate(), role);
  }

  void SetPeer(const std::string& role, const std::string& addresses) {
    const MutexLock control(&control_mu_);
    if (stopped_) return;
    {
      const MutexLock lock(&mu_);
      asked_at_.erase(role);
    }
    std::set<std::string> added = internal::SplitAddresses(addresses);
    const bool is_own = added.erase(listen_) > 0;
    PeerList peers;
    for (const auto& peer : PeersOf(role)) {
      if (added.erase(peer->State().address) > 0) {
        peer->NeverForget();
        peers.push_back(peer);
      } else {
        peer->Stop();
      }
    }
    for (const std::string& address : added)
      peers.push_back(NewPeer(role, address, GrpcPeer::Source::kConfigured));
    const MutexLock lock(&mu_);
    if (is_own) own_roles_.insert(role);
    asked_at_.erase(role);  // A Send may have asked address_of meanwhile.
    peers_.erase(role);
    if (!peers.empty()) peers_[role] = std::move(peers);
  }

  void Stop() {
    watcher_.Stop();
    const MutexLock control(&control_mu_);
    stopped_ = true;
    for (const auto& peer : AllPeers()) peer->Stop();
    for (const auto& peer : ReplacedPeers()) peer->Stop();
    StopServer();
  }

  int port() const { return port_; }

  std::vector<GrpcPeerState> Peers() const {
    std::vector<GrpcPeerState> states;
    for (const auto& peer : PeersInUse()) states.push_back(peer->State());
    return states;
  }

  GrpcTransportCounters Counters() const {
    GrpcTransportCounters counters = service_.Counters();
    counters.no_address = no_address_;
    counters.too_large += too_large_;
    return counters;
  }

  TransportStatus Diagnose() const {
    TransportStatus status;
    for (const auto& peer : PeersInUse()) status.links.push_back(peer->Link());
    // A peer rejects an expired certificate with a bare "Socket closed".
    const absl::Status own = settings_->CheckStillValid();
    status.certificate_has_expired = !own.ok();
    for (TransportStatus::Link& link : status.links) {
      if (!link.error.ok() && !own.ok()) link.error = own;
    }
    const GrpcTransportCounters counters = Counters();
    status.received = counters.received;
    status.dropped = {{"no_address", counters.no_address},
                      {"too_large", counters.too_large},
                      {"unserved", counters.unserved},
                      {"forged", counters.forged},
                      {"malformed", counters.malformed}};
    status.certificate_expiry = settings_->certificate()->expiry;
    const MutexLock lock(&mu_);
    status.certificate_error = reload_error_;
    status.local_roles.assign(served_.begin(), served_.end());
    return status;
  }

 private:
  using PeerList = std::vector<std::shared_ptr<GrpcPeer>>;

  std::shared_ptr<GrpcPeer> NewPeer(const std::string& role,
                                    const std::string& address,
                                    GrpcPeer::Source source) const {
    return std::make_shared<GrpcPeer>(executor_, settings_, role, address,
                                      source);
  }

  bool Deliver(Envelope envelope) {
    if (!IsServed(envelope.to)) return false;
    local_.Send(std::move(envelope));
    return true;
  }

  bool IsServed(const std::string& role) const {
    const MutexLock lock(&mu_);
    return served_.count(role) > 0;
  }

  bool IsOwn(const std::string& role) const {
    const MutexLock lock(&mu_);
    return own_roles_.count(role) > 0;
  }

  std::set<std::string> Served() const {
    const MutexLock lock(&mu_);
    return {served_.begin(), served_.end()};
  }

  std::string AddressOf(const std::string& role) const {
    const auto& address_of = settings_->options().address_of;
    return address_of == nullptr || IsOwn(role) ? "" : address_of(role);
  }

  // Unlike SetPeer, this does not wait for a Stop in progress, because that
  // Stop may be waiting for the thread that sends.
  PeerList AddPeerFor(const std::string& role) {
    const std::string address = AddressOf(role);
    const MonotonicTime now = executor_->Now();
    const MutexLock lock(&mu_);
    if (address.empty() || stopped_) return {};
    PeerList& peers = peers_[role];
    if (peers.empty()) {
      peers = {NewPeer(role, address, GrpcPeer::Source::kAddressOf)};
      asked_at_[role] = now;
    }
    return peers;
  }

  // Asks address_of again, and replaces the role's peer if the answer has
  // changed. A working connection proves nothing, because without TLS it may
  // lead to another process that has taken over the old address.
  void FollowMove(const std::string& role) {
    const std::shared_ptr<GrpcPeer> old = PeerDueForLookUp(role);
    if (old == nullptr) return;
    const std::string address = AddressOf(role);
    if (address.empty() || address == old->State().address) return;
    auto next = NewPeer(role, address, GrpcPeer::Source::kAddressOf);
    if (!Replace(role, old, std::move(next))) return;
    // Send must not wait for the end of the old stream. A task that the
    // executor destroys without running it also stops the peer.
    executor_->Post([stop = absl::Cleanup([old] { old->Stop(); })] {});
  }

  // Returns the role's peer if address_of has supplied it, but at most once per
  // retry_max. Otherwise returns null.
  std::shared_ptr<GrpcPeer> PeerDueForLookUp(const std::string& role) {
    if (settings_->options().address_of == nullptr) return nullptr;
    const MonotonicTime now = executor_->Now();
    const MutexLock lock(&mu_);
    const auto asked = asked_at_.find(role);
    if (asked == asked_at_.end() ||
        now - asked->second < settings_->options().retry_max)
      return nullptr;
    asked->second = now;
    return peers_.at(role).front();
  }

  // Returns false if another thread has changed the role's peer first.
  bool Replace(const std::string& role, const std::shared_ptr<GrpcPeer>& old,
               std::shared_ptr<GrpcPeer> next) {
    const MutexLock lock(&mu_);
    if (stopped_ || asked_at_.count(role) == 0) return false;
    std::shared_ptr<GrpcPeer>& current = peers_.at(role).front();
    if (current != old) return false;
    current = std::move(next);
    replaced_.erase(std::remove_if(replaced_.begin(), replaced_.end(),
                                   [](const auto& at) { return at.expired(); }),
                    replaced_.end());
    replaced_.push_back(old);
    return true;
  }

  PeerList ReplacedPeers() const {
    const MutexLock lock(&mu_);
    PeerList alive;
    for (const auto& weak : replaced_) {
      if (auto peer = weak.lock()) alive.push_back(std::move(peer));
    }
    return alive;
  }

  PeerList PeersOf(const std::string& role) const {
    const MutexLock lock(&mu_);
    const auto found = peers_.find(role);
    return found == peers_.end() ? PeerList() : found->second;
  }

  PeerList AllPeers() const {
    const MutexLock lock(&mu_);
    PeerList all;
    for (const auto& [role, peers] : peers_)
      all.insert(all.end(), peers.begin(), peers.end());
    return all;
  }

  PeerList PeersInUse() const {
    PeerList peers = AllPeers();
    peers.erase(std::remove_if(peers.begin(), peers.end(),
                               std::mem_fn(&GrpcPeer::IsForgotten)),
                peers.end());
    return peers;
  }

  absl::Status RestartServer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(control_mu_) {
    const internal::SignalsBlocked blocked;
    StopServer();
    service_.Reopen();
    calls_.Reopen();
    if (!internal::IsUnix(listen_)) return Listen(listen_);
    absl::Status status = socket_file_.Create(
        listen_.substr(5), settings_->options().socket_mode,
        [this](const std::string& draft) ABSL_EXCLUSIVE_LOCKS_REQUIRED(
            control_mu_) { return Listen(draft); });
    if (!status.ok()) StopServer();
    return status;
  }

  absl::Status Listen(const std::string& address)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(control_mu_) {
    int chosen = 0;
    auto server = settings_->Listen(address, {&service_, &calls_}, &chosen);
    if (!server.ok()) return server.status();
    server_ = *std::move(server);
    if (!internal::IsUnix(listen_)) {
      port_ = chosen;
      listen_ =
          absl::StrCat(listen_.substr(0, listen_.rfind(':')), ":", chosen);
    }
    return absl::OkStatus();
  }

  void StopServer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(control_mu_) {
    socket_file_.Remove();
    service_.Close();
    calls_.Close();
    // Without a deadline, Shutdown waits for unreachable clients.
    if (server_ != nullptr) server_->Shutdown(gpr_time_0(GPR_TIMESPAN));
    server_ = nullptr;
  }

  Executor* const executor_;
  const std::shared_ptr<internal::GrpcSettings> settings_;
  internal::GrpcService service_;
  internal::GrpcCallService calls_{settings_.get()};
  std::atomic<bool> stopped_{false};
  std::atomic<int> port_{0};
  std::atomic<uint64_t> no_address_{0};
  std::atomic<uint64_t> too_large_{0};

  internal::Mutex control_mu_;  // Serializes the methods that wait for gRPC.
  std::string listen_ ABSL_GUARDED_BY(control_mu_);
  std::unique_ptr<grpc::Server> server_ ABSL_GUARDED_BY(control_mu_);
  internal::SocketFile socket_file_ ABSL_GUARDED_BY(control_mu_);

  mutable internal::Mutex mu_;
  std::set<std::string, std::less<>> served_ ABSL_GUARDED_BY(mu_);
  // Roles that were ever registered or given this transport's address. One that
  // is not served is only down, for example between Remove and Add.
  std::set<std::string> own_roles_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, PeerList> peers_ ABSL_GUARDED_BY(mu_);
  // For each role whose only peer is from address_of, the time of the latest
  // look-up.
  std::map<std::string, MonotonicTime> asked_at_ ABSL_GUARDED_BY(mu_);
  // Peers at former addresses, whose streams may not have ended yet.
  std::vector<std::weak_ptr<GrpcPeer>> replaced_ ABSL_GUARDED_BY(mu_);

  absl::Status reload_error_ ABSL_GUARDED_BY(mu_);
  internal::PemWatcher watcher_;

  // Last, because its destructor waits for receivers, which may call Send.
  InProcessTransport local_;
};

absl::StatusOr<std::unique_ptr<GrpcTransport>> GrpcTransport::Create(
    Executor* executor, GrpcTransportOptions options) {
  const auto settings =
      std::make_shared<internal::GrpcSettings>(std::move(options));
  absl::Status status = settings->Check();
  if (status.ok()) status = internal::StartGrpc();
  if (!status.ok()) return status;
  std::unique_ptr<GrpcTransport> transport(
      new GrpcTransport(internal::MakeForkSafe<Impl>(executor, settings)));
  status = transport->impl_->LoadAndListen();
  if (status.ok()) status = transport->impl_->WatchCertificate();
  if (!status.ok()) return status;
  for (const auto& [role, address] : settings->options().peers)
    transport->SetPeer(role, address);
  return transport;
}

GrpcTransport::GrpcTransport(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

GrpcTransport::~GrpcTransport() { Stop(); }

void GrpcTransport::Register(std::string role, Receiver receiver) {
  if (!impl_->IsForked()) impl_->Register(std::move(role), std::move(receiver));
}

void GrpcTransport::Unregister(std::string_view role) {
  if (!impl_->IsForked()) impl_->Unregister(role);
}

void GrpcTransport::RouteCalls(const std::string& role, CallHandler handler) {
  if (!impl_->IsForked()) impl_->RouteCalls(role, std::move(handler));
}

void GrpcTransport::ConnectToAllPeers() {
  if (!impl_->IsForked()) impl_->ConnectAll();
}

void GrpcTransport::Send(Envelope envelope) {
  if (!impl_->IsForked()) impl_->Send(std::move(envelope));
}

absl::Status GrpcTransport::CheckRoute(const std::string& from,
                                       const std::string& to,
                                       size_t payload_size) const {
  if (impl_->IsForked()) return internal::CheckGrpcNotForked();
  // An elected role reserves its name in Start, but registers only once it is
  // elected. Until then the role is merely down.
  absl::Status status = impl_->CheckRoute(from, to, payload_size);
  if (absl::IsNotFound(status) && internal::Reservation::HasName(this, to))
    return absl::OkStatus();
  return status;
}

TransportStatus GrpcTransport::Diagnose() const {
  return impl_->IsForked() ? TransportStatus() : impl_->Diagnose();
}

absl::Status GrpcTransport::CheckCertificate(const std::string& role) const {
  return impl_->IsForked() ? internal::CheckGrpcNotForked()
                           : impl_->CheckCertificate(role);
}

void GrpcTransport::SetPeer(const std::string& role,
                            const std::string& address) {
  if (!impl_->IsForked()) impl_->SetPeer(role, address);
}

void GrpcTransport::AddTo(grpc::ServerBuilder* builder) {
  if (!impl_->IsForked()) impl_->AddTo(builder);
}

absl::Status GrpcTransport::ReloadCertificates() {
  return impl_->IsForked() ? internal::CheckGrpcNotForked()
                           : impl_->LoadAndListen();
}

void GrpcTransport::Stop() {
  if (!impl_->IsForked()) impl_->Stop();
}

int GrpcTransport::port() const { return impl_->port(); }

std::vector<GrpcPeerState> GrpcTransport::Peers() const {
  return impl_->IsForked() ? std::vector<GrpcPeerState>() : impl_->Peers();
}

GrpcTransportCounters GrpcTransport::Counters() const {
  return impl_->IsForked() ? GrpcTransportCounters() : impl_->Counters();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// GrpcTransport: a Transport between processes, over gRPC with mutual TLS.
//
//   GrpcTransportOptions options;
//   options.listen = "0.0.0.0:7000";
//   options.peers = {{"bank", "bank-1:7000,bank-2:7000"}};
//   options.tls = TlsFiles{"ca.pem", "shard-a.pem", "shard-a.key"};
//   auto network = GrpcTransport::Create(&executor, options);
//   (*network)->Register("shard-a",
//                        [&](Envelope e) { shard_a.Receive(std::move(e)); });
//
// Node sets this up together with threads and logs. See
// src/manual/transactions/over-grpc.md for certificates and failures.
//
// Thread safety: thread-safe. A forked child's copy does nothing.

#ifndef TRIVET_ADAPTERS_GRPC_GRPC_TRANSPORT_H_
#define TRIVET_ADAPTERS_GRPC_GRPC_TRANSPORT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace grpc {
class ServerBuilder;
}  // namespace grpc

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Paths of PEM files. The certificate lists the roles of its process as DNS
// names.
struct TlsFiles {
  std::string ca;
  std::string certificate;
  std::string key;
};

// A transport's addresses, TLS and limits.
//
// An address is "HOST:PORT", "[IPV6]:PORT" or "unix:PATH".
struct GrpcTransportOptions {
  // Port 0 picks a free one. Empty: no server of its own; see AddTo.
  std::string listen;

  // The address of each role. Separate those of standbys by commas; each gets a
  // copy of every envelope. A host name with several IP addresses reaches only
  // one of them, so each standby needs a name of its own.
  std::map<std::string, std::string> peers;

  // Without TLS, any process that can connect can pose as any role. Only
  // loopback addresses and Unix sockets are then accepted, unless
  // `allow_plaintext` is set.
  std::optional<TlsFiles> tls;
  bool allow_plaintext = false;

  // Maps a role to its lower-case DNS name in certificates. The default is the
  // role itself. It must be thread-safe and must not block.
  std::function<std::string(std::string_view role)> certificate_name;

  // Names plus payload, 1 byte to 1 GiB. Use the same limit in all processes.
  size_t envelope_size_max = size_t{3} << 20;

  // Per address, in bytes and envelopes. A full queue drops its oldest
  // envelope.
  size_t queue_size_max = size_t{16} << 20;
  size_t queue_length_max = 4096;

  // The backoff between attempts to connect, 1 ms to 1 h.
  absl::Duration retry_min = absl::Milliseconds(50);
  absl::Duration retry_max = absl::Seconds(1);

  // A connection that is silent for this long is replaced. 200 ms to 1 h.
  absl::Duration dead_after = absl::Seconds(5);

  // An envelope that has waited this long for a connection is dropped. Keep it
  // above retry_max. 1 ms to 1 h, or infinite.
  absl::Duration queue_age_max = absl::Seconds(5);
};

// One address of one role. The numbers count envelopes.
struct GrpcPeerState {
  std::string role;
  std::string address;
  bool connected = false;
  size_t queued = 0;
  uint64_t written = 0;  // Handed to gRPC, but not necessarily delivered.
  uint64_t dropped = 0;  // By a full queue, old age or a failed write.
  std::string last_error;
};

// Totals since the transport was created.
//
// All but `received` count dropped envelopes.
struct GrpcTransportCounters {
  uint64_t received = 0;
  uint64_t no_address = 0;  // Outgoing, for an unknown role.
  uint64_t too_large = 0;   // Outgoing or incoming.
  uint64_t unserved = 0;    // Incoming, for a role that is not registered.
  uint64_t forged = 0;      // The sender's certificate does not name `from`.
  uint64_t malformed = 0;   // One for each undecodable batch.
};

class TRIVET_EXPORT GrpcTransport : public Transport {
 public:
  using Receiver = InProcessTransport::Receiver;

  // Starts listening. A peer is connected with its first envelope. `executor`
  // must outlive the transport.
  //   kInvalidArgument     An option or a PEM file is invalid, or the
  //                        certificate is unfit; see ReloadCertificates.
  //   kUnavailable         It cannot listen on the address, or on one of this
  //                        machine's addresses of that name.
  //   kFailedPrecondition  The process was forked after trivet used gRPC.
  static absl::StatusOr<std::unique_ptr<GrpcTransport>> Create(
      Executor* executor, GrpcTransportOptions options);

  // Calls Stop, and waits for running receivers.
  ~GrpcTransport() override;

  // As in InProcessTransport: receivers run on the executor.
  void Register(std::string role, Receiver receiver);
  void Unregister(std::string_view role);

  // Passes the calls of front ends for the coordinator `role` to `handler`, on
  // gRPC's threads. With TLS, the client's certificate names `caller`. A null
  // handler removes the route, but does not wait for a running one.
  // ElectedCoordinator calls this by itself.
  using CallHandler =
      std::function<void(const std::string& caller, std::string call,
                         absl::AnyInvocable<void(std::string reply) &&> done)>;
  void RouteCalls(const std::string& role, CallHandler handler);

  // Connects to the peers that have had no envelope yet, so that Diagnose tells
  // whether they can be reached. An elected role calls this by itself.
  void ConnectToAllPeers();

  void Send(Envelope envelope) override;

  //   kNotFound            `to` has no address and was never registered here.
  //   kInvalidArgument     The envelope exceeds envelope_size_max, `to` has no
  //                        valid address, or CheckCertificate(from) fails.
  //   kFailedPrecondition  The transport has stopped.
  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) const override;

  // Peers(), Counters() and the certificate's expiry.
  TransportStatus Diagnose() const override;

  // Returns kInvalidArgument if peers would reject envelopes from `role`,
  // because the certificate lacks its name or clientAuth. OK without TLS.
  absl::Status CheckCertificate(const std::string& role) const;

  // Replaces the addresses of `role`; "" removes them. Envelopes queued for a
  // removed address are lost. Peers() reports an invalid address.
  void SetPeer(const std::string& role, const std::string& address);

  // Receives through your server, and sets its keep-alive arguments. With
  // `tls`, that server must verify client certificates. Call Stop before its
  // Shutdown, and destroy it before the transport.
  void AddTo(grpc::ServerBuilder* builder);

  // Reads the PEM files again for new connections, and restarts its own server.
  // The transport does this by itself within 2 s after the files have changed.
  // After an error the previous ones stay in use. kInvalidArgument means that a
  // file is damaged, the key does not match, or the certificate is not valid
  // now or lacks serverAuth or clientAuth; or that, unlike the previous one, it
  // lacks a registered role or is not signed by `ca`. A trivet built without
  // OpenSSL inspects no certificate, here or elsewhere.
  absl::Status ReloadCertificates();

  // Ends all streams and its own server. Later envelopes are dropped.
  void Stop();

  int port() const;  // Of its own server.
  std::vector<GrpcPeerState> Peers() const;
  GrpcTransportCounters Counters() const;

 private:
  class Impl;
  explicit GrpcTransport(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_GRPC_GRPC_TRANSPORT_H_

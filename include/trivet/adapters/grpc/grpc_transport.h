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
// The class Node sets up a GrpcTransport together with threads. See
// src/manual/transactions/over-grpc.md for certificates and failures.
//
// Thread safety: thread-safe. In a forked child, the inherited transport does
// nothing.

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

// Paths of PEM files. The certificate must have a DNS name for each role that
// this process runs.
struct TlsFiles {
  std::string ca;
  std::string certificate;
  std::string key;
};

// A transport's addresses, TLS and limits.
//
// An address is "HOST:PORT", "[IPV6]:PORT" or "unix:PATH". PATH names a file,
// and has at most 107 bytes. Abstract sockets are not supported, because they
// have no permissions.
struct GrpcTransportOptions {
  // The address of the transport's server. Port 0 picks a free port. If
  // `listen` is empty, the transport starts no server; call AddTo to receive
  // envelopes through a gRPC server of your own.
  //
  // For "unix:PATH", the folder must exist, and its path has at most 97 bytes.
  // The transport replaces a socket that a crashed process has left, and
  // removes its own socket when it stops.
  std::string listen;

  // The address of each role. If a role has standbys, list all of its
  // addresses, separated by commas. Each address gets a copy of every envelope.
  // If a host name has several IP addresses, the transport connects to only one
  // of them, so each standby needs a host name of its own.
  std::map<std::string, std::string> peers;

  // Without TLS, any process that can connect can pose as any role, and every
  // user of a machine can connect to its loopback addresses. So if `tls` is not
  // set, the transport listens and connects only on Unix sockets, unless
  // `allow_plaintext` is set.
  std::optional<TlsFiles> tls;
  bool allow_plaintext = false;

  // Maps a role to its lower-case DNS name in certificates. By default, the DNS
  // name is the role's name. The function must be thread-safe and must not
  // block.
  std::function<std::string(std::string_view role)> certificate_name;

  // The maximum size of an envelope, counting its two role names and its
  // payload: 1 byte to 1 GiB. Use the same limit in all processes.
  size_t envelope_size_max = size_t{3} << 20;

  // The limits of each address's outgoing queue, in bytes and in envelopes. A
  // full queue drops its oldest envelope.
  size_t queue_size_max = size_t{16} << 20;
  size_t queue_length_max = 4096;

  // The backoff between attempts to connect, 1 ms to 1 h.
  absl::Duration retry_min = absl::Milliseconds(50);
  absl::Duration retry_max = absl::Seconds(1);

  // If a connection is silent for this long, the transport closes it and
  // reconnects. Each attempt looks up the host name again. 200 ms to 1 h.
  absl::Duration dead_after = absl::Seconds(5);

  // An envelope that has waited this long for a connection is dropped. Keep it
  // above retry_max. 1 ms to 1 h, or infinite.
  absl::Duration queue_age_max = absl::Seconds(5);

  // Returns the "host:port" of a role that is not in `peers`, or "" if the role
  // is unknown. Send and CheckRoute call it, and ask again at most once in
  // retry_max, so neither a new node nor a moved node needs a restart of the
  // others. If the new answer is "", the previous address stays in use. The
  // function must be thread-safe, and must not block.
  //
  // If such a role is unreachable, and neither Send nor ConnectToAllPeers has
  // used it for 6 * dead_after, the transport stops dialling it. Peers and
  // Diagnose then omit the role, until the next Send.
  std::function<std::string(const std::string& role)> address_of = nullptr;

  // The permissions of the Unix socket in `listen`, whatever the umask. By
  // default, only this process's user and root can connect. 0660 also admits
  // the socket's group. That is the folder's group if the folder has the setgid
  // bit, and otherwise the process's group.
  uint32_t socket_mode = 0600;
};

// The state of the connection to one address of one role. The numbers count
// envelopes.
struct GrpcPeerState {
  std::string role;
  std::string address;
  bool connected = false;
  size_t queued = 0;
  uint64_t written = 0;  // Handed to gRPC, but not necessarily delivered.
  // Dropped because the queue was full, the envelope had waited too long, or a
  // write failed.
  uint64_t dropped = 0;
  std::string last_error;
};

// Totals since the transport was created.
//
// All fields except `received` count data that the transport has dropped.
struct GrpcTransportCounters {
  uint64_t received = 0;
  uint64_t no_address = 0;  // Outgoing, for an unknown role.
  uint64_t too_large = 0;   // Outgoing or incoming.
  uint64_t unserved = 0;    // Incoming, for a role that is not registered.
  uint64_t forged = 0;      // The sender's certificate lacks Envelope::from.
  uint64_t malformed = 0;   // Counts undecodable batches of envelopes.
};

class TRIVET_EXPORT GrpcTransport : public Transport {
 public:
  using Receiver = InProcessTransport::Receiver;

  // Starts listening. The transport connects to a peer when it first sends an
  // envelope to that peer. `executor` must outlive the transport. Errors:
  //   kInvalidArgument     An option or a PEM file is invalid, an address needs
  //                        `tls` or `allow_plaintext`, or the certificate is
  //                        unusable; see ReloadCertificates.
  //   kUnavailable         The transport cannot listen on `options.listen`. For
  //                        a host name, it must be able to listen on each local
  //                        address of that name.
  //   kFailedPrecondition  The process was forked after trivet used gRPC.
  static absl::StatusOr<std::unique_ptr<GrpcTransport>> Create(
      Executor* executor, GrpcTransportOptions options);

  // Calls Stop, and waits for the running calls of the receivers that were
  // passed to Register.
  ~GrpcTransport() override;

  // Delivers the envelopes for `role` to `receiver`, as in InProcessTransport.
  // Receivers run on the executor.
  void Register(std::string role, Receiver receiver);

  // Stops the delivery to `role`, as in InProcessTransport.
  void Unregister(std::string_view role);

  using CallHandler =
      std::function<void(const std::string& caller, std::string call,
                         absl::AnyInvocable<void(std::string reply) &&> done)>;

  // A CoordinatorClient sends calls to a coordinator in another process. This
  // method makes the transport pass each incoming call for the coordinator
  // `role` to `handler`, on one of gRPC's threads. With TLS, the transport has
  // verified that the client's certificate has the name `caller`. A null
  // `handler` removes the role's previous handler, without waiting for its
  // running calls. ElectedCoordinator calls this method for you.
  void RouteCalls(const std::string& role, CallHandler handler);

  // Connects to the peers to which nothing has been sent yet, so that Diagnose
  // can report whether they are reachable. ElectedCoordinator and
  // ElectedParticipant call this method for you.
  void ConnectToAllPeers();

  void Send(Envelope envelope) override;

  // Checks whether an envelope could be sent from `from` to `to`. Errors:
  //   kNotFound            `to` has no address, was never registered here, and
  //                        is no elected role that was started here.
  //   kInvalidArgument     The envelope exceeds envelope_size_max, `to` has no
  //                        valid address, or CheckCertificate(from) fails.
  //   kFailedPrecondition  The transport has stopped.
  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) const override;

  // Returns the data of Peers() and Counters(), and the time at which the
  // certificate expires.
  TransportStatus Diagnose() const override;

  // Returns kInvalidArgument if peers would reject envelopes from `role`,
  // because the certificate lacks the role's name or the extended key usage
  // clientAuth. Without TLS, returns OK.
  absl::Status CheckCertificate(const std::string& role) const;

  // Replaces the addresses of `role`; "" removes them. Envelopes queued for a
  // removed address are lost. If an address is invalid, Peers() shows the
  // error.
  void SetPeer(const std::string& role, const std::string& address);

  // Makes the transport receive envelopes through the gRPC server that you
  // build with `builder`, and sets that server's keep-alive arguments. If the
  // option `tls` is set, your server must verify client certificates. Without
  // `tls` and `allow_plaintext`, the transport serves only the clients of your
  // server's Unix sockets, whose permissions you must set. Call Stop before the
  // server's Shutdown, and destroy the server before the transport.
  void AddTo(grpc::ServerBuilder* builder);

  // Reads the PEM files again for new connections, and restarts the transport's
  // own server. The transport also does this automatically, within 2 s after
  // the files change. After an error, the previous certificates stay in use.
  // Returns kInvalidArgument in these cases:
  // * A file is damaged, or the key does not match the certificate.
  // * The certificate is not valid now, or lacks serverAuth or clientAuth.
  // * The certificate lacks the name of a registered role, although the
  //   previous certificate had that name.
  // * The certificate is not signed by `ca`, although the previous one was.
  //
  // If trivet was built without OpenSSL, none of the transport's methods
  // inspects the certificate.
  absl::Status ReloadCertificates();

  // Closes all gRPC streams, and stops the transport's own server. Later
  // envelopes are dropped.
  void Stop();

  int port() const;  // The port of the transport's own server.

  // Returns the state of the connections to the peers.
  std::vector<GrpcPeerState> Peers() const;

  // Returns the totals since the transport was created.
  GrpcTransportCounters Counters() const;

 private:
  class Impl;
  explicit GrpcTransport(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_GRPC_GRPC_TRANSPORT_H_

// SPDX-License-Identifier: Apache-2.0
//
// Dialer: connects and reconnects every network store, without blocking.
//
//             a round              first to connect
//   paused -------------> dialing ------------------> connected
//     ^  ^                 |   ^                       |     |
//     |  +-- none is left -+   +------ Rejected -------+     |
//     +------------------------- Lost -----------------------+
//
// A round loads the credentials, looks up all names and then races their
// addresses with staggered starts (RFC 8305), so a silent address delays the
// next one by 250 ms at most. Addresses that failed recently start last. If a
// look-up is slow or fails, the round uses that name's previous addresses.
// A server that accepts the connection but is silent for 250 ms is postponed.
// After the others, it gets 1 s, which tells a distant server from a hung one,
// and only in its third turn the whole timeout. Pauses grow from 10 ms to 2 s,
// with jitter.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_DIALER_H_
#define TRIVET_SRC_IO_DIALER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/io/background_call.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "src/io/name_lookup.h"
#include "src/io/poll_loop.h"
#include "src/io/socket.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How long a connection may be idle before its client sends a request that does
// nothing. Proxies forget idle connections, and TCP keep-alives do not pass
// through a proxy.
inline absl::Duration KeepAliveInterval(absl::Duration answer_timeout) {
  return std::clamp(answer_timeout, absl::Milliseconds(100), absl::Seconds(5));
}

// How long a server may be silent before another listed one is tried.
inline constexpr absl::Duration kStagger = absl::Milliseconds(250);

// Returns `error` as the error of all listed servers. The result is permanent
// only if every server has a permanent error, because otherwise some server may
// still recover.
absl::Status ErrorOfAllServers(const absl::Status& error,
                               bool all_are_permanent);

class TRIVET_EXPORT Dialer {
 public:
  enum class Goal {
    kSocket,
    // For a client library that opens its own socket. The dialer connects only
    // if there are several addresses to choose from.
    kAddress,
    // Like kAddress, for a server that counts each trial connection against the
    // client. The dialer connects only to addresses that were postponed, so the
    // owner must apply patience() to its own attempt to connect.
    kUntestedAddress,
  };
  struct Winner {
    size_t endpoint;      // The index of the endpoint.
    std::string address;  // SocketAddress::text.
    Socket socket;
    std::string host;  // The endpoint's host.
    Credentials credentials;
  };

  // `name` starts every message. `log` must not block; see MoveToBackground.
  // REQUIRES: there is an endpoint.
  Dialer(std::string name, const std::vector<Endpoint>& endpoints, Goal goal,
         CredentialSource credentials = {}, ConnectionLog log = nullptr);
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // While there is no connection, wait for Next() and call Advance, until
  // Advance returns a winner: the address that the owner should use. A round
  // fails if it finds no winner within `timeout`.
  PollLoop::Wait Next() const;
  std::optional<Winner> Advance(MonotonicTime now, absl::Duration timeout);

  // How long the winner may be silent in its handshake before the owner calls
  // Postpone. The time is infinite if the winner is the last choice, or was
  // postponed twice.
  absl::Duration patience() const { return patience_; }
  void Postpone(MonotonicTime now);

  // The owner has closed the winner's connection, and wants another. The round
  // goes on, and the winner stays a candidate.
  void Redial(MonotonicTime now) { wake_at_ = now; }

  // Reports that the owner could not connect to the winner. The round goes on.
  // If it fails, the error of a server that has answered takes precedence over
  // `why`.
  void Unreachable(const absl::Status& why, MonotonicTime now);

  // Reports that the winner has completed its handshake.
  void Established();

  // Reports that the winner has answered a request, which resets the backoff.
  void Confirm() {
    confirmed_ = true;
    failed_rounds_ = 0;
  }

  // Reports that the winner has failed its handshake or is unusable, for
  // example because it is a standby. The round goes on with the other
  // addresses.
  void Rejected(const absl::Status& why, MonotonicTime now);

  // Like Rejected, but if the round fails, it reports `why` rather than the
  // error of a later address.
  void Refused(const absl::Status& why, MonotonicTime now);

  // Like Rejected, but not logged, because nothing is wrong with the winner.
  void PassOver(const absl::Status& why, MonotonicTime now);

  // Reports that the established connection has broken.
  void Lost(const absl::Status& why, MonotonicTime now);

  // Replaces the endpoints from the next round on. REQUIRES: not empty.
  void SetEndpoints(std::vector<Endpoint> endpoints) {
    next_endpoints_ = std::move(endpoints);
  }

  void set_name(std::string name) { name_ = std::move(name); }

  // Whether a round is in progress. If so, the next Advance continues that
  // round with its current endpoints, even after SetEndpoints.
  bool in_round() const { return in_round_; }

  // Whether the destructor would have to wait for a password function.
  bool is_loading() const {
    return loading_ != nullptr && !loading_->result().has_value();
  }

  // Marks the latest winner's address as failed, so that later rounds try it
  // last.
  void AvoidWinner();

  // Abandons the round or pause. The next Advance starts a new round.
  void Restart();

  // During the pause after a failed round, returns that round's error, with
  // which new requests should fail. Otherwise returns OK, and requests should
  // wait for the connection.
  const absl::Status& status() const { return status_; }

  // Whether the last failed round ended because every address had failed, as
  // with a closed port or an unknown name. This is false after a timeout, or if
  // the credentials could not be loaded.
  bool was_refused() const { return was_refused_; }

  absl::Status Named(const absl::Status& error) const;
  uint32_t failed_rounds() const { return failed_rounds_; }
  size_t address_count() const { return candidates_.size(); }

  // Whether the round has an address left besides the winner's.
  bool HasAlternative() const { return Untried() > 1; }

 private:
  struct Host {
    Endpoint endpoint;
    bool is_name = false;
    // The running look-up, or null.
    std::unique_ptr<NameLookup> lookup = nullptr;
    // A round waits for the look-up until this time.
    MonotonicTime lookup_due = {};
    bool is_unfit = false;  // It has had a permanent error in this round.
    std::string logged_error = {};
  };
  struct Candidate {
    size_t host;
    SocketAddress address;
    // The value of `failures_` at this address's latest failure.
    uint64_t failed_at = 0;
    // Open only while a connection to this address is being made.
    Socket socket = {};
    size_t postponements = 0;  // In this round.
    std::string logged_error = {};
  };

  void AdoptEndpoints();
  bool AwaitCredentials(MonotonicTime now);
  void BeginRound(MonotonicTime now, absl::Duration timeout);
  bool BeginRace(MonotonicTime now, absl::Duration timeout);
  void EndRace();
  void CollectLookups();
  void SetAddresses(size_t host, const std::vector<SocketAddress>& addresses);
  Candidate* FindConnected(MonotonicTime now);
  Candidate* StartNext(MonotonicTime now, absl::Duration timeout);
  bool NeedsConnection(const Candidate& candidate) const;
  absl::Duration PatienceWith(const Candidate& candidate,
                              absl::Duration timeout) const;
  void ContinueRound(MonotonicTime now);
  size_t Untried() const;
  bool AwaitsFirstAddresses() const;
  void Pause(MonotonicTime now);
  void FailRound(const absl::Status& why, MonotonicTime now);
  void FailAllAddresses(MonotonicTime now);
  void FailToConnect(Candidate* candidate, const absl::Status& why);
  std::string NameOf(const Candidate& candidate) const;
  std::string Shortly(const std::string& server) const;
  void Log(ConnectionEvent::Kind kind, const std::string& what) const;
  void LogSkipped(const std::string& server, const absl::Status& why,
                  std::string* logged) const;

  std::string name_;
  const ConnectionLog log_;
  const Goal goal_;
  const uint64_t jitter_seed_;
  const CredentialSource source_;
  std::unique_ptr<BackgroundCall<Credentials>> loading_;
  Credentials credentials_;
  std::vector<Endpoint> next_endpoints_;
  std::vector<Host> hosts_;
  std::vector<Candidate> candidates_;
  uint64_t failures_ = 0;
  uint32_t failed_rounds_ = 0;
  absl::Status status_;
  bool was_refused_ = false;
  MonotonicTime wake_at_ = MonotonicTime::InfinitePast();

  bool in_round_ = false;
  uint64_t failures_before_round_ = 0;
  absl::Status error_;  // The round's most informative error.
  bool keeps_error_ = false;

  // Watches the sockets and look-ups while the addresses race.
  int epoll_ = -1;
  MonotonicTime next_start_;
  MonotonicTime deadline_;

  size_t winner_ = 0;
  MonotonicTime won_at_;
  absl::Duration patience_ = absl::InfiniteDuration();
  bool confirmed_ = false;
  std::string server_;  // The server of the latest connection.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_DIALER_H_

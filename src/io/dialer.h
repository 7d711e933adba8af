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
// A server that accepts the connection but is silent for 250 ms is postponed:
// it gets the whole timeout, but only after the others. Pauses grow from 10 ms
// to 2 s, with jitter.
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
// nothing. Proxies forget idle connections, and TCP keep-alive does not pass
// them.
inline absl::Duration KeepAliveInterval(absl::Duration answer_timeout) {
  return std::clamp(answer_timeout, absl::Milliseconds(100), absl::Seconds(5));
}

// How long a server may be silent before another listed one is tried.
inline constexpr absl::Duration kStagger = absl::Milliseconds(250);

// Returns `error` as the error of all listed servers. It stays permanent only
// if each server has a permanent error, because another one may come back.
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
    size_t endpoint;      // Its index.
    std::string address;  // SocketAddress::text.
    Socket socket;
    std::string host;  // Of the endpoint.
    Credentials credentials;
  };

  // `name` starts every message. `log` must not block; see MoveToBackground.
  // REQUIRES: there is an endpoint.
  Dialer(std::string name, const std::vector<Endpoint>& endpoints, Goal goal,
         CredentialSource credentials = {}, ConnectionLog log = nullptr);
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // While there is no connection, wait for Next() and call Advance, which
  // returns a winner at last. A round fails if there is none within `timeout`.
  PollLoop::Wait Next() const;
  std::optional<Winner> Advance(MonotonicTime now, absl::Duration timeout);

  // How long the winner may be silent in its handshake before the owner calls
  // Postpone. Infinite if it is the last choice, or was postponed before.
  absl::Duration patience() const { return patience_; }
  void Postpone(MonotonicTime now);

  // The owner has closed the winner's connection, and wants another. The round
  // goes on, and the winner stays a candidate.
  void Redial(MonotonicTime now) { wake_at_ = now; }

  // The owner could not connect to the winner. The round goes on, and the error
  // of a server that has answered outranks `why`.
  void Unreachable(const absl::Status& why, MonotonicTime now);

  // The winner has completed its handshake.
  void Established();

  // The winner has answered a request. Resets the backoff.
  void Confirm() {
    confirmed_ = true;
    failed_rounds_ = 0;
  }

  // The winner failed its handshake or is unfit, as a standby is. The round
  // goes on with the other addresses.
  void Rejected(const absl::Status& why, MonotonicTime now);

  // Like Rejected, and `why` stays the round's error.
  void Refused(const absl::Status& why, MonotonicTime now);

  // Like Rejected, but not logged, because nothing is wrong with the winner.
  void PassOver(const absl::Status& why, MonotonicTime now);

  // The established connection broke.
  void Lost(const absl::Status& why, MonotonicTime now);

  // Replaces the endpoints from the next round on. REQUIRES: not empty.
  void SetEndpoints(std::vector<Endpoint> endpoints) {
    next_endpoints_ = std::move(endpoints);
  }

  void set_name(std::string name) { name_ = std::move(name); }

  // Whether the next Advance goes on with a round, and so keeps its endpoints.
  bool in_round() const { return in_round_; }

  // Whether the destructor would have to wait for a password function.
  bool is_loading() const {
    return loading_ != nullptr && !loading_->result().has_value();
  }

  // Makes the latest winner the last choice.
  void AvoidWinner();

  // Abandons the round or pause. The next Advance starts a new round.
  void Restart();

  // Why the last round failed, during the pause after it: new requests should
  // fail with this. OK while they should wait for the connection.
  const absl::Status& status() const { return status_; }

  // Whether that round failed because every address refused it, or did not
  // exist; and not by a timeout or for lack of credentials.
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
    std::unique_ptr<NameLookup> lookup = nullptr;  // While one runs.
    MonotonicTime lookup_due = {};  // Until then a round waits for it.
    bool is_unfit = false;  // It has had a permanent error in this round.
    std::string logged_error = {};
  };
  struct Candidate {
    size_t host;
    SocketAddress address;
    uint64_t failed_at = 0;  // In the count of failures_.
    Socket socket = {};      // While it is connecting.
    bool is_postponed = false;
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
  absl::Status error_;  // The round's most telling one.
  bool keeps_error_ = false;

  int epoll_ = -1;  // Of the sockets and look-ups, while a race runs.
  MonotonicTime next_start_;
  MonotonicTime deadline_;

  size_t winner_ = 0;
  MonotonicTime won_at_;
  absl::Duration patience_ = absl::InfiniteDuration();
  bool confirmed_ = false;
  std::string server_;  // Of the latest established connection.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_DIALER_H_

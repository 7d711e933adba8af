// SPDX-License-Identifier: Apache-2.0

#include "src/io/dialer.h"

#include <sys/epoll.h>
#include <sys/poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/background_call.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "src/io/name_lookup.h"
#include "src/io/poll_loop.h"
#include "src/io/socket.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Event = ConnectionEvent::Kind;

constexpr absl::Duration kLookupWaitMax = absl::Seconds(1);
// The second turn is too short for a hung server to use up a TryLock, and long
// enough for a server that is merely distant or busy.
constexpr std::array kPatienceByTurn = {kStagger, absl::Seconds(1)};
constexpr absl::Duration kPauseMin = absl::Milliseconds(10);
constexpr absl::Duration kPauseMax = absl::Seconds(2);
// The pause stays short in the first rounds, which cover the few seconds of
// outage that a lease can survive. A renewal's own backoff adds to the pause.
constexpr absl::Duration kEarlyPauseMax = absl::Milliseconds(250);
constexpr uint32_t kEarlyRounds = 50;

// The registration is one-shot, because a forked child's copy of a descriptor
// keeps it registered after it is closed here. If epoll_ctl fails, the event is
// noticed at the next timer.
void Register(int epoll, int fd, uint32_t events) {
  epoll_event event{events | EPOLLONESHOT, {}};
  epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
}

}  // namespace

absl::Status ErrorOfAllServers(const absl::Status& error,
                               bool all_are_permanent) {
  if (all_are_permanent || !IsPermanent(error)) return error;
  return absl::UnavailableError(error.message());
}

Dialer::Dialer(std::string name, const std::vector<Endpoint>& endpoints,
               Goal goal, CredentialSource credentials, ConnectionLog log)
    : name_(std::move(name)),
      log_(std::move(log)),
      goal_(goal),
      jitter_seed_(RandomSeed()),
      source_(std::move(credentials)),
      credentials_{source_.password, nullptr},
      next_endpoints_(endpoints) {
  AdoptEndpoints();
}

// Switches to `next_endpoints_`. An endpoint that was listed before keeps its
// addresses, and their record of failures.
void Dialer::AdoptEndpoints() {
  std::vector<Host> hosts;
  std::vector<Candidate> candidates;
  for (const Endpoint& endpoint : std::exchange(next_endpoints_, {})) {
    const size_t before = candidates.size();
    for (const Candidate& old : candidates_) {
      if (hosts_[old.host].endpoint == endpoint) {
        candidates.push_back({hosts.size(), old.address, old.failed_at});
      }
    }
    const auto literal = SocketAddress::OfLiteral(endpoint);
    if (literal.has_value() && candidates.size() == before) {
      candidates.push_back({hosts.size(), *literal});
    }
    hosts.push_back({endpoint, !literal.has_value()});
  }
  hosts_ = std::move(hosts);
  candidates_ = std::move(candidates);
}

Dialer::~Dialer() { EndRace(); }

PollLoop::Wait Dialer::Next() const { return {epoll_, POLLIN, wake_at_}; }

std::optional<Dialer::Winner> Dialer::Advance(MonotonicTime now,
                                              absl::Duration timeout) {
  if (!in_round_) {
    if (now < wake_at_) return std::nullopt;
    BeginRound(now, timeout);
  }
  if (epoll_ < 0 && !BeginRace(now, timeout)) return std::nullopt;
  epoll_event consumed{};
  epoll_wait(epoll_, &consumed, 1, 0);
  CollectLookups();
  wake_at_ = deadline_;
  if (!AwaitCredentials(now)) return std::nullopt;
  Candidate* winner = FindConnected(now);
  if (winner == nullptr) winner = StartNext(now, timeout);
  if (winner != nullptr) {
    Winner result{winner->host, winner->address.text, std::move(winner->socket),
                  hosts_[winner->host].endpoint.host, credentials_};
    winner_ = static_cast<size_t>(winner - candidates_.data());
    won_at_ = now;
    confirmed_ = false;
    patience_ = PatienceWith(*winner, timeout);
    EndRace();
    return result;
  }
  if (now >= deadline_ || (Untried() == 0 && !AwaitsFirstAddresses())) {
    error_.Update(absl::UnavailableError(
        absl::StrCat(Untried() == 0 ? "cannot look up its name: " : "",
                     "no answer for ", absl::FormatDuration(timeout))));
    for (Candidate& one : candidates_) {
      if (one.socket.fd() >= 0)
        FailToConnect(&one, absl::UnavailableError("no answer"));
    }
    FailAllAddresses(now);
  }
  return std::nullopt;
}

// Returns whether the round has its credentials. If loading them outlasts the
// round, the next round uses the result.
bool Dialer::AwaitCredentials(MonotonicTime now) {
  if (loading_ == nullptr) return true;
  const auto loaded = loading_->result();
  if (!loaded.has_value()) {
    if (now >= deadline_) {
      FailRound(absl::UnavailableError(
                    "loading the password or the certificates takes too long"),
                now);
    }
    return false;
  }
  loading_ = nullptr;
  if (loaded->ok()) {
    credentials_ = **loaded;
  } else {
    FailRound(loaded->status(), now);
  }
  return loaded->ok();
}

void Dialer::BeginRound(MonotonicTime now, absl::Duration timeout) {
  // Some look-ups may have outlasted the previous round.
  CollectLookups();
  if (!next_endpoints_.empty()) AdoptEndpoints();
  if (source_.may_block() && loading_ == nullptr) {
    // The call's destructor must wait for it, because a password function may
    // use objects that are destroyed with the backend.
    using Call = BackgroundCall<Credentials>;
    loading_ = std::make_unique<Call>("cannot load the credentials",
                                      Call::OnDestroy::kWait,
                                      [this] { return source_.Load(); });
  }
  in_round_ = true;
  for (Candidate& one : candidates_) {
    if (std::exchange(one.postponements, 0) > 0) one.failed_at = ++failures_;
  }
  failures_before_round_ = failures_;
  status_ = error_ = absl::OkStatus();
  keeps_error_ = false;
  for (Host& host : hosts_) {
    host.is_unfit = false;
    if (!host.is_name || host.lookup != nullptr) continue;
    host.lookup = std::make_unique<NameLookup>(host.endpoint);
    host.lookup_due = now + std::min(timeout / 4, kLookupWaitMax);
  }
}

bool Dialer::BeginRace(MonotonicTime now, absl::Duration timeout) {
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) {
    FailRound(absl::UnavailableError("cannot connect: " +
                                     std::generic_category().message(errno)),
              now);
    return false;
  }
  for (const Host& host : hosts_) {
    if (host.lookup != nullptr) Register(epoll_, host.lookup->fd(), EPOLLIN);
  }
  if (loading_ != nullptr) Register(epoll_, loading_->fd(), EPOLLIN);
  next_start_ = now;
  deadline_ = now + timeout;
  return true;
}

void Dialer::EndRace() {
  for (Candidate& candidate : candidates_) candidate.socket.Close();
  if (epoll_ >= 0) close(std::exchange(epoll_, -1));
}

void Dialer::CollectLookups() {
  for (size_t i = 0; i < hosts_.size(); ++i) {
    if (hosts_[i].lookup == nullptr) continue;
    const std::optional<NameLookup::Result> result = hosts_[i].lookup->result();
    if (!result.has_value()) continue;
    hosts_[i].lookup = nullptr;
    if (result->ok()) {
      SetAddresses(i, **result);
      hosts_[i].logged_error.clear();
      continue;
    }
    // If the name no longer exists, its old addresses are dropped, because they
    // may belong to another server by now.
    if (absl::IsNotFound(result->status())) SetAddresses(i, {});
    error_.Update(absl::UnavailableError(result->status().message()));
    LogSkipped(WithoutCredentials(hosts_[i].endpoint.host), result->status(),
               &hosts_[i].logged_error);
  }
}

// Replaces the addresses of `host`. An address that was known before keeps its
// record of failures, and its socket.
void Dialer::SetAddresses(size_t host,
                          const std::vector<SocketAddress>& addresses) {
  std::set<std::string> fresh;
  for (const SocketAddress& address : addresses) fresh.insert(address.text);
  const auto is_gone = [&](const Candidate& old) {
    return old.host == host && fresh.erase(old.address.text) == 0;
  };
  candidates_.erase(
      std::remove_if(candidates_.begin(), candidates_.end(), is_gone),
      candidates_.end());
  for (const SocketAddress& address : addresses) {
    if (fresh.erase(address.text) > 0) candidates_.push_back({host, address});
  }
}

Dialer::Candidate* Dialer::FindConnected(MonotonicTime now) {
  for (Candidate& candidate : candidates_) {
    pollfd ready{candidate.socket.fd(), POLLOUT, 0};
    if (ready.fd < 0 || poll(&ready, 1, 0) <= 0) continue;
    const absl::Status connected = candidate.socket.Connected();
    if (connected.ok()) return &candidate;
    FailToConnect(&candidate, connected);
    next_start_ = now;
  }
  return nullptr;
}

// Starts the next connection if it is due. Returns a candidate that wins
// without connecting, if there is one.
Dialer::Candidate* Dialer::StartNext(MonotonicTime now,
                                     absl::Duration timeout) {
  for (const Host& host : hosts_) {
    if (host.lookup == nullptr || now >= host.lookup_due) continue;
    wake_at_ = std::min(wake_at_, host.lookup_due);
    return nullptr;
  }
  const auto rank = [](const Candidate& one) {
    return std::tuple(one.postponements, one.failed_at, one.host);
  };
  while (now >= next_start_) {
    Candidate* best = nullptr;
    for (Candidate& one : candidates_) {
      if (one.failed_at > failures_before_round_ || one.socket.fd() >= 0) {
        continue;
      }
      if (best == nullptr || rank(one) < rank(*best)) best = &one;
    }
    if (best == nullptr) return nullptr;
    if (!NeedsConnection(*best)) return best;
    absl::StatusOr<Socket> socket = Socket::Dial(best->address);
    if (!socket.ok()) {
      FailToConnect(best, socket.status());
      continue;
    }
    best->socket = *std::move(socket);
    Register(epoll_, best->socket.fd(), EPOLLOUT);
    next_start_ = now + std::min(kStagger, timeout / (2 * candidates_.size()));
  }
  wake_at_ = std::min(wake_at_, next_start_);
  return nullptr;
}

bool Dialer::NeedsConnection(const Candidate& candidate) const {
  if (goal_ == Goal::kSocket) return true;
  if (candidates_.size() == 1 || hosts_[candidate.host].endpoint.is_path)
    return false;
  return goal_ == Goal::kAddress || candidate.postponements > 0;
}

absl::Duration Dialer::PatienceWith(const Candidate& candidate,
                                    absl::Duration timeout) const {
  if (!HasAlternative() || candidate.postponements >= kPatienceByTurn.size())
    return absl::InfiniteDuration();
  return std::min(kPatienceByTurn[candidate.postponements], timeout / 2);
}

void Dialer::FailToConnect(Candidate* candidate, const absl::Status& why) {
  error_.Update(why);
  candidate->socket.Close();
  candidate->failed_at = ++failures_;
  LogSkipped(NameOf(*candidate), why, &candidate->logged_error);
}

size_t Dialer::Untried() const {
  return static_cast<size_t>(std::count_if(
      candidates_.begin(), candidates_.end(), [this](const Candidate& one) {
        return one.failed_at <= failures_before_round_;
      }));
}

bool Dialer::AwaitsFirstAddresses() const {
  for (size_t i = 0; i < hosts_.size(); ++i) {
    const auto is_of_host = [i](const Candidate& one) { return one.host == i; };
    if (hosts_[i].lookup != nullptr &&
        std::none_of(candidates_.begin(), candidates_.end(), is_of_host)) {
      return true;
    }
  }
  return false;
}

void Dialer::AvoidWinner() { candidates_[winner_].failed_at = ++failures_; }

void Dialer::Postpone(MonotonicTime now) {
  Candidate& winner = candidates_[winner_];
  ++winner.postponements;
  LogSkipped(NameOf(winner),
             absl::UnavailableError("not ready; trying the others first"),
             &winner.logged_error);
  wake_at_ = now;
}

void Dialer::Unreachable(const absl::Status& why, MonotonicTime now) {
  FailToConnect(&candidates_[winner_], why);
  ContinueRound(now);
}

void Dialer::Established() {
  Candidate& winner = candidates_[winner_];
  winner.logged_error.clear();
  const std::string before = std::exchange(server_, NameOf(winner));
  if (before.empty() || before == server_) {
    Log(Event::kConnected, "connected to " + Shortly(server_));
  } else {
    Log(Event::kServerChanged,
        absl::StrCat("connected to ", server_, " instead of ", before));
  }
}

void Dialer::Rejected(const absl::Status& why, MonotonicTime now) {
  Candidate& winner = candidates_[winner_];
  LogSkipped(NameOf(winner), why, &winner.logged_error);
  // The caller sees this error only once the other servers have failed too.
  const std::string context = "no server is usable; " + NameOf(winner);
  PassOver(hosts_.size() == 1 ? why : WithContext(context, why), now);
}

void Dialer::Refused(const absl::Status& why, MonotonicTime now) {
  if (!std::exchange(keeps_error_, true)) error_ = why;
  Rejected(why, now);
}

void Dialer::PassOver(const absl::Status& why, MonotonicTime now) {
  AvoidWinner();
  if (IsPermanent(why)) hosts_[candidates_[winner_].host].is_unfit = true;
  if (!IsPermanent(error_) && !keeps_error_) error_ = why;
  ContinueRound(now);
}

void Dialer::ContinueRound(MonotonicTime now) {
  if (Untried() == 0 && !AwaitsFirstAddresses()) return FailAllAddresses(now);
  wake_at_ = now;
}

void Dialer::Lost(const absl::Status& why, MonotonicTime now) {
  Log(Event::kConnectionLost,
      absl::StrCat("lost the connection to ", Shortly(server_), ": ",
                   why.message()));
  if (!confirmed_ && now - won_at_ < kPauseMax) return FailRound(why, now);
  // A connection that has worked, or was closed for being idle, is replaced
  // without a growing pause.
  failed_rounds_ = 0;
  Pause(now);
}

void Dialer::Pause(MonotonicTime now) {
  EndRace();
  in_round_ = false;
  const bool is_early = failed_rounds_ < kEarlyRounds && !IsPermanent(status_);
  wake_at_ =
      now + BackoffDelay(kPauseMin, is_early ? kEarlyPauseMax : kPauseMax,
                         failed_rounds_,
                         SplitMix64(jitter_seed_ + failed_rounds_).Next());
}

void Dialer::FailRound(const absl::Status& why, MonotonicTime now) {
  status_ = Named(why);
  was_refused_ = false;
  Pause(now);
  ++failed_rounds_;
}

void Dialer::FailAllAddresses(MonotonicTime now) {
  const auto is_unfit = [](const Host& host) { return host.is_unfit; };
  FailRound(ErrorOfAllServers(
                error_, std::all_of(hosts_.begin(), hosts_.end(), is_unfit)),
            now);
  was_refused_ = now < deadline_;
}

void Dialer::Restart() {
  failed_rounds_ = 0;
  status_ = absl::OkStatus();
  Pause(MonotonicTime::InfinitePast());
}

absl::Status Dialer::Named(const absl::Status& error) const {
  return WithContext(name_, error);
}

std::string Dialer::NameOf(const Candidate& candidate) const {
  const Endpoint& endpoint = hosts_[candidate.host].endpoint;
  if (endpoint.is_path) return "the socket " + endpoint.host;
  const std::string name = WithoutCredentials(endpoint.ToString());
  return hosts_[candidate.host].is_name
             ? absl::StrCat(name, " (", candidate.address.text, ")")
             : name;
}

// Returns "the server" if the store's name already ends with `server`, so that
// a message does not name it twice.
std::string Dialer::Shortly(const std::string& server) const {
  return absl::EndsWith(name_, " at " + server) ? "the server" : server;
}

void Dialer::Log(Event kind, const std::string& what) const {
  if (log_ != nullptr) log_({kind, absl::StrCat(name_, ": ", what)});
}

void Dialer::LogSkipped(const std::string& server, const absl::Status& why,
                        std::string* logged) const {
  if (log_ == nullptr || *logged == why.message()) return;
  *logged = std::string(why.message());
  Log(Event::kServerSkipped,
      absl::StrCat("cannot use ", Shortly(server), ": ", why.message()));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

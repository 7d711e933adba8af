// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/nemesis.h"

#include <signal.h>
#include <sys/poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis_client.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/fencing_checker.h"

namespace trivet {
namespace {

constexpr int kClients = 5;
constexpr absl::Duration kFaultMin = absl::Milliseconds(50);
constexpr absl::Duration kFaultMax = absl::Milliseconds(1500);
constexpr absl::Duration kEndsWithin = absl::Seconds(60);

// A client may have heard of its grant that long after it was made.
constexpr absl::Duration kHeardWithin = absl::Seconds(1);
constexpr absl::Duration kPauseMax = absl::Milliseconds(400);

MonotonicTime Now() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return MonotonicTime::FromOrigin(absl::DurationFromTimespec(now));
}

// Each plain lock protects one resource, and the shared lock one for each slot.
constexpr int kResources = kNemesisSharedLock + kNemesisLimit;

std::string NameOfResource(int resource) {
  if (resource < kNemesisSharedLock) return NemesisLock(resource);
  return absl::StrCat(NemesisLock(kNemesisSharedLock), ".",
                      resource - kNemesisSharedLock);
}

std::vector<int> ResourcesOf(const NemesisMessage& message) {
  static_assert(kNemesisLimit == 2);
  if (message.lock != kNemesisSharedLock) return {message.lock};
  if (message.slot < 0) return {message.lock, message.lock + 1};
  return {message.lock + message.slot};
}

// What one lock protects, and what the clients believe of it.
class Resource {
 public:
  // While a client believed that it holds the lock, or data was being lost.
  struct Belief {
    MonotonicTime from;
    MonotonicTime to;
  };

  // By who holds the lock, as far as that client knows, since this grant.
  void Believes(int grant, const NemesisMessage& message) {
    beliefs_.try_emplace({grant, message.token}, Belief{message.at, message.at})
        .first->second.to = message.at;
  }

  // One that began before a loss of data excludes none that began after it.
  void Check(const std::string& lock, const std::vector<Belief>& losses,
             testing::Violations* violations) const {
    std::vector<std::pair<Grant, Belief>> beliefs(beliefs_.begin(),
                                                  beliefs_.end());
    std::sort(beliefs.begin(), beliefs.end(), [](const auto& a, const auto& b) {
      return a.second.from < b.second.from;
    });
    for (size_t i = 1; i < beliefs.size(); ++i) {
      const auto& [grant_before, before] = beliefs[i - 1];
      const auto& [grant_after, after] = beliefs[i];
      if (after.from >= before.to) continue;
      const MonotonicTime granted_after = before.from - kHeardWithin;
      const bool lost =
          std::any_of(losses.begin(), losses.end(),
                      [&, next = after.from](const Belief& loss) {
                        return loss.to >= granted_after && loss.from <= next;
                      });
      if (lost) continue;
      violations->Add(
          "Exclusion",
          absl::StrCat(lock, " was held under token ",
                       ToString(grant_before.second), " and under ",
                       ToString(grant_after.second), " for ",
                       absl::FormatDuration(std::min(before.to, after.to) -
                                            after.from)));
    }
  }

  FencingGate gate;

 private:
  // Its number, since tokens may all be the same, and its token.
  using Grant = std::pair<int, FencingToken>;
  absl::flat_hash_map<Grant, Belief> beliefs_;
};

class Run {
 public:
  Run(NemesisSubject* subject, uint64_t seed)
      : subject_(subject),
        random_(seed),
        fencing_(&result_.violations, subject->fence()) {}

  NemesisResult Go(absl::Duration duration) {
    for (int i = 0; i < kClients; ++i) {
      clients_.emplace_back();
      for (const int port : subject_->ports()) {
        clients_.back().proxies.push_back(std::make_unique<TcpProxy>(port));
      }
    }
    for (Client& client : clients_) Start(&client);
    const MonotonicTime ready_by = Now() + kEndsWithin;
    while (std::min({result_.admitted, result_.permits, result_.writers}) ==
               0 &&
           Now() < ready_by) {
      ServeFor(kFaultMin);
    }
    if (result_.permits == 0 || result_.writers == 0)
      result_.violations.Add("Alive", "the shared lock is never granted");
    const MonotonicTime end = Now() + duration;
    while (Now() < end && !failed_) {
      ServeFor(Random(absl::ZeroDuration(), kPauseMax));
      Strike();
    }
    ending_ = true;
    const MonotonicTime limit = Now() + kEndsWithin;
    while (IsAnybodyThere() && Now() < limit) ServeFor(absl::Milliseconds(10));
    if (IsAnybodyThere()) {
      result_.violations.Add("Alive", "a client does not end");
      KillAll();
    }
    for (int i = 0; i < kResources; ++i) {
      resources_[i].Check(NameOfResource(i), losses_, &result_.violations);
      CheckFree(NameOfResource(i));
    }
    CheckFree(NemesisLock(kNemesisSharedLock));
    if (!may_repeat_jobs_ &&
        result_.periods != static_cast<int>(periods_.size()))
      result_.violations.Add("Once", "a period ran twice");
    return std::move(result_);
  }

 private:
  struct Client {
    std::vector<std::unique_ptr<TcpProxy>> proxies;
    pid_t pid = 0;
    int socket = -1;
    int grant = 0;        // The latest: it has one lease at a time,
    bool has_it = false;  // until it asks again.
    std::optional<FencingToken> before[kResources];  // When it asked.
  };

  absl::Duration Random(absl::Duration min, absl::Duration max) {
    return min +
           (max - min) * (static_cast<double>(random_.Next() % 1000) / 1000.0);
  }

  void Start(Client* client) {
    int ends[2];
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
    std::vector<int> ports;
    for (const auto& proxy : client->proxies) ports.push_back(proxy->port());
    const uint64_t seed = random_.Next();
    client->pid = fork();
    ASSERT_GE(client->pid, 0);
    if (client->pid == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      // What is asked in vain ends with the process that does not answer.
      for (const Client& other : clients_) close(other.socket);
      close(ends[0]);
      const std::unique_ptr<LockBackend> backend = subject_->Open(ports);
      std::optional<absl::Duration> writer_ttl;
      if (client == &clients_.front()) writer_ttl = subject_->writer_ttl();
      ExitChild(RunNemesisClient(backend.get(), ends[1], seed, writer_ttl) ? 0
                                                                           : 1);
    }
    close(ends[1]);
    client->socket = ends[0];
  }

  bool IsAnybodyThere() const {
    return std::any_of(clients_.begin(), clients_.end(),
                       [](const Client& client) { return client.pid != 0; });
  }

  // Answers the clients for that long.
  void ServeFor(absl::Duration duration) {
    const MonotonicTime end = Now() + duration;
    std::vector<pollfd> fds;
    while (Now() < end) {
      fds.clear();
      for (const Client& client : clients_) {
        fds.push_back({client.socket, POLLIN, 0});
      }
      const int64_t left = absl::ToInt64Milliseconds(end - Now()) + 1;
      if (poll(fds.data(), fds.size(), static_cast<int>(left)) < 0) continue;
      for (size_t i = 0; i < fds.size(); ++i) {
        if (fds[i].revents != 0) Serve(&clients_[i]);
      }
    }
  }

  void Serve(Client* client) {
    NemesisMessage message;
    const ssize_t got = recv(client->socket, &message, sizeof message, 0);
    if (got != sizeof message) return Reap(client);
    if (message.slot >= kNemesisLimit)
      return result_.violations.Add("Exclusion", "a slot is above the limit");
    const std::string lock = NemesisLock(message.lock);
    NemesisAnswer answer = NemesisAnswer::kGoOn;
    switch (message.kind) {
      case NemesisMessage::kAsks:
        client->has_it = false;
        for (const int i : ResourcesOf(message))
          client->before[i] = fencing_.Latest(NameOfResource(i));
        if (ending_) answer = NemesisAnswer::kEnd;
        break;
      case NemesisMessage::kHas:
        client->grant = ++result_.grants;
        client->has_it = true;
        if (message.lock == kNemesisSharedLock)
          ++(message.slot < 0 ? result_.writers : result_.permits);
        if (!IsFenced()) return;
        for (const int i : ResourcesOf(message))
          fencing_.Granted(NameOfResource(i), message.token, client->before[i]);
        return;
      case NemesisMessage::kHolds:
        for (const int i : ResourcesOf(message))
          resources_[i].Believes(client->grant, message);
        [[fallthrough]];
      case NemesisMessage::kWrites:
        for (const int i : ResourcesOf(message))
          Write(NameOfResource(i), message.token, &resources_[i].gate);
        break;
      case NemesisMessage::kRuns:
        ++result_.periods;
        periods_.insert(message.period);
        return;
      case NemesisMessage::kLost:
        ++result_.lost;
        result_.told_late = std::max(result_.told_late, message.late);
        if (message.late < kToldWithin) return;
        result_.violations.Add(
            "Told", absl::StrCat("the holder of ", lock, " was not told"));
        return;
    }
    send(client->socket, &answer, sizeof answer, MSG_NOSIGNAL);
  }

  bool IsFenced() const { return subject_->fence() != FenceStrength::kNone; }

  void Write(const std::string& lock, FencingToken token, FencingGate* gate) {
    if (!IsFenced()) {
      ++result_.admitted;
      return;
    }
    absl::Status admitted = gate->Admit(token);
    // A person decides: the newest that was granted is the real one.
    if (absl::IsAborted(admitted) && fencing_.Latest(lock) == token) {
      gate->Adopt(token);
      admitted = absl::OkStatus();
    }
    if (admitted.ok()) {
      ++result_.admitted;
      fencing_.Admitted(lock, token);
    } else {
      ++result_.refused;
      if (!absl::IsAborted(admitted)) fencing_.Refused(lock, token);
    }
  }

  // It has ended by itself.
  void Reap(Client* client) {
    int status = 0;
    waitpid(client->pid, &status, 0);
    close(client->socket);
    client->pid = 0;
    client->socket = -1;
    if (ending_ && WIFEXITED(status) && WEXITSTATUS(status) == 0) return;
    failed_ = true;
    result_.violations.Add("Alive", "a client ended by itself");
  }

  // Begins one fault, lets some time pass, and ends it.
  void Strike() {
    std::vector<NemesisSubject::Fault> faults = subject_->faults();
    const size_t own_faults = faults.size();
    // Who holds a lock is worth the most.
    size_t victim = 0;
    for (int tries = 0; tries < 3; ++tries) {
      victim = random_.Next() % kClients;
      if (clients_[victim].has_it) break;
    }
    Client& client = clients_[victim];
    if (client.pid <= 0) return;  // To kill() these are others.
    const auto hold = [&client](bool up, bool down) {
      for (const auto& proxy : client.proxies) proxy->Hold(up, down);
    };
    const auto cut = [&client] {
      for (const auto& proxy : client.proxies) proxy->Cut();
    };
    if (!client.proxies.empty()) {
      faults.push_back({"a client is cut off", [&] { hold(true, true); },
                        [&] { hold(false, false); }});
      faults.push_back({"a client is not heard", [&] { hold(true, false); },
                        [&] { hold(false, false); }});
      faults.push_back({"a client hears nothing", [&] { hold(false, true); },
                        [&] { cut(), hold(false, false); }});
      faults.push_back({"connections are cut", cut});
      faults.push_back({"name look-ups hang",
                        [&] { StallLookups(true), cut(); },
                        [] { StallLookups(false); }});
      faults.push_back({"idle connections are dropped", [this] {
                          for (const Client& each : clients_) {
                            for (const auto& proxy : each.proxies)
                              proxy->Forget(/*idle_only=*/true);
                          }
                        }});
    }
    faults.push_back({"a client is stopped", [&] { kill(client.pid, SIGSTOP); },
                      [&] { kill(client.pid, SIGCONT); }});
    faults.push_back({"a client is killed", [&] {
                        kill(client.pid, SIGKILL);
                        waitpid(client.pid, nullptr, 0);
                        close(client.socket);
                        Start(&client);
                      }});
    // Each of the subject's own faults comes once before chance decides.
    const size_t chosen = own_faults_tried_ < own_faults
                              ? own_faults_tried_++
                              : random_.Next() % faults.size();
    NemesisSubject::Fault& fault = faults[chosen];
    ++result_.faults[fault.name];
    const MonotonicTime begun_at = Now();
    fault.begin();
    ServeFor(std::max(fault.duration_min, Random(kFaultMin, kFaultMax)));
    fault.end();
    if (fault.loses_data) losses_.push_back({begun_at, Now()});
    if (fault.loses_data || fault.forgets_jobs) may_repeat_jobs_ = true;
  }

  void KillAll() {
    for (const Client& client : clients_) {
      if (client.pid <= 0) continue;
      kill(client.pid, SIGKILL);
      waitpid(client.pid, nullptr, 0);
    }
  }

  void CheckFree(const std::string& lock) {
    const auto backend = subject_->Open(subject_->ports());
    const MonotonicTime limit = Now() + absl::Seconds(30);
    const LeaseKey key = {lock, "the last one", "nemesis"};
    while (Now() < limit) {
      const Granted granted = Acquire(backend.get(), key, absl::Seconds(1));
      if (granted.ok() && granted->has_value()) return;
    }
    result_.violations.Add("Released", lock + " is still held");
  }

  NemesisSubject* const subject_;
  internal::SplitMix64 random_;
  NemesisResult result_;
  testing::FencingChecker fencing_;
  Resource resources_[kResources];
  std::set<int64_t> periods_;
  std::vector<Client> clients_;
  std::vector<Resource::Belief> losses_;  // Of data.
  size_t own_faults_tried_ = 0;
  bool may_repeat_jobs_ = false;
  bool ending_ = false;
  bool failed_ = false;
};

}  // namespace

std::string NemesisResult::ToString() const {
  std::string text = absl::StrCat(
      grants, " grants, ", admitted, " writes admitted, ", refused,
      " refused, ", violations.count(), " violations\n  ", lost,
      " x a lease is lost, told ", absl::FormatDuration(told_late),
      " late at most\n  ", permits, " permits and ", writers,
      " writers of the shared lock, ", periods, " periods of the job\n");
  for (const auto& [name, times] : faults) {
    absl::StrAppend(&text, "  ", times, " x ", name, "\n");
  }
  return text + violations.ToString();
}

NemesisResult RunNemesis(NemesisSubject* subject, absl::Duration duration,
                         uint64_t seed) {
  return Run(subject, seed).Go(duration);
}

void ExpectNoViolations(const char* name, NemesisSubject* subject) {
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(subject, NemesisDuration(), seed);
  std::cout << "nemesis of " << name << ", seed " << seed << ": "
            << result.ToString() << std::flush;
  EXPECT_TRUE(result.violations.empty());
  EXPECT_GT(result.admitted, 0);
}

absl::Duration NemesisDuration() {
  const char* const given = std::getenv("TRIVET_NEMESIS_SECONDS");
  int seconds = 0;
  if (given == nullptr) return absl::Seconds(5);
  EXPECT_TRUE(absl::SimpleAtoi(given, &seconds) && seconds > 0) << given;
  return absl::Seconds(seconds);
}

}  // namespace trivet

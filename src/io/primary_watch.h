// SPDX-License-Identifier: Apache-2.0
// PrimaryWatch: keeps the connections of one store on the current primary.
//
// A server that accepts writes is not necessarily the primary. A former primary
// forgets its demotion when it restarts, and a copy may take over an address.
// So each new connection also looks at the other listed servers, and every few
// seconds all addresses are looked at again, in the background. A server that
// is silent for 1 s is left out.
//
// Each failover begins a new *generation*, a number that the servers replicate.
// A server is refused if it lacks the latest generation that this process has
// seen, or if another server accepts writes. The exception is a former primary
// that returns after this process has seen its successor as the only writable
// server. That former primary has no clients left, so the successor stays in
// use.
//
// Thread safety: thread-safe. The destructor waits for the running probes.

#ifndef TRIVET_SRC_IO_PRIMARY_WATCH_H_
#define TRIVET_SRC_IO_PRIMARY_WATCH_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/background_call.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct ServerView {
  std::string name = {};  // The name in messages.
  // Identifies the running server. It is empty if nothing is known.
  std::string instance = {};
  bool is_writable = false;
  // Identifies the cluster. Only servers of one family share generations.
  std::string family = {};
  uint64_t generation = 0;   // 0 if unknown.
  std::string primary = {};  // The server that began the generation.
  // This server's own name, in the form that `primary` uses.
  std::string self = {};
  bool is_frozen = false;  // Its sessions are read-only by default.
  // A warning for each check that the server has refused.
  std::vector<std::string> warnings = {};
};

TRIVET_EXPORT absl::Status FrozenError(const ServerView& server);

class TRIVET_EXPORT PrimaryWatch {
 public:
  // Connects to one address, and looks at the server.
  struct Probe {
    std::string name;
    std::function<absl::StatusOr<ServerView>(absl::Duration timeout)> look;
  };
  using Probes = std::vector<Probe>;

  // `way_back` is advice for error messages, on how to use a former primary on
  // purpose. Watches with the same nonempty `servers` share the latest
  // generation that any of them has seen.
  PrimaryWatch(absl::Duration answer_timeout, std::string way_back,
               const std::string& servers = "");

  // Makes the watch accept a frozen (read-only) server while no other server
  // accepts writes, because its prepared branches must still be finished. The
  // caller must not begin new work there.
  void AdmitFrozen() { admits_frozen_ = true; }

  // Makes the watch look at the addresses often enough to protect leases.
  void GuardLeases() { guards_leases_ = true; }

  // Checks a new connection to the server `own`, and blocks while it probes the
  // others. Returns kUnavailable if the connection must not be used.
  absl::Status Admit(const ServerView& own, const Probes& others);

  // The warnings of the server that was admitted last.
  std::vector<std::string> Warnings();

  // Returns the name of the first of `servers` that the last probes did not
  // reach, or "".
  std::string FirstUnseen(const Probes& servers);

  // Returns whether the last probes have reached the server with this `self`.
  bool HasSeen(const std::string& self);

  // Records the generation that an admitted server has just begun.
  void Note(const ServerView& own);
  uint64_t LatestGeneration(const std::string& family);

  // Like Admit, for use between the requests of an open connection. It does not
  // block, because its probes run in the background.
  absl::Status Recheck(const ServerView& own, MonotonicTime now,
                       absl::FunctionRef<Probes()> all);

  // Like Recheck, but uses only what is already known, and starts no probe.
  absl::Status Check(const ServerView& own);

  // Like Check, but first probes the server to which the connection's address
  // leads now.
  absl::Status RecheckAddress(const ServerView& own, const Probe& address);

 private:
  class Generations;
  using Look = BackgroundCall<ServerView>;
  using Looks = std::map<std::string, std::unique_ptr<Look>>;

  absl::Duration RecheckInterval() const;
  Looks Start(const Probes& probes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Collect(const Looks& looks) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void See(const ServerView& view) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Judge(const ServerView& own) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const absl::Duration timeout_;
  const std::string way_back_;
  const std::shared_ptr<Generations> latest_;
  std::atomic<bool> admits_frozen_{false};
  std::atomic<bool> guards_leases_{false};
  Mutex mu_;
  std::map<std::string, ServerView> seen_ ABSL_GUARDED_BY(mu_);  // By name.
  std::vector<std::string> warnings_ ABSL_GUARDED_BY(mu_);
  // The `self` of the latest server that was seen as the only writable one.
  std::string served_alone_ ABSL_GUARDED_BY(mu_);
  // Probes of these servers get a shorter timeout until the next recheck,
  // because they were silent the last time.
  std::set<std::string> silent_ ABSL_GUARDED_BY(mu_);
  MonotonicTime recheck_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
  Looks rechecks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_PRIMARY_WATCH_H_

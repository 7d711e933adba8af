// SPDX-License-Identifier: Apache-2.0

#include "src/io/primary_watch.h"

#include <sys/poll.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/io/assumptions.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The server with the latest generation of each family.
class PrimaryWatch::Generations {
 public:
  static std::shared_ptr<Generations> For(const std::string& servers) {
    if (servers.empty()) return MakeForkSafe<Generations>();
    struct Registry {
      ForkGuard owner;
      // The parent process's registry. It is never used, but stays reachable
      // for leak checkers.
      Registry* parents = nullptr;
      Mutex mu;
      std::map<std::string, std::weak_ptr<Generations>> all;
    };
    static std::atomic<Registry*> current{nullptr};
    Registry* registry = current;
    while (registry == nullptr || registry->owner.IsForked()) {
      auto fresh = std::make_unique<Registry>();
      fresh->parents = registry;
      if (current.compare_exchange_strong(registry, fresh.get()))
        registry = fresh.release();
    }
    const MutexLock lock(&registry->mu);
    std::shared_ptr<Generations> shared = registry->all[servers].lock();
    if (shared == nullptr)
      registry->all[servers] = shared = MakeForkSafe<Generations>();
    return shared;
  }

  ServerView Of(const std::string& family) {
    const MutexLock lock(&mu_);
    return by_family_[family];
  }
  void See(const ServerView& view) {
    const MutexLock lock(&mu_);
    ServerView& latest = by_family_[view.family];
    if (view.generation > latest.generation) latest = view;
  }
  // Whether a failover has left this server behind. An older generation alone
  // does not prove that. A replica of the current primary may lag, and the
  // current primary may have been restored from a backup.
  bool HasPassed(const ServerView& view) {
    const MutexLock lock(&mu_);
    const ServerView& latest = by_family_[view.family];
    return view.generation > 0 && view.generation < latest.generation &&
           view.primary != latest.primary && view.self != latest.primary;
  }

 private:
  Mutex mu_;
  std::map<std::string, ServerView> by_family_ ABSL_GUARDED_BY(mu_);
};

absl::Status FrozenError(const ServerView& server) {
  return absl::UnavailableError(
      server.name +
      " is read-only, because default_transaction_read_only is on; use the new "
      "primary, or reset that setting. To exempt only trivet, run ALTER ROLE "
      "... SET default_transaction_read_only = off");
}

PrimaryWatch::PrimaryWatch(absl::Duration answer_timeout, std::string way_back,
                           const std::string& servers)
    : timeout_(std::min(answer_timeout / 2, kPrimaryProbeTimeMax)),
      way_back_(std::move(way_back)),
      latest_(Generations::For(servers)) {}

absl::Status PrimaryWatch::Check(const ServerView& own) {
  const MutexLock lock(&mu_);
  return Judge(own);
}

absl::Status PrimaryWatch::Admit(const ServerView& own, const Probes& others) {
  Looks looks;
  {
    const MutexLock lock(&mu_);
    looks = Start(others);
  }
  for (const auto& [name, look] : looks) {
    while (!look->result().has_value())
      PollLoop::Block({look->fd(), POLLIN, MonotonicTime::InfiniteFuture()});
  }
  const MutexLock lock(&mu_);
  recheck_at_ = PollLoop::Now() + RecheckInterval();
  Collect(looks);
  See(own);
  absl::Status verdict = Judge(own);
  if (verdict.ok()) warnings_ = own.warnings;
  return verdict;
}

std::vector<std::string> PrimaryWatch::Warnings() {
  const MutexLock lock(&mu_);
  return warnings_;
}

std::string PrimaryWatch::FirstUnseen(const Probes& servers) {
  const MutexLock lock(&mu_);
  for (const Probe& server : servers) {
    if (seen_.count(server.name) == 0) return server.name;
  }
  return "";
}

bool PrimaryWatch::HasSeen(const std::string& self) {
  const MutexLock lock(&mu_);
  return std::any_of(seen_.begin(), seen_.end(), [&](const auto& server) {
    return server.second.self == self;
  });
}

void PrimaryWatch::Note(const ServerView& own) {
  const MutexLock lock(&mu_);
  See(own);
}

uint64_t PrimaryWatch::LatestGeneration(const std::string& family) {
  return latest_->Of(family).generation;
}

absl::Status PrimaryWatch::Recheck(const ServerView& own, MonotonicTime now,
                                   absl::FunctionRef<Probes()> all) {
  const MutexLock lock(&mu_);
  if (rechecks_.empty() && now >= recheck_at_) {
    recheck_at_ = now + RecheckInterval();
    silent_.clear();
    rechecks_ = Start(all());
  }
  const auto has_ended = [](const auto& look) {
    return look.second->result().has_value();
  };
  if (!rechecks_.empty() &&
      std::all_of(rechecks_.begin(), rechecks_.end(), has_ended))
    Collect(std::exchange(rechecks_, {}));
  return Judge(own);
}

absl::Status PrimaryWatch::RecheckAddress(const ServerView& own,
                                          const Probe& address) {
  absl::StatusOr<ServerView> view = address.look(timeout_);
  const MutexLock lock(&mu_);
  if (view.ok()) See(*view);
  return Judge(own);
}

absl::Duration PrimaryWatch::RecheckInterval() const {
  return guards_leases_ ? kLeasePrimaryRecheckEvery : kPrimaryRecheckEvery;
}

PrimaryWatch::Looks PrimaryWatch::Start(const Probes& probes) const {
  Looks looks;
  for (const Probe& probe : probes) {
    if (looks.count(probe.name) > 0) continue;
    const absl::Duration timeout =
        silent_.count(probe.name) > 0 ? std::min(timeout_, kStagger) : timeout_;
    // The probe's destructor must wait for it, because a password function may
    // use objects that are destroyed with the store.
    looks[probe.name] = std::make_unique<Look>(
        "cannot look at " + probe.name, Look::OnDestroy::kWait,
        [look = probe.look, timeout]() -> Look::Result {
          const MonotonicTime end = PollLoop::Now() + timeout;
          Look::Result view = look(timeout);
          if (view.ok() || PollLoop::Now() < end) return view;
          return absl::DeadlineExceededError("it is silent");
        });
  }
  return looks;
}

void PrimaryWatch::Collect(const Looks& looks) {
  seen_.clear();
  for (const auto& [name, look] : looks) {
    const std::optional<Look::Result> view = look->result();
    if (!view.has_value()) continue;
    silent_.erase(name);
    if (absl::IsDeadlineExceeded(view->status())) silent_.insert(name);
    if (view->ok()) See(**view);
  }
}

void PrimaryWatch::See(const ServerView& view) {
  seen_[view.name] = view;
  latest_->See(view);
}

absl::Status PrimaryWatch::Judge(const ServerView& own) {
  const auto is_successor = [&](const auto& other) {
    return other.second.is_writable && !other.second.is_frozen &&
           other.second.instance != own.instance;
  };
  if (own.is_frozen && (!admits_frozen_ ||
                        std::any_of(seen_.begin(), seen_.end(), is_successor)))
    return FrozenError(own);
  if (latest_->HasPassed(own)) {
    const std::string later = latest_->Of(own.family).name;
    return absl::UnavailableError(absl::StrCat(
        own.name, " was left behind by a failover, because ",
        later == own.name
            ? "this address has led to a later primary; make sure that the "
              "address leads only to that server. "
            : "the primary has since been " + later +
                  "; find out which has the latest data, and make the other "
                  "its replica. ",
        way_back_));
  }
  if (own.instance.empty()) return absl::OkStatus();
  bool is_alone = true;
  for (const auto& [name, other] : seen_) {
    if (!other.is_writable || other.is_frozen || other.instance == own.instance)
      continue;
    is_alone = false;
    if (latest_->HasPassed(other) && served_alone_ == own.self) continue;
    if (name == own.name)
      return absl::UnavailableError(name + " now leads to another server");
    return absl::UnavailableError(absl::StrCat(
        "both ", own.name, " and ", name,
        " accept writes, and either may be the current primary; stop the "
        "other one, make it a read-only replica, or list only one",
        latest_->HasPassed(other) ? "; clients have last used " + own.name
                                  : ""));
  }
  if (is_alone && own.is_writable) served_alone_ = own.self;
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

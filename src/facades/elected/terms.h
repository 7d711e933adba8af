// SPDX-License-Identifier: Apache-2.0
//
// Terms: opens a Coordinator or Participant whenever its candidate is elected,
// and serves until something ends the term.
//
// Thread safety: Run belongs to the election's thread; the rest is thread-safe.

#ifndef TRIVET_SRC_FACADES_ELECTED_TERMS_H_
#define TRIVET_SRC_FACADES_ELECTED_TERMS_H_

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/facades/elected/alarm.h"
#include "src/facades/elected/election.h"
#include "src/facades/elected/home.h"
#include "src/facades/elected/resource_probe.h"
#include "src/facades/elected/role_log.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/adapters/elected/elected.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What ElectedRole needs of either kind.
class Terms {
 public:
  virtual ~Terms() = default;

  // One term; see Election::Term.
  virtual absl::Status Run(const OpenedLog& log, const HeldLock* lease) = 0;

  // Empty between terms.
  virtual RoleStatus Status() const = 0;

  // Whether the last term ended with no work left.
  virtual bool is_drained() const = 0;
};

template <typename Role>
class TermsOf final : public Terms {
 public:
  using Open = std::function<absl::StatusOr<std::unique_ptr<Role>>(LogStore*)>;

  // `resource` is null for a coordinator.
  TermsOf(RoleNetwork network, std::string name, Election* election,
          Resource* resource, Open open)
      : network_(std::move(network)),
        name_(std::move(name)),
        election_(*election),
        resource_(resource),
        open_(std::move(open)) {}

  absl::Status Run(const OpenedLog& log, const HeldLock* lease) override {
    const absl::StatusOr<Home> here = Locate(log);
    if (!here.ok()) return here.status();
    auto home =
        HomeLog::Check(election_.log(), *here, election_.options().moved_to);
    if (!home.ok()) return home.status();
    const auto role = open_(log.store.get());
    if (absl::IsDataLoss(role.status())) {
      return absl::DataLossError(absl::StrCat(
          role.status().message(), " (the log is in '", here->log,
          here->data.empty() ? "" : "', the data in '", here->data, "')"));
    }
    const absl::Status status = role.ok() ? home->Settle() : role.status();
    return status.ok() ? Serve(role->get(), lease) : status;
  }

  RoleStatus Status() const override {
    RoleStatus status;
    With([&](Role& role) { status = role.Status(); });
    return status;
  }

  bool is_drained() const override { return is_drained_; }

  bool With(absl::FunctionRef<void(Role&)> use) const {
    const ReaderMutexLock lock(&role_mu_);
    if (role_ != nullptr) use(*role_);
    return role_ != nullptr;
  }

 private:
  // No event tells of deleted files.
  static constexpr absl::Duration kFileCheckInterval = absl::Seconds(1);
  // For short waits that end with the lease.
  static constexpr absl::Duration kShortPause = absl::Milliseconds(50);

  absl::StatusOr<Home> Locate(const OpenedLog& log) const {
    const absl::StatusOr<std::string> place = log.place();
    if (!place.ok()) return place.status();
    if (resource_ == nullptr) return Home{*place};
    const absl::StatusOr<Resource::Identity> data = resource_->Identify(name_);
    if (data.ok()) return Home{*place, data->id, data->place};
    if (absl::IsUnimplemented(data.status())) return Home{*place};
    return WithContext("its resource", data.status());
  }

  static bool IsElected(const HeldLock* lease) {
    return lease == nullptr || !lease->StopRequested();
  }

  absl::Status Serve(Role* role, const HeldLock* lease) {
    absl::Status deposed =
        absl::UnavailableError("it could not renew its lease");
    // Checked after the claim, so that the next holder's claim is a later one.
    if (!IsElected(lease)) return deposed;
    Publish(role);
    std::weak_ptr<const void> route = Route(role);
    election_.SetServing(true);
    const absl::Status fault = Watch(role, lease, std::move(route));
    election_.SetServing(false);
    is_drained_ = Drain(role, lease);
    network_.route(name_, nullptr);
    Publish(nullptr);
    absl::Status end = role->Health();
    end.Update(fault);
    end.Update(deposed);
    return end;
  }

  // Returns when the term must end: with an error if the resource or the log's
  // files are the cause.
  absl::Status Watch(Role* role, const HeldLock* lease,
                     std::weak_ptr<const void> route) {
    const auto ring = [alarm = election_.alarm()] { alarm->Ring(); };
    role->OnStop(ring);
    if (lease != nullptr) lease->OnStop(ring);
    ResourceProbe probe(resource_, election_.options().lease_ttl, Now(), ring);
    const auto goes_on_after = [&](absl::Duration pause) {
      return election_.Sleep(pause) && IsElected(lease) && role->Health().ok();
    };
    while (goes_on_after(absl::ZeroDuration())) {
      const absl::Status trouble = probe.Poll(Now());
      election_.SetTrouble(trouble);
      absl::Status fault = probe.HasGivenUp(Now())
                               ? trouble
                               : election_.log().CheckFilesRemain();
      if (!fault.ok()) return fault;
      // Another candidate on the same transport has taken or removed the route.
      // One of the two is deposed, and the pause lets it notice.
      if (route.expired()) {
        if (!goes_on_after(kShortPause)) break;
        route = Route(role);
      }
      election_.alarm()->Wait(
          std::min(probe.NextPoll() - Now(), election_.log().is_shared()
                                                 ? absl::InfiniteDuration()
                                                 : kFileCheckInterval));
    }
    return absl::OkStatus();
  }

  // When the transport drops the route, the result expires and the alarm rings.
  std::weak_ptr<const void> Route(Role* role) {
    const std::shared_ptr<Role> target(
        role,
        [alarm = election_.alarm()](Role* /*unowned*/) { alarm->Ring(); });
    network_.route(name_, [target](Envelope envelope) {
      target->Receive(std::move(envelope));
    });
    return target;
  }

  bool Drain(Role* role, const HeldLock* lease) {
    const PendingResult<bool> drained;
    role->Drain([done = drained.Callback()] { done(true); });
    const MonotonicTime end = Now() + election_.options().drain_timeout;
    do {
      if (drained.Wait(std::min(kShortPause, end - Now())).has_value())
        return role->Health().ok();
    } while (Now() < end && (lease == nullptr || lease->CheckHeld().ok()));
    return false;
  }

  void Publish(Role* role) {
    const MutexLock lock(&role_mu_);
    role_ = role;
  }

  MonotonicTime Now() const { return network_.executor->Now(); }

  const RoleNetwork network_;
  const std::string name_;
  Election& election_;
  Resource* const resource_;
  const Open open_;
  std::atomic<bool> is_drained_{true};

  mutable absl::Mutex role_mu_;
  Role* role_ ABSL_GUARDED_BY(role_mu_) = nullptr;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ELECTED_TERMS_H_

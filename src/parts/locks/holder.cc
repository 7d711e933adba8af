// SPDX-License-Identifier: Apache-2.0

#include "src/parts/locks/holder.h"

#include <unistd.h>

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/wait.h"
#include "src/lock/backend_checks.h"
#include "src/lock/inspect_all.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

std::string NameOf(const LeaseHolder& holder) {
  if (!holder.foreign_name.empty())
    return Quoted(holder.foreign_name, kLeaseFieldMax) +
           ", not a trivet client";
  if (holder.token == FencingToken()) return "a client other than trivet";
  return absl::StrCat(Quoted(holder.owner, kLeaseFieldMax), ", token ",
                      ToString(holder.token),
                      holder.is_broken ? ", broken" : "");
}

// Returns a description of the lock's holders that starts with ": ", or "" if
// no holder is known.
std::string ReadHolders(std::string_view lock, LockBackend* backend,
                        const Executor& executor) {
  using Answer = absl::StatusOr<std::vector<HeldLease>>;
  constexpr absl::Duration kTimeout = absl::Seconds(1);
  constexpr size_t kNamedMax = 4;
  const auto inspect = [&](const auto& done) {
    InspectAll(backend, LeaseNamesOf(lock, backend->Traits()),
               executor.Now() + kTimeout, done);
  };
  const std::vector<HeldLease> held = BlockUpTo<Answer>(kTimeout, inspect)
                                          .value_or(Answer())
                                          .value_or(std::vector<HeldLease>());
  std::string message;
  // A shared lock's gate comes first in `held`. A writer takes the gate, and
  // then waits until all slots are released; see src/lock/DESIGN.md. So if
  // slots are held too, the gate's owner is described as a waiter, not as a
  // holder.
  const bool has_waiter = held.size() > 1 && held[0].lock == lock;
  const size_t first = has_waiter ? 1 : 0;
  for (size_t i = first; i < held.size() && i < first + kNamedMax; ++i) {
    const Holding holding(held[i]);
    absl::StrAppend(
        &message, i == first ? ": " : ", ",
        holding.slot == kNoSlot
            ? NameOf(holding.holder)
            : absl::StrCat(Quoted(holding.holder.owner, kLeaseFieldMax),
                           " in slot ", holding.slot));
  }
  if (held.size() > first + kNamedMax)
    absl::StrAppend(&message, ", and ", held.size() - first - kNamedMax,
                    " more");
  if (has_waiter)
    absl::StrAppend(&message, "; ",
                    Quoted(held[0].holder.owner, kLeaseFieldMax),
                    " waits for them");
  return message;
}

}  // namespace

std::string DefaultOwner() {
  std::array<char, 257> host = {};
  if (gethostname(host.data(), host.size() - 1) != 0) return "trivet";
  return absl::StrCat(host.data(), ":", getpid());
}

absl::Status HolderNames::AddTo(const absl::Status& error,
                                std::string_view lock, bool others_wait,
                                LockBackend* backend,
                                const Executor& executor) {
  constexpr absl::Duration kShareFor = absl::Seconds(5);
  if (!absl::IsDeadlineExceeded(error)) return error;
  {
    const MutexLock guard(&mu_);
    if (const auto now = executor.Now(); now >= forget_at_) {
      recent_.clear();
      forget_at_ = now + kShareFor;
    }
    const auto [known, is_new] = recent_.try_emplace(std::string(lock));
    if (others_wait && !is_new) {
      if (known->second.empty()) return error;
      return absl::DeadlineExceededError(WithRunbookLast(absl::StrCat(
          error.message(), "; its holder a moment ago", known->second)));
    }
  }
  const std::string holders = ReadHolders(lock, backend, executor);
  const MutexLock guard(&mu_);
  recent_[std::string(lock)] = holders;
  return absl::DeadlineExceededError(
      WithRunbookLast(absl::StrCat(error.message(), holders)));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

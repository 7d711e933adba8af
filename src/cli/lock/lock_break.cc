// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_break.h"

#include <algorithm>
#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/lock/holders.h"
#include "src/cli/text.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/shared/shared_names.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

absl::Status CheckBreakable(const HolderStore& store,
                            const std::vector<ShownHolder>& holders) {
  for (const ShownHolder& holder : holders) {
    if (internal::IsJobPlace(holder.lock)) {
      return absl::FailedPreconditionError(
          Brief(holder.lock) +
          " is the record of a job's runs, and no lock; to run the job again, "
          "use `trivet lock reset`");
    }
    if (holder.is_foreign()) {
      return absl::FailedPreconditionError(
          "a client other than trivet holds " + Brief(holder.stored.lock) +
          ", and would not notice a broken lease; stop that client instead");
    }
  }
  // No lease has an empty token, so this call breaks nothing. It only tests
  // that the store supports breaking, and that the user has the right to do it.
  return store.Break({holders.front().stored.lock, {}}).status();
}

absl::Status ConfirmBreak(const std::vector<ShownHolder>& holders,
                          std::istream& in, std::ostream& err) {
  for (const ShownHolder& holder : holders) err << holder.Line();
  err << "A broken lease stops its holder's work at the next renewal.\n";
  return Confirm("break", in, err);
}

// Prints a note if the shared lock of the same name is held, because the
// command `trivet lock status` shows that lock's holders under both names.
// Errors are ignored, because the user may lack the right to read those
// holders.
void NameSharedLock(const HolderStore& store, const std::string& lock,
                    std::ostream& err) {
  if (internal::IsSharedName(lock)) return;
  const std::string shared = lock + internal::kSharedSuffix;
  const auto holders = store.Of(shared);
  if (holders.ok() && !holders->empty())
    err << "trivet: note: " << Brief(shared)
        << " is another lock, and is held; to break it, pass that name\n";
}

absl::Status BreakAll(const HolderStore& store,
                      std::vector<ShownHolder> holders, std::ostream& out) {
  absl::Status status;
  for (ShownHolder& holder : holders) {
    const absl::StatusOr<bool> broken = store.Break(holder.stored);
    if (!broken.ok()) return broken.status();
    holder.holder.is_broken = *broken;
    if (*broken) {
      out << holder.Line();
    } else {
      status = absl::AbortedError("the lease of " + Shown(holder.holder.owner) +
                                  " has ended meanwhile; look again");
    }
  }
  if (status.ok())
    out << "Each broken lease blocks the lock until it expires.\n";
  return status;
}

}  // namespace

int BreakLock(const LockBreak& command, std::istream& in, std::ostream& out,
              std::ostream& err) {
  return HolderStore::With(command.store, out, [&](const HolderStore& store) {
    auto holders =
        store.Of(command.slot.has_value()
                     ? internal::SlotName(command.lock, *command.slot)
                     : command.lock);
    if (!holders.ok()) return holders.status();
    // Leave the waiters' leases alone. A waiter would start its work on the
    // broken lease, and then be stopped.
    holders->erase(
        std::remove_if(holders->begin(), holders->end(),
                       [](const auto& holder) { return holder.is_waiting; }),
        holders->end());
    if (holders->empty()) {
      out << Shown(command.lock) << ": ";
      if (command.slot.has_value()) out << "slot " << *command.slot << " is ";
      out << "free\n";
      NameSharedLock(store, command.lock, err);
      return absl::OkStatus();
    }
    absl::Status status = CheckBreakable(store, *holders);
    if (status.ok() && !command.yes) status = ConfirmBreak(*holders, in, err);
    return status.ok() ? BreakAll(store, *holders, out) : status;
  });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

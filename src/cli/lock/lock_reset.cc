// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_reset.h"

#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/lock/holders.h"
#include "src/cli/lock/jobs.h"
#include "src/cli/text.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

namespace {

std::vector<HeldLease> RecordsIn(const std::vector<HeldLease>& leases,
                                 const std::string& lock) {
  std::vector<HeldLease> records;
  for (const HeldLease& lease : leases) {
    const auto place = internal::ParseJobPlace(lease.lock);
    if (place.has_value() && place->lock == lock && place->IsRecord())
      records.push_back(lease);
  }
  return records;
}

// Only a complete list proves that no run is recorded.
absl::StatusOr<std::vector<HeldLease>> FindRecords(const HolderStore& store,
                                                   const std::string& lock) {
  const auto related = store.RelatedTo(lock);
  if (!related.ok()) return related.status();
  std::vector<HeldLease> records = RecordsIn(related->leases, lock);
  if (!records.empty()) {
    if (!related->gap.ok()) store.Note(std::string(related->gap.message()));
    return records;
  }
  const auto all = store.Under(lock + internal::kJobInfix);
  if (!all.ok()) return all.status();
  return RecordsIn(*all, lock);
}

absl::Status ConfirmReset(const std::vector<ShownJob>& jobs, std::istream& in,
                          std::ostream& err) {
  for (const ShownJob& job : jobs) err << job.Line();
  err << "The next caller will run the job, also in a period that is done.\n";
  return Confirm("reset", in, err);
}

// A record without a text has lost its fence on Redis, and its lease id with
// it. A release with any id clears such a record.
absl::Status Forget(const HolderStore& store, const HeldLease& lease) {
  if (lease.holder.owner.empty())
    return store.Release({lease.lock, "unknown", ""});
  const auto record = internal::JobRecord::Decode(lease.holder.owner);
  if (!record.ok()) return record.status();
  return store.Release({lease.lock, record->lease_id, ""});
}

}  // namespace

int ResetJob(const LockReset& command, std::istream& in, std::ostream& out,
             std::ostream& err) {
  return HolderStore::With(command.store, out, [&](const HolderStore& store) {
    const auto holders = store.Of(command.lock);
    if (!holders.ok()) return holders.status();
    // Refuse while the job is running, because the run would write its record
    // again when it ends.
    if (!holders->empty()) {
      return absl::FailedPreconditionError(
          "the job " + Brief(command.lock) +
          " is running, so nothing was changed; wait for "
          "it, or stop its process");
    }
    const auto found = FindRecords(store, command.lock);
    if (!found.ok()) return found.status();
    const std::vector<HeldLease>& records = *found;
    absl::Status status = command.yes || records.empty()
                              ? absl::OkStatus()
                              : ConfirmReset(JobsIn(records), in, err);
    for (const HeldLease& lease : records) {
      if (status.ok()) status = Forget(store, lease);
    }
    if (status.ok())
      out << Shown(command.lock)
          << (records.empty() ? ": no run is recorded\n"
                              : ": its runs are forgotten\n");
    return status;
  });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

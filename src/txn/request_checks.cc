// SPDX-License-Identifier: Apache-2.0

#include "src/txn/request_checks.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/hash_tables.h"
#include "src/internal/quoted.h"
#include "src/txn/outcome.h"
#include "src/txn/peer_table.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status CheckRequest(const std::string& coordinator,
                          const RunOptions& options,
                          const std::vector<Branch>& branches,
                          const RequestLimits& limits) {
  absl::Status valid = CheckRequestOptions(options);
  valid.Update(CheckBranchCount(branches.size(), limits.max_branches));
  if (!valid.ok()) return valid;
  valid = CheckParticipants(branches);
  for (size_t i = 0; i < branches.size() && valid.ok(); ++i) {
    if (branches[i].participant == coordinator) {
      return absl::InvalidArgumentError(
          absl::StrCat("a branch is for ", Quoted(coordinator),
                       ", which is the coordinator; name a participant"));
    }
    valid = CheckWorkSize(i, branches[i].work.size(), limits.max_work_bytes);
  }
  return valid;
}

absl::Status CheckRequestOptions(const RunOptions& options) {
  absl::Status valid =
      CheckSize("key", options.key, 1, CommitOptions::kKeyBytesMax);
  valid.Update(CheckTransactionOptions(options));
  valid.Update(CheckSize("line", options.line, 0, CommitOptions::kKeyBytesMax));
  return valid;
}

absl::Status CheckTransactionOptions(const RunOptions& options) {
  absl::Status valid = CheckSize("key", options.key, options.is_look_up ? 1 : 0,
                                 CommitOptions::kKeyBytesMax);
  valid.Update(
      CheckSize("trace", options.trace, 0, CommitOptions::kTraceBytesMax));
  if (options.prepare_timeout.has_value())
    valid.Update(CheckPositive("prepare_timeout", *options.prepare_timeout));
  return valid;
}

absl::Status CheckParticipants(const std::vector<Branch>& branches) {
  HashSet<std::string_view> participants(branches.size());
  for (size_t i = 0; i < branches.size(); ++i) {
    const std::string& name = branches[i].participant;
    const absl::Status size =
        CheckSize("participant", name, 1, PeerTable::kNameBytesMax);
    if (!size.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("branches[", i, "].", size.message()));
    }
    if (!participants.insert(name).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("branches[", i, "].participant: duplicate participant ",
                       Quoted(name), "; merge its work into one branch"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckBranchCount(size_t count, size_t max_branches) {
  if (count == 0) {
    return absl::InvalidArgumentError(
        "branches is empty; at least 1 is required");
  }
  if (count <= max_branches) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "branches has ", count, " entries; max_branches is ", max_branches));
}

absl::Status CheckWorkSize(size_t branch, size_t size, size_t max_work_bytes) {
  if (size <= max_work_bytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("branches[", branch, "].work has ", size,
                   " bytes; max_work_bytes is ", max_work_bytes));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

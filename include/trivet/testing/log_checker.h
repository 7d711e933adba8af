// SPDX-License-Identifier: Apache-2.0
//
// LogChecker: checks that a log has one live epoch and loses no durable record.
//
// One checker observes one log. Wrap the LogStore of every host that writes the
// log in a CheckedLog:
//
//   LogChecker checker("bank", &violations);       // outlives all processes
//   CheckedLog log(host.shared_log("bank"), &checker);
//   auto coordinator =
//       Coordinator::Open(host.executor(), host.transport(), &log, "bank", {});
//
//   FN          Once an epoch is claimed, an append with a lower epoch must
//               fail. The exception is an append that came before the claim, if
//               the claim visited exactly the appended records. Epochs only
//               increase, even if a visitor fails.
//   Prefix      A claim visits, unchanged, every record up to the last
//               successful forced append, and every record that an earlier
//               claim visited. Trimmed records are exempt. A trim counts only
//               if it has the latest claimed epoch, and only for the records
//               that existed at the time of the trim.
//   Contiguous  A claim starts at or before the first untrimmed record.
//   Order       Appends complete in the order they were issued.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_LOG_CHECKER_H_
#define TRIVET_TESTING_LOG_CHECKER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT LogChecker {
 public:
  LogChecker(std::string name, Violations* violations);

  void Claimed(Epoch epoch, LogIndex first,
               const std::vector<std::string>& visited);

  // Records a claim that failed after visiting `visited`. These records now
  // count as durable. If the visitor caused the failure, the epoch stays
  // claimed: pass it as `epoch`, or 0 for an unknown epoch above all earlier
  // ones. Pass nullopt if it is unknown whether an epoch was claimed.
  void ClaimFailed(std::optional<Epoch> epoch, LogIndex first,
                   const std::vector<std::string>& visited);
  void Appended(Epoch epoch, const std::vector<uint64_t>& records,
                Durability durability, LogIndex last);
  void Trimmed(Epoch epoch, LogIndex first_needed);
  void OutOfOrder();

  // The largest epoch claimed, and the records that the latest successful claim
  // visited.
  Epoch epoch() const { return epoch_; }
  const std::vector<std::string>& visited() const { return visited_; }

  // The index of the first record that no Trim has released.
  LogIndex trimmed() const { return trimmed_; }

  // A deterministic hash of a record. Appended takes these hashes as `records`.
  static uint64_t Hash(std::string_view record);

 private:
  void AdvanceEpoch(Epoch epoch);
  void RecordVisited(LogIndex first, const std::vector<std::string>& visited);
  void CheckFencedAppend(Epoch epoch, const std::vector<uint64_t>& records,
                         LogIndex last);
  void Report(std::string_view property, std::string_view what);

  const std::string name_;
  Violations* const violations_;
  Epoch epoch_ = 0;  // The largest epoch claimed.
  // The last record that the claim of epoch_ visited; nullopt if the visit
  // stopped early.
  std::optional<LogIndex> claimed_last_ = 0;
  LogIndex trimmed_ = 1;  // The first record that must be kept.
  LogIndex durable_ = 0;  // The last record that must be durable.
  LogIndex last_ = 0;     // The last record appended or visited.
  std::map<LogIndex, uint64_t> hashes_;  // Of appended or visited records.
  std::vector<std::string> visited_;
};

// A LogStore that forwards every call to `log` and reports it to `checker`.
class TRIVET_EXPORT CheckedLog : public LogStore {
 public:
  // Does not own its arguments. `checker` must outlive every completion.
  CheckedLog(LogStore* log, LogChecker* checker);
  ~CheckedLog() override;

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override;
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override;
  void Trim(Epoch epoch, LogIndex first_needed) override;
  size_t RecordSizeMax() const override { return log_->RecordSizeMax(); }
  bool IsShared() const override { return log_->IsShared(); }

 private:
  LogStore* const log_;
  LogChecker* const checker_;
  uint64_t issued_ = 0;
  std::shared_ptr<uint64_t> completed_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_LOG_CHECKER_H_

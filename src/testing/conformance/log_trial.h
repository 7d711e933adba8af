// SPDX-License-Identifier: Apache-2.0
//
// LogTrial: a Trial with helpers that claim, append to and reopen a log.
//
//   LogTrial trial(&subject);
//   const Epoch epoch = trial.Claim();
//   trial.Force(epoch, {"a", "b"});
//   trial.Reopen();
//   trial.Claim();
//   trial.ExpectRecords({"a", "b"});
//   return trial.Result();

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_LOG_TRIAL_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_LOG_TRIAL_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/testing/conformance/trial.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/log_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LogTrial : public Trial {
 public:
  using End = testing::LogStoreSubject::End;

  struct Pending : TrialCall<absl::StatusOr<LogIndex>> {
    size_t sequence = 0;  // Position in the trial's completion order, from 1.
  };
  using Append = std::shared_ptr<Pending>;

  explicit LogTrial(testing::LogStoreSubject* subject)
      : Trial(subject->pace()), subject_(subject) {}
  ~LogTrial() {
    pace().Update([this] { *alive_ = false; });
  }

  // Claims the log and replaces visited() with the records of this claim. Fails
  // the trial if their indexes are not contiguous.
  absl::StatusOr<Epoch> TryClaim(Epoch wanted);
  Epoch Claim(Epoch wanted = 0);  // Must succeed.
  absl::StatusOr<Epoch> ClaimWithVisitor(Epoch wanted, LogStore::Visitor visit);
  void Trim(Epoch epoch, LogIndex first_needed);

  struct Record {
    LogIndex index;
    std::string text;
  };
  const std::vector<Record>& visited() const { return visited_; }
  LogIndex visited_last() const {
    return visited_.empty() ? 0 : visited_.back().index;
  }
  bool Visited(LogIndex index, std::string_view text) const;
  void ExpectRecords(const std::vector<std::string>& records);
  // Expects all of `before`, followed by a prefix of `attempted` with at least
  // `least` records.
  void ExpectPrefix(const std::vector<std::string>& before,
                    const std::vector<std::string>& attempted, size_t least);

  // `then` runs inside the completion, unless the trial is over by then.
  Append Start(Epoch epoch, std::vector<std::string> records,
               Durability durability, std::function<void()> then = nullptr);
  absl::StatusOr<LogIndex> Wait(const Append& append);
  bool IsComplete(const Append& append) const;

  // Appends and waits for the completion. An error fails the trial.
  LogIndex Force(Epoch epoch, std::vector<std::string> records);
  LogIndex Lazy(Epoch epoch, std::vector<std::string> records);
  void ExpectFenced(Epoch epoch);

  // Sends later calls to `log`, or to the subject's log if `log` is nullptr.
  void Use(LogStore* log) { other_ = log; }

  // Returns false if the subject cannot stop the log in the way that `how`
  // names.
  bool Stop(End how) { return !ok() || subject_->Stop(how); }
  void Start();
  void Reopen();

 private:
  LogStore* log() { return other_ != nullptr ? other_ : subject_->log(); }

  testing::LogStoreSubject* const subject_;
  LogStore* other_ = nullptr;
  std::vector<Record> visited_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  const std::shared_ptr<size_t> completed_ = std::make_shared<size_t>(0);
};

// The promises of LogStoreSuite that log_survival.cc defines.
const std::vector<testing::Promise<testing::LogStoreSubject>>&
LogSurvivalPromises();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_LOG_TRIAL_H_

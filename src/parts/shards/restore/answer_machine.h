// SPDX-License-Identifier: Apache-2.0
//
// AnswerMachine: maintains the node's answer, which is the register
// TABLE/answer/ID. The answer gives the operator's commands the facts that only
// this node knows. The machine writes the answer whenever the Question passed
// to Advance changes.
//
//   when                       the answer has             for the command
//   always                     the node's options         `set-copies`
//   shards have no live copy,  the list of the copies     `accept`
//   or the disk is outdated    on the disk
//   during an alarm            the mark, date and record  `recover`
//
// In one round, the machine reads the disk's mark and date if the answer needs
// them. It then reads the register and writes it. After an error the round
// starts again.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_ANSWER_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_ANSWER_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/cluster_format.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT AnswerMachine {
 public:
  struct Question {
    bool operator==(const Question& other) const {
      return std::tie(alarm, loss, is_behind) ==
             std::tie(other.alarm, other.loss, other.is_behind);
    }

    uint64_t alarm = 0;
    uint64_t loss = 0;
    bool is_behind = false;
  };

  AnswerMachine(std::string key, uint64_t process)
      : key_(std::move(key)), process_(process) {}

  // Makes the next Advance start a new round, even if the Question is
  // unchanged. Call it if another process may have changed the register.
  void Forget() { is_stale_ = true; }

  // Starts or continues a round. `kept_data` says whether the shards' data on
  // the disk is as new as the disk's mark and record claim. REQUIRES: the
  // process has its lease. During an alarm, the process must no longer write to
  // its disk.
  void Advance(const StepContext& context, const Question& question,
               const NodeRecord& record, bool kept_data);
  void OnDone(const StepContext& context,
              const absl::StatusOr<VersionedValue>& result);

  bool HasAnswered(uint64_t alarm) const {
    return step_ == Step::kIdle && !is_stale_ && question_.alarm == alarm;
  }
  const absl::Status& error() const { return error_; }

 private:
  enum class Step { kIdle, kReadCounter, kReadDate, kRead, kWrite };

  void Begin(const StepContext& context, const NodeRecord& record,
             bool kept_data);

  const std::string key_;
  const uint64_t process_;
  Step step_ = Step::kIdle;
  bool is_calling_ = false;
  bool is_stale_ = true;
  Question question_;  // The question of the latest round.
  // The answer that the present round writes. It is valid only during a round.
  NodeAnswer answer_;
  uint64_t version_ = 0;
  MonotonicTime retry_at_ = MonotonicTime::InfinitePast();
  absl::Status error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_ANSWER_MACHINE_H_

// SPDX-License-Identifier: Apache-2.0
//
// AnswerMachine: maintains the register TABLE/answer/ID, which gives the
// operator's commands the facts that only this node knows. The machine writes
// the register whenever the Question passed to Advance changes. The register's
// content depends on the node's state:
//
//   always                   the node's options, for `set-copies`
//   while shards are lost,   the copies on the node's disk, for `accept`
//   or the disk is behind
//   during an alarm          the node's mark, date and record, for `recover`
//
// In one round, the machine reads the disk's mark and date if the answer needs
// them. It then reads the register and writes it. After an error the round
// starts again.

#ifndef TRIVET_SRC_SHARDS_RESTORE_ANSWER_MACHINE_H_
#define TRIVET_SRC_SHARDS_RESTORE_ANSWER_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/cluster_format.h"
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

  // Forces a new round. Call it if another process may have changed the
  // register.
  void Forget() { is_stale_ = true; }

  // `kept_data` says whether the data on the disk is as new as the disk's mark
  // and record claim. REQUIRES: the process has its lease. During an alarm, the
  // process must no longer write to its disk.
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
  NodeAnswer answer_;  // Valid only during a round.
  uint64_t version_ = 0;
  MonotonicTime retry_at_ = MonotonicTime::InfinitePast();
  absl::Status error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_RESTORE_ANSWER_MACHINE_H_

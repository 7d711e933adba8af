// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/answer_machine.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/shard_mark_key.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void AnswerMachine::Advance(const StepContext& context,
                            const Question& question, const NodeRecord& record,
                            bool kept_data) {
  if (is_calling_) return;
  // A round may be unfinished here, because Advance is not called while the
  // node has no lease. Begin then discards the unfinished round.
  if (is_stale_ || !(question == question_)) {
    if (!context.IsDue(retry_at_)) return;
    question_ = question;
    Begin(context, record, kept_data);
  }
  if (step_ == Step::kIdle) return;
  ShardEffects::RegisterCall call = {Register::kAnswer, key_};
  call.is_local = step_ == Step::kReadCounter || step_ == Step::kReadDate;
  if (call.is_local)
    call.key = step_ == Step::kReadCounter ? kLocalMarkKey : kLocalDateKey;
  if (step_ == Step::kWrite) call.write = {version_, EncodeAnswer(answer_)};
  context.effects->registers.push_back(std::move(call));
  is_calling_ = true;
}

void AnswerMachine::Begin(const StepContext& context, const NodeRecord& record,
                          bool kept_data) {
  is_stale_ = false;
  answer_ = {process_,
             context.options.replicas,
             context.options.min_copies,
             context.options.local != nullptr,
             question_.is_behind,
             question_.alarm,
             question_.loss};
  const bool shows_disk = question_.alarm != 0 || question_.is_behind;
  if (question_.alarm != 0) {
    answer_.record = record;
    answer_.is_behind = !kept_data;
  } else if (question_.is_behind || question_.loss != 0) {
    answer_.record.held = record.held;
  }
  step_ = shows_disk && answer_.has_local ? Step::kReadCounter : Step::kRead;
}

void AnswerMachine::OnDone(const StepContext& context,
                           const absl::StatusOr<VersionedValue>& result) {
  is_calling_ = false;
  absl::Status status = result.status();
  if (status.ok() && step_ == Step::kReadCounter) {
    const absl::StatusOr<DiskCounter> mark = DecodeDiskCounter(*result);
    status = mark.status();
    answer_.mark = mark.value_or(DiskCounter());
  }
  if (!status.ok()) {
    step_ = Step::kIdle;
    is_stale_ = true;
    if (absl::IsAborted(status)) return;
    error_ = OfRegister(key_, status);
    retry_at_ = context.now + std::min(context.options.poll, absl::Seconds(1));
  } else if (step_ == Step::kReadCounter) {
    step_ = Step::kReadDate;
  } else if (step_ == Step::kReadDate) {
    // A damaged date is reported as 1, a time in 1970, which makes the disk
    // look like an old backup. An operator must then decide whether to use the
    // disk.
    answer_.date = DecodeDate(*result).value_or(1);
    step_ = Step::kRead;
  } else if (step_ == Step::kRead && result->value != EncodeAnswer(answer_)) {
    version_ = result->version;
    step_ = Step::kWrite;
  } else {
    answer_ = {};
    error_ = absl::OkStatus();
    step_ = Step::kIdle;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/slot_reader.h"

#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/backoff.h"
#include "src/internal/status.h"
#include "src/lock/lease_group.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void SlotReader::Reset() {
  Stop();
  back_offs_ = 0;
  has_result_ = false;
  held_.reset();
  error_ = absl::OkStatus();
}

void SlotReader::Read(LeaseGroup* group) {
  has_missed_hint_ = false;
  request_ = group->Ask(LeaseGroup::Method::kFindHeld,
                        {group->key().lock + ".", "", ""}, {}, slots_);
  group->HasProgressed(&progress_seen_);
  due_at_ = group->now() + group->options().request_timeout;
}

void SlotReader::ReadAt(MonotonicTime when) {
  request_ = LeaseGroup::kWhole;
  due_at_ = when;
}

void SlotReader::BackOff(LeaseGroup* group) {
  const LeaseOptions& options = group->options();
  ReadAt(group->now() + BackoffDelay(options.retry_min, options.retry_max,
                                     back_offs_++, group->Random()));
}

bool SlotReader::ExtendRead(LeaseGroup* group) {
  if (!group->HasProgressed(&progress_seen_)) return false;
  due_at_ = group->now() + group->options().request_timeout;
  return true;
}

void SlotReader::OnHint(MonotonicTime now) {
  has_missed_hint_ = true;
  if (!IsReading()) due_at_ = now;
}

void SlotReader::OnFound(const absl::StatusOr<std::vector<int>>& held) {
  Stop();
  error_ = absl::OkStatus();
  if (IsPermanent(held.status())) {
    // No error is reported yet, because an Acquire may still work. If it does
    // not, its own error gives the reason.
    can_read_ = false;
    return;
  }
  if (!held.ok()) {
    error_ = absl::UnavailableError(
        absl::StrCat("cannot read the slots: ", held.status().message()));
    return;
  }
  held_.reset();
  for (const int slot : *held) {
    if (slot >= 0 && slot < slots_) held_.set(static_cast<size_t>(slot));
  }
  has_result_ = true;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "src/internal/argument_checks.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::CheckBackoff;
using internal::CheckLimit;
using internal::CheckPositive;

constexpr size_t kInFlightMax = size_t{1} << 24;
constexpr size_t kWorkBytesMax = size_t{1} << 30;
constexpr size_t kBranchesMax = size_t{1} << 16;

}  // namespace

absl::Status CoordinatorOptions::Validate() const {
  return internal::CheckFields(
      "CoordinatorOptions",
      {CheckPositive("prepare_timeout", prepare_timeout),
       CheckBackoff("resend_min", resend_min, "resend_max", resend_max),
       CheckLimit("max_in_flight", max_in_flight, 1, kInFlightMax),
       CheckLimit("max_work_bytes", max_work_bytes, 0, kWorkBytesMax),
       CheckLimit("max_branches", max_branches, 1, kBranchesMax)});
}

absl::Status ParticipantOptions::Validate() const {
  return internal::CheckFields(
      "ParticipantOptions",
      {CheckBackoff("inquire_min", inquire_min, "inquire_max", inquire_max),
       CheckBackoff("apply_retry_min", apply_retry_min, "apply_retry_max",
                    apply_retry_max),
       CheckPositive("horizon_delay", horizon_delay),
       CheckPositive("orphan_scan", orphan_scan),
       CheckLimit("max_in_flight", max_in_flight, 1, kInFlightMax),
       CheckLimit("max_work_bytes", max_work_bytes, 0, kWorkBytesMax),
       CheckLimit("max_remembered_bytes", max_remembered_bytes, size_t{1} << 20,
                  SIZE_MAX / 2)});
}

TRIVET_NAMESPACE_END
}  // namespace trivet

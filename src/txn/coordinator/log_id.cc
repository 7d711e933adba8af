// SPDX-License-Identifier: Apache-2.0

#include "src/txn/coordinator/log_id.h"

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "src/internal/crc32c.h"
#include "src/internal/random.h"
#include "src/internal/strings.h"
#include "src/txn/assumptions.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr std::string_view kOwnerMarker = "6f776e65723a";

std::string OwnerDigits(std::string_view owner) {
  return absl::StrCat(Sv(kOwnerMarker),
                      absl::Hex(Crc32c(owner), absl::kZeroPad8));
}

}  // namespace

std::string NewLogId(std::string_view owner) {
  return UniqueId().substr(0, kLogIdRandomDigits) + OwnerDigits(owner);
}

bool NamesAnotherOwner(std::string_view id, std::string_view owner) {
  return id.find(kOwnerMarker, kLogIdRandomDigits) == kLogIdRandomDigits &&
         id.substr(kLogIdRandomDigits) != OwnerDigits(owner);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/transaction.h"

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

bool ParseNumber(std::string_view text, uint64_t* number) {
  const char* const begin = text.data();
  const char* const end = begin + text.size();
  const auto parsed = std::from_chars(begin, end, *number);
  return parsed.ec == std::errc() && parsed.ptr == end;
}

}  // namespace

std::string TxnId::ToString() const {
  return absl::StrCat(coordinator, "/", number.epoch, ".", number.sequence);
}

absl::StatusOr<TxnId> TxnId::Parse(std::string_view text) {
  TxnId id;
  const size_t slash = text.rfind('/');
  if (slash != std::string_view::npos && slash > kCoordinatorBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a transaction id's coordinator has ", slash,
                     " bytes; the limit is ", kCoordinatorBytesMax));
  }
  if (slash != std::string_view::npos && slash > 0) {
    const std::string_view number = text.substr(slash + 1);
    const size_t dot = number.find('.');
    id.coordinator = text.substr(0, slash);
    if (dot != std::string_view::npos &&
        ParseNumber(number.substr(0, dot), &id.number.epoch) &&
        ParseNumber(number.substr(dot + 1), &id.number.sequence) &&
        id.ToString() == text) {  // Rejects leading zeros.
      return id;
    }
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "transaction id \"", absl::CEscape(internal::Sv(text.substr(0, 600))),
      "\" is not of the form coordinator/epoch.sequence"));
}

absl::Status Outcome::RefusalStatus() const {
  if (!is_refusal) return absl::OkStatus();
  return refusal_code == absl::StatusCode::kOk
             ? absl::FailedPreconditionError(reason)
             : absl::Status(refusal_code, reason);
}

absl::Status Outcome::ToStatus() const {
  if (decision == Decision::kCommit) return absl::OkStatus();
  const std::string why =
      no_voter.empty() ? reason
                       : absl::StrCat("participant ",
                                      internal::Quoted(no_voter), ": ", reason);
  if (!decision.has_value()) {
    return absl::UnknownError(absl::StrCat("transaction ", id.ToString(),
                                           " may have committed: ", why));
  }
  if (key_has_committed)
    return absl::AlreadyExistsError("an earlier request has committed: " + why);
  if (is_refusal) return absl::FailedPreconditionError("refused: " + why);
  return absl::AbortedError("rolled back, and may be run again: " + why);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/txn/outcome.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/internal/quoted.h"
#include "src/txn/vote_cause.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// The number of the handler's code, a space, and the handler's message.
constexpr char kRefusalPayload[] = "trivet/refusal";
constexpr char kTxnIdPayload[] = "trivet/txn";

absl::Status ErrorOfOutcome(const internal::Outcome& outcome) {
  const std::string why = outcome.Explanation();
  if (!outcome.decision.has_value()) {
    return absl::UnknownError(absl::StrCat(
        "transaction ", outcome.id.ToString(), " may have committed: ", why));
  }
  if (outcome.key_has_committed) {
    // Other work under the same key may also have been refused.
    return absl::AlreadyExistsError(
        absl::StrCat("an earlier request ",
                     outcome.cause == Vote::kOtherWork ? "may have" : "has",
                     " committed: ", why));
  }
  if (outcome.cause == Vote::kTooLarge) return absl::InvalidArgumentError(why);
  if (outcome.IsMistake()) return absl::UnimplementedError(why);
  if (!outcome.is_refusal)
    return absl::AbortedError("rolled back, and may be run again: " + why);
  absl::Status error = absl::FailedPreconditionError("refused: " + why);
  const absl::StatusCode code = outcome.refusal_code == absl::StatusCode::kOk
                                    ? error.code()
                                    : outcome.refusal_code;
  error.SetPayload(
      kRefusalPayload,
      absl::Cord(absl::StrCat(static_cast<int>(code), " ", outcome.reason)));
  return error;
}

}  // namespace

absl::Status RefusalOf(const absl::Status& error) {
  const auto payload = error.GetPayload(kRefusalPayload);
  if (!payload.has_value()) return absl::OkStatus();
  const std::pair<std::string, std::string> fields =
      absl::StrSplit(std::string(*payload), absl::MaxSplits(' ', 1));
  int code = 0;
  if (!absl::SimpleAtoi(fields.first, &code)) return absl::OkStatus();
  return {static_cast<absl::StatusCode>(code), fields.second};
}

std::optional<TxnId> TxnIdOf(const absl::Status& error) {
  const auto payload = error.GetPayload(kTxnIdPayload);
  if (!payload.has_value()) return std::nullopt;
  absl::StatusOr<TxnId> id = TxnId::Parse(std::string(*payload));
  if (!id.ok()) return std::nullopt;
  return *std::move(id);
}

namespace internal {

RunOptions RunOptions::ForCommit(std::string key, CommitOptions options) {
  RunOptions run;
  run.prepare_timeout = options.prepare_timeout;
  run.key = std::move(key);
  run.trace = std::move(options.trace);
  run.line = std::move(options.line);
  run.await_apply = options.await_apply;
  return run;
}

RunOptions RunOptions::ForLookUp(std::string key) {
  RunOptions run;
  run.key = std::move(key);
  run.is_look_up = true;
  return run;
}

absl::Status Outcome::ToStatus() const {
  if (decision == Decision::kCommit) return absl::OkStatus();
  absl::Status error = ErrorOfOutcome(*this);
  if (!id.coordinator.empty() && !IsMistake())
    error.SetPayload(kTxnIdPayload, absl::Cord(id.ToString()));
  return error;
}

bool Outcome::IsMistake() const {
  return !key_has_committed && IsCauseOfMistake(cause);
}

std::string Outcome::Explanation() const {
  std::string text = ReasonWithCause(cause, reason);
  if (no_voter.empty()) return text;
  return absl::StrCat("participant ", Quoted(no_voter), ": ", text);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

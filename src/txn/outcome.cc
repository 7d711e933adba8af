// SPDX-License-Identifier: Apache-2.0

#include "src/txn/outcome.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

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

// An error has only this one payload, because abseil prints several in a random
// order. Its form is "CODE SIZE ID MESSAGE": the handler's code or 0, the size
// of the transaction's id, that id, and the handler's message.
constexpr char kOutcomePayload[] = "trivet/outcome";

struct OutcomeInError {
  std::string id;
  absl::Status refusal;
};

OutcomeInError ReadOutcomePayload(const absl::Status& error) {
  const auto payload = error.GetPayload(kOutcomePayload);
  if (!payload.has_value()) return {};
  const std::vector<std::string> fields =
      absl::StrSplit(std::string(*payload), absl::MaxSplits(' ', 2));
  int code = 0;
  size_t id_size = 0;
  if (fields.size() != 3 || !absl::SimpleAtoi(fields[0], &code) ||
      !absl::SimpleAtoi(fields[1], &id_size) || id_size >= fields[2].size())
    return {};
  return {fields[2].substr(0, id_size),
          {static_cast<absl::StatusCode>(code), fields[2].substr(id_size + 1)}};
}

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
  return absl::FailedPreconditionError("refused: " + why);
}

}  // namespace

absl::Status RefusalOf(const absl::Status& error) {
  return ReadOutcomePayload(error).refusal;
}

std::optional<TxnId> TxnIdOf(const absl::Status& error) {
  absl::StatusOr<TxnId> id = TxnId::Parse(ReadOutcomePayload(error).id);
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
  const bool is_refused = absl::IsFailedPrecondition(error);
  if (IsMistake() || (id.coordinator.empty() && !is_refused)) return error;
  absl::StatusCode code = absl::StatusCode::kOk;
  if (is_refused) code = refusal_code == code ? error.code() : refusal_code;
  const std::string name = id.coordinator.empty() ? "" : id.ToString();
  error.SetPayload(
      kOutcomePayload,
      absl::Cord(absl::StrCat(static_cast<int>(code), " ", name.size(), " ",
                              name, " ", is_refused ? reason : "")));
  return error;
}

bool Outcome::IsMistake() const {
  return !key_has_committed && IsCauseOfMistake(cause);
}

std::string Outcome::Explanation() const {
  // The text of a repeated refusal recommends a new key. If a part of the
  // request has committed, a new key would apply that part twice.
  const bool omits_cause = key_has_committed && cause == Vote::kRepeatedRefusal;
  std::string text = omits_cause ? reason : ReasonWithCause(cause, reason);
  if (no_voter.empty()) return text;
  return absl::StrCat("participant ", Quoted(no_voter), ": ", text);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/decision_format.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/internal/quoted.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A transaction id includes the random id of its process. It may also include a
// Database::generation, which rises with each failover. In that case it omits
// this many leading digits of the random id, so that the transaction id does
// not become longer.
constexpr size_t kDroppedDigits = 14;

bool IsDatabaseWord(std::string_view text) {
  return !text.empty() &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
         });
}

std::string CommitPointOf(const TxnId& id) {
  const std::vector<std::string> words = absl::StrSplit(id.coordinator, '#');
  const bool is_ours = id.number.epoch == 0 && words.size() == 2 &&
                       IsDatabaseWord(words[0]) && IsDatabaseWord(words[1]);
  return is_ours ? words[0] : "";
}

std::string CoordinatorName(const std::string& table, uint64_t generation,
                            const std::string& process) {
  if (generation == 0) return absl::StrCat(table, "#", process);
  return absl::StrCat(table, "#", absl::Hex(generation), ".",
                      process.substr(kDroppedDigits));
}

bool IsOfProcess(const TxnId& id, const std::string& process) {
  return absl::StrContains(id.coordinator, process.substr(kDroppedDigits));
}

uint64_t GenerationOf(const TxnId& id) {
  const std::string process =
      id.coordinator.substr(id.coordinator.find('#') + 1);
  const size_t dot = process.find('.');
  uint64_t generation = 0;
  return dot != process.npos &&
                 absl::SimpleHexAtoi(process.substr(0, dot), &generation)
             ? generation
             : 0;
}

std::string SpanName(const std::string& stem, uint64_t number) {
  return absl::StrCat(stem, "-", number);
}

bool HasSpan(const TxnId& id) {
  const std::string& name = id.coordinator;
  return name.find('-', name.find('#')) != name.npos;
}

TxnId BeginRow(const std::string& span) { return {span + "-begin", {0, 1}}; }
TxnId EndRow(const std::string& span) { return {span + "-end", {0, 1}}; }

TxnId LossRow(const TxnId& id, const std::string& database) {
  return {id.coordinator + "-lost." + database, id.number};
}

std::string EncodeParts(const Receipts& receipts) {
  std::string parts = "1";
  for (const auto& [database, receipt] : receipts) {
    absl::StrAppend(&parts, " ", database, "=", receipt);
  }
  return parts;
}

absl::StatusOr<Receipts> DecodeParts(const std::string& parts) {
  const std::vector<std::string> words = absl::StrSplit(parts, ' ');
  bool valid = words[0] == "1";
  Receipts receipts;
  for (size_t i = 1; valid && i < words.size(); ++i) {
    const std::vector<std::string> pair = absl::StrSplit(words[i], '=');
    valid = pair.size() == 2 && IsDatabaseWord(pair[0]) &&
            IsDatabaseWord(pair[1]) &&
            receipts.emplace(pair[0], pair[1]).second;
  }
  if (valid) return receipts;
  return absl::DataLossError(
      absl::StrCat("trivet_decision has the parts ", Quoted(parts),
                   ", which are damaged or from a newer trivet"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

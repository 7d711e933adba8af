// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/sim_requests.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "trivet/txn/transaction.h"

namespace trivet::sim {

std::string SimRequests::KeyOf(const std::string& work) {
  return absl::StartsWith(work, "request-") ? work.substr(0, work.find(' '))
                                            : "";
}

std::optional<Vote> SimRequests::Known(const std::string& participant,
                                       const std::string& key, uint64_t drawn) {
  if (key.empty()) return std::nullopt;
  Request& request = requests_[{participant, key}];
  if (request.is_prepared) return Vote(Vote::kNo, "in progress");
  if (participant == "shard-0" && drawn % 8 == 0) request.is_remembered = false;
  if (!request.is_remembered) return std::nullopt;
  Vote vote(Vote::kReadOnly);
  vote.result = request.result.value_or("");
  return vote;
}

Vote SimRequests::Voted(const std::string& participant, const TxnId& id,
                        const std::string& key, Vote::Kind kind,
                        uint64_t drawn) {
  Vote vote(kind);
  if (kind == Vote::kNo) {
    vote.is_refusal = drawn / 8 % 2 == 0;
    vote.reason = vote.is_refusal ? "no funds" : "busy";
    return vote;
  }
  requests_[{participant, key}].is_prepared = true;
  vote.result = absl::StrCat(participant, " did ", id.number.epoch, ".",
                             id.number.sequence);
  if (drawn / 8 % 32 == 0) vote.result.resize(kWorkBytesMax, '!');
  return vote;
}

void SimRequests::Finished(const std::string& participant,
                           const std::string& work, const std::string& result,
                           Decision decision) {
  const Place place = {participant, KeyOf(work)};
  if (place.second.empty()) return;
  Request& request = requests_[place];
  request.is_prepared = false;
  if (decision == Decision::kAbort) return;
  request.is_remembered = true;
  if (++request.commits > 1) {
    violations_->Add("Once", absl::StrCat(participant, " has committed ",
                                          place.second, " twice"));
  }
  ExpectResult(place, result);
}

void SimRequests::Told(const std::vector<Branch>& branches,
                       const Outcome& outcome) {
  const std::string key = KeyOf(branches.front().work);
  if (key.empty()) return;
  const bool is_final = outcome.reason == "no funds" ||
                        absl::StartsWith(outcome.reason, "only some") ||
                        absl::StartsWith(outcome.reason, "work and result");
  if (outcome.is_refusal != is_final) {
    violations_->Add(
        "Refusal",
        absl::StrCat(key, is_final ? " is to be retried" : " is refused",
                     " because of '", outcome.reason, "'"));
  }
  if (outcome.decision != Decision::kCommit) return;
  for (size_t i = 0; i < branches.size(); ++i)
    ExpectResult({branches[i].participant, key}, outcome.results.at(i));
}

void SimRequests::ExpectResult(const Place& place, const std::string& result) {
  std::optional<std::string>& first = requests_[place].result;
  if (!first.has_value()) first = result;
  if (*first == result && result.size() < kWorkBytesMax) return;
  violations_->Add("Result", absl::StrCat(place.second, " at ", place.first,
                                          " has the results '", *first,
                                          "' and '", result, "'"));
}

}  // namespace trivet::sim

// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/sim_requests.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/txn/outcome.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::sim {
namespace {

constexpr char kNoFunds[] = "no funds";

}  // namespace

std::string SimRequests::KeyOf(const std::string& work) {
  return absl::StartsWith(work, "request-") ? work.substr(0, work.find(' '))
                                            : "";
}

std::optional<Vote> SimRequests::Known(const std::string& participant,
                                       const std::string& key, uint64_t drawn) {
  if (key.empty()) return std::nullopt;
  Request& request = requests_[{participant, key}];
  if (request.is_prepared) return Vote(Vote::kNo, "in progress");
  if (request.is_refused) return Vote::RepeatedRefusal(kNoFunds);
  if (participant == "shard-0" && drawn % 8 == 0) request.is_remembered = false;
  if (!request.is_remembered) return std::nullopt;
  Vote vote(Vote::kReadOnly);
  vote.result = request.result.value_or("");
  return vote;
}

Vote SimRequests::Voted(const std::string& participant, const TxnId& id,
                        const Resource::KeyedWork& request, Vote::Kind kind,
                        uint64_t drawn) {
  Request& stored = requests_[{participant, request.key}];
  if (kind == Vote::kNo) {
    if (drawn / 8 % 2 != 0) return Vote::Failure("busy");
    if (!request.stores_refusal) return Vote::Refusal(kNoFunds);
    stored.is_refused = true;
    return Vote::StoredRefusal(kNoFunds);
  }
  stored.is_prepared = true;
  Vote vote(kind);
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
  refusals_.Committed(place.second);
  if (++request.commits > 1) {
    violations_->Add("Once", absl::StrCat(participant, " has committed ",
                                          place.second, " twice"));
  }
  ExpectResult(place, result);
}

void SimRequests::Told(const std::vector<Branch>& branches,
                       const internal::Outcome& outcome) {
  const std::string key = KeyOf(branches.front().work);
  if (key.empty()) return;
  refusals_.Told(key, outcome.ToStatus());
  const bool is_final = outcome.reason == kNoFunds ||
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

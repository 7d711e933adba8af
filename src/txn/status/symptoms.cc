// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/symptoms.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/txn/peer_table.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr absl::Duration kLately = absl::Seconds(10);
constexpr absl::Duration kLongestFailure = absl::Seconds(30);
constexpr absl::Duration kWarningLifetime = absl::Minutes(2);
// A participant that has sent nothing for this long may be reported as silent.
// It is less than the default prepare_timeout, so that a dead peer is reported
// without further delay.
constexpr absl::Duration kShortestSilence = absl::Seconds(3);
constexpr uint64_t kFailuresForWarning = 10;
constexpr uint64_t kSilencesForWarning = 2;

constexpr char kOtherLogRemedy[] =
    "; check the location of the coordinator's log, or, if the earlier one is "
    "lost, finish its branches with `trivet txn resolve` or ResolveTransaction";

std::string Whole(std::string_view name) {
  return Quoted(name, PeerTable::kNameBytesMax);
}

std::string Age(MonotonicTime since, MonotonicTime now) {
  return absl::StrCat(absl::ToInt64Seconds(now - since), "s");
}

}  // namespace

void Symptoms::Streak::Add(MonotonicTime now, size_t request) {
  if (!HasSeveralRequests()) requests.insert(request);
  if (count++ == 0) first = now;
  last = now;
}

bool Symptoms::Streak::IsRecent(MonotonicTime now) const {
  return count > 0 && now - last < kWarningLifetime;
}

void Symptoms::NoteMessage(std::string_view address, std::string_view name,
                           MonotonicTime now) {
  const MutexLock lock(&mu_);
  auto found = heard_.find(address);
  if (found == heard_.end()) found = heard_.emplace(address, Heard()).first;
  found->second.name = name;
  found->second.at = now;
}

bool Symptoms::WasHeardLately(const std::string& address,
                              MonotonicTime now) const {
  const MutexLock lock(&mu_);
  const auto found = heard_.find(address);
  return found != heard_.end() && now - found->second.at < kLately;
}

std::vector<std::string> Symptoms::Senders() const {
  const MutexLock lock(&mu_);
  std::vector<std::string> senders;
  senders.reserve(heard_.size());
  for (const auto& [address, heard] : heard_) senders.push_back(address);
  return senders;
}

std::optional<std::string> Symptoms::DescribeReplacement(
    const std::string& coordinator) const {
  const MutexLock lock(&mu_);
  const auto found = heard_.find(AddressOf(coordinator));
  if (found == heard_.end() || found->second.name == coordinator)
    return std::nullopt;
  return DescribeLoss(
      runbook::kCoordinatorLogLost,
      absl::StrCat(
          "only the log of ", Whole(coordinator),
          " can decide, but that coordinator now runs on another log, as ",
          Whole(found->second.name)),
      kOtherLogRemedy, own_remedy_);
}

bool Symptoms::HeardAnyoneLately(MonotonicTime now) const {
  const MutexLock lock(&mu_);
  return std::any_of(heard_.begin(), heard_.end(), [now](const auto& entry) {
    return now - entry.second.at < kLately;
  });
}

void Symptoms::NoteOwnVote(Vote* vote, size_t request, MonotonicTime now) {
  const MutexLock lock(&mu_);
  if (vote->kind != Vote::kNo || vote->is_refusal) {
    failures_ = {};
    return;
  }
  // A conflict with another transaction, over a row or a key, is not a failure
  // of the resource.
  if (vote->obstacle == Vote::kHeldRow || vote->obstacle == Vote::kConflict)
    return;
  if (vote->obstacle == Vote::kOverload) {
    if (failures_.IsRecent(now))
      absl::StrAppend(&vote->reason,
                      "; an earlier one failed: ", last_failure_);
    if (!overloads_.IsRecent(now)) overloads_ = {};
    overloads_.Add(now);
    last_overload_ = vote->reason;
    return;
  }
  failures_.Add(now, request);
  last_failure_ = vote->reason;
}

void Symptoms::ForgetFailures() {
  const MutexLock lock(&mu_);
  failures_ = {};
}

std::string Symptoms::FailuresText(MonotonicTime now) const {
  // Failures that each take a whole timeout add up slowly, so a few also count
  // as steady if they span several seconds. But failures that are on average
  // kLongestFailure or more apart count as unrelated.
  const absl::Duration span = failures_.last - failures_.first;
  const bool is_steady = failures_.count >= kFailuresForWarning ||
                         (failures_.count > 1 && span >= kLately / 2 &&
                          span / (failures_.count - 1) < kLongestFailure);
  if (!is_steady || !failures_.IsRecent(now)) return "";
  return absl::StrCat("this participant has failed all ", failures_.count,
                      " branches of the last ", Age(failures_.first, now),
                      "; repair the cause, which is: ");
}

std::optional<std::string> Symptoms::DescribeFailures(MonotonicTime now) const {
  const MutexLock lock(&mu_);
  const std::string text = FailuresText(now);
  // A failure is dated by the arrival of its branch, and the branch may have
  // taken long to fail. So it counts as recent for kLongestFailure.
  if (text.empty() || !failures_.HasSeveralRequests() ||
      now - failures_.last >= kLongestFailure)
    return std::nullopt;
  return text + last_failure_;
}

std::vector<std::string> Symptoms::SilentParticipants(MonotonicTime now) const {
  const MutexLock lock(&mu_);
  std::vector<std::string> names;
  for (const auto& [participant, streak] : silent_) {
    if (streak.HasSeveralRequests() && streak.IsRecent(now))
      names.push_back(participant);
  }
  return names;
}

void Symptoms::NoteSilence(const std::string& participant, size_t request,
                           MonotonicTime now) {
  const MutexLock lock(&mu_);
  silent_[participant].Add(now, request);
}

void Symptoms::NoteVoteOf(const std::string& participant) {
  const MutexLock lock(&mu_);
  silent_.erase(participant);
}

void Symptoms::NoteInquiryForOtherLog(const std::string& participant,
                                      std::string_view other,
                                      const std::string& self,
                                      MonotonicTime now) {
  const MutexLock lock(&mu_);
  other_log_.Add(now);
  other_log_text_ = DescribeLoss(
      runbook::kCoordinatorLogLost,
      absl::StrCat("participant ", Whole(participant),
                   " awaits a decision from the log of ", Whole(other),
                   ", but this coordinator runs on another log, as ",
                   Whole(self)),
      kOtherLogRemedy, own_remedy_);
}

void Symptoms::Warn(MonotonicTime now, RoleReport* report) const {
  const MutexLock lock(&mu_);
  if (std::string text = FailuresText(now); !text.empty())
    report->Warn({kResourceFailing, std::move(text)}, last_failure_);
  if (overloads_.count >= kFailuresForWarning && overloads_.IsRecent(now)) {
    report->Warn(
        {"overloaded",
         absl::StrCat(
             "this participant has rejected ", overloads_.count,
             " branches within ", Age(overloads_.first, now),
             ", because its resource is too busy; send fewer requests at once, "
             "or give the resource more connections. The last reason: ")},
        last_overload_);
  }
  for (const auto& [participant, streak] : silent_) {
    if (streak.count < kSilencesForWarning || !streak.IsRecent(now)) continue;
    // Do not warn yet about a participant that was heard from recently. It may
    // only be waiting for a row, for longer than a short timeout allows.
    const auto heard = heard_.find(participant);
    if (heard != heard_.end() &&
        streak.last - heard->second.at < kShortestSilence &&
        streak.last - streak.first < kLately)
      continue;
    report->Warn(
        {event_name::kPeerSilent,
         WithRunbook(
             runbook::kRequestStuck,
             absl::StrCat(
                 "participant ", Whole(participant),
                 " has sent no vote in time for the last ", streak.count,
                 " transactions; check that its leader runs, is reachable at "
                 "one of its addresses, and is not stuck in its resource or in "
                 "the queue for a hot row")),
         participant});
  }
  if (other_log_.IsRecent(now))
    report->Warn({event_name::kOtherLog, other_log_text_});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

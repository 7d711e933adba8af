// SPDX-License-Identifier: Apache-2.0

#include "tests/fleet/lock_audit.h"

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "tests/fleet/fleet.h"
#include "trivet/lock/fencing_token.h"

namespace trivet::fleet {

bool IsNewerToken(const std::string& earlier, const std::string& later) {
  return earlier != later && CheckFence(ParseFencingToken(earlier).value(),
                                        ParseFencingToken(later).value())
                                 .ok();
}

LockAudit::LockAudit(const Journal& journal) {
  for (const Entry& entry : journal) {
    ++counts_[entry.release][entry.verb];
    if (entry.verb == "enters") {
      Enter(entry);
    } else if (entry.verb == "leaves") {
      std::multiset<Release>& holders = holders_[entry.subject];
      holders.erase(holders.find(entry.release));
    } else if (entry.verb == "runs") {
      if (!periods_run_.insert(entry.subject).second)
        violations_.insert("a repeated job");
    }
  }
}

void LockAudit::Enter(const Entry& entry) {
  const std::string& place = entry.subject;
  const std::string kind = place.substr(0, place.find_first_of("0123456789"));
  ++counts_[entry.release][kind];
  if (!holders_[place].empty()) violations_.insert("two holders of " + place);
  if (const auto last = last_entry_.find(place); last != last_entry_.end()) {
    if (!IsNewerToken(last->second.detail, entry.detail))
      violations_.insert("a stale token of " + place);
    if (last->second.release != entry.release)
      ++counts_[entry.release][kind + " after the other release"];
  }
  last_entry_.insert_or_assign(place, entry);
  holders_[place].insert(entry.release);
  CheckSemaphore();
}

void LockAudit::CheckSemaphore() {
  size_t permits = 0;
  for (const auto& [place, holders] : holders_) {
    if (absl::StartsWith(place, "slot")) permits += holders.size();
  }
  if (permits > 2) violations_.insert("too many permits");
  if (permits > 0 && !holders_["writer"].empty())
    violations_.insert("a writer beside readers");
}

std::set<std::string> LockAudit::UnmetGoals() const {
  const std::map<std::string, int> goals = {{"lock after the other release", 5},
                                            {"slot after the other release", 2},
                                            {"seat", 4},
                                            {"writer", 1},
                                            {"runs", 3},
                                            {"skips", 3}};
  std::set<std::string> unmet;
  for (const auto& counts : counts_) {
    for (const auto& [what, goal] : goals) {
      if (counts.count(what) == 0 || counts.at(what) < goal) unmet.insert(what);
    }
  }
  return unmet;
}

}  // namespace trivet::fleet

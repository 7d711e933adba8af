// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/cluster/sim/list_checker.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace {

using Words = std::vector<std::string>;

Words WordsOf(const std::string& list) {
  return absl::StrSplit(list, ' ', absl::SkipEmpty());
}

bool IsRefused(const RecordedCall& call) {
  return absl::IsFailedPrecondition(call.results.status());
}

bool OnlyReads(const Part& part) { return part.work[0] == '?'; }

class ListChecker {
 public:
  ListChecker(const ListHistory* history, testing::Violations* violations)
      : history_(*history), violations_(*violations) {}

  void Check() {
    for (const auto& [row, list] : history_.final_lists) AddRow(row, list);
    for (const auto& [key, request] : history_.requests)
      AddRequest(key, request);
    CheckOrder();
    for (const auto& [key, request] : history_.requests)
      CheckRefusals(key, request);
  }

 private:
  // A request that has taken effect, at some time from `earliest` to `latest`.
  struct Effect {
    absl::Duration earliest = absl::InfiniteDuration();
    absl::Duration latest = -absl::InfiniteDuration();
    std::string delayed_by;  // This request has raised `earliest`.
    std::set<std::string> successors;
    size_t predecessors = 0;
  };

  void AddEdge(const std::string& first, const std::string& second) {
    if (effects_[first].successors.insert(second).second)
      ++effects_[second].predecessors;
  }

  void AddRow(const std::string& row, const std::string& list) {
    const Words& words = rows_[row] = WordsOf(list);
    for (size_t i = 0; i < words.size(); ++i) {
      const std::string& key = words[i];
      if (!written_rows_[key].insert(row).second)
        violations_.Add("once", absl::StrCat(key, " is twice in ", row));
      if (history_.requests.count(key) == 0)
        violations_.Add("once",
                        absl::StrCat("nobody wrote ", key, " to ", row));
      if (i > 0) AddEdge(words[i - 1], key);
    }
  }

  void AddRequest(const std::string& key, const RecordedRequest& request) {
    const RecordedCall* confirmed = nullptr;
    for (const RecordedCall& call : request.calls) {
      if (!call.results.ok()) continue;
      if (confirmed == nullptr) confirmed = &call;
      if (call.results != confirmed->results)
        violations_.Add("result", key + " has two different results");
    }
    if (confirmed == nullptr && written_rows_.count(key) == 0) return;

    std::set<std::string> wanted;
    for (const Part& part : request.parts) {
      if (!OnlyReads(part)) wanted.insert(part.group);
    }
    if (wanted != written_rows_[key])
      violations_.Add("atomic", key + " is not in exactly its own rows");
    SetInterval(key, request);
    if (confirmed == nullptr) return;
    for (size_t i = 0; i < request.parts.size(); ++i)
      AddResult(key, request.parts[i], WordsOf(confirmed->results->at(i)));
  }

  void SetInterval(const std::string& key, const RecordedRequest& request) {
    Effect& effect = effects_[key];
    for (const RecordedCall& call : request.calls) {
      if (IsRefused(call)) {  // The earlier calls can no longer commit.
        effect.earliest = absl::InfiniteDuration();
        effect.latest = -absl::InfiniteDuration();
        continue;
      }
      effect.earliest = std::min(effect.earliest, call.begin);
      if (call.results.ok()) {
        effect.latest = call.end;
        return;
      }
      absl::Duration end = call.end;
      if (absl::IsCancelled(call.results.status()))
        end += history_.late_commit_max;
      effect.latest = std::max(effect.latest, end);
    }
    if (effect.earliest > effect.latest)
      violations_.Add("refusal", key + " was refused last, but has committed");
  }

  void AddResult(const std::string& key, const Part& part, const Words& seen) {
    const Words& all = rows_[part.group];
    const bool is_prefix = seen.size() <= all.size() &&
                           std::equal(seen.begin(), seen.end(), all.begin());
    const bool ends_with_key = !seen.empty() && seen.back() == key;
    if (!is_prefix || ends_with_key == OnlyReads(part)) {
      return violations_.Add(
          "result",
          absl::StrCat(key, " saw a list that contradicts ", part.group));
    }
    if (!OnlyReads(part)) return;
    if (!seen.empty()) AddEdge(seen.back(), key);
    if (seen.size() < all.size()) AddEdge(key, all[seen.size()]);
  }

  // Gives each effect the earliest time that its predecessors allow. A serial
  // order that respects real time exists exactly if no such time is too late.
  void CheckOrder() {
    Words ready;
    for (const auto& [key, effect] : effects_) {
      if (effect.predecessors == 0) ready.push_back(key);
    }
    while (!ready.empty()) {
      const std::string key = ready.back();
      ready.pop_back();
      const Effect& effect = effects_[key];
      if (effect.earliest > effect.latest) {
        return violations_.Add(
            "order", absl::StrCat(key, " had to take effect by ",
                                  absl::FormatDuration(effect.latest),
                                  ", but follows ", effect.delayed_by));
      }
      for (const std::string& successor : effect.successors) {
        Effect& next = effects_[successor];
        if (next.earliest < effect.earliest) {
          next.earliest = effect.earliest;
          next.delayed_by = key;
        }
        if (--next.predecessors == 0) ready.push_back(successor);
      }
    }
    for (const auto& [key, effect] : effects_) {
      if (effect.predecessors > 0)
        return violations_.Add("order", key + " is in or behind a cycle");
    }
  }

  void CheckRefusals(const std::string& key, const RecordedRequest& request) {
    const bool has_committed = effects_.count(key) > 0;
    for (const RecordedCall& call : request.calls) {
      if (!IsRefused(call)) continue;
      if (has_committed)
        violations_.Add("refusal", key + " has committed, but was refused");
      // A stored refusal may stem from any earlier call.
      const absl::Duration begin = request.calls[0].begin;
      if (std::none_of(request.parts.begin(), request.parts.end(),
                       [&](const Part& part) {
                         return MayRefuse(part, begin, call.end);
                       }))
        violations_.Add("refusal",
                        absl::StrCat(key, " was refused without a cause: ",
                                     call.results.status().message()));
    }
  }

  // Returns whether the handler can have refused `part` in the given interval.
  bool MayRefuse(const Part& part, absl::Duration begin, absl::Duration end) {
    if (part.work[0] != '%') return part.work[0] == '!';
    const Words& all = rows_[part.group];
    for (size_t size = 1; size <= all.size(); size += 2) {
      if (effects_[all[size - 1]].earliest <= end &&
          (size == all.size() || effects_[all[size]].latest >= begin))
        return true;
    }
    return false;
  }

  const ListHistory& history_;
  testing::Violations& violations_;
  std::map<std::string, Words> rows_;
  std::map<std::string, std::set<std::string>> written_rows_;
  std::map<std::string, Effect> effects_;
};

}  // namespace

void CheckLists(const ListHistory& history, testing::Violations* violations) {
  ListChecker(&history, violations).Check();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

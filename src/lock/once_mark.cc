// SPDX-License-Identifier: Apache-2.0

#include "src/lock/once_mark.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kMarkInfix[] = "#once.";
constexpr size_t kMarkHeadWords = 5;

}  // namespace

std::string MarkName(std::string_view lock, absl::Duration period,
                     size_t place) {
  return absl::StrCat(Sv(lock), kMarkInfix, absl::ToInt64Seconds(period), "s.",
                      place);
}

bool IsMarkName(std::string_view name) {
  const size_t infix = name.rfind(kMarkInfix);
  if (infix == name.npos) return false;
  const std::pair<std::string, std::string> rest =
      absl::StrSplit(Sv(name.substr(infix + std::size(kMarkInfix) - 1)), "s.");
  int64_t seconds = 0;
  size_t place = 0;
  return absl::SimpleAtoi(rest.first, &seconds) &&
         absl::SimpleAtoi(rest.second, &place) && place < kMarkPlaces &&
         name == MarkName(name.substr(0, infix), absl::Seconds(seconds), place);
}

absl::StatusOr<OnceMark> OnceMark::Decode(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  int format = 0;
  if (absl::StartsWith(text, "once") &&
      absl::SimpleAtoi(words[0].substr(4), &format) && format > 1) {
    return absl::UnimplementedError(
        absl::StrCat("a newer trivet wrote it, in format ", format));
  }
  OnceMark mark;
  bool is_valid = words.size() > kMarkHeadWords &&
                  absl::SimpleAtoi(words[1], &mark.generation) &&
                  absl::SimpleAtoi(words[2], &mark.token) &&
                  absl::SimpleAtoi(words[4], &mark.first_known);
  for (size_t i = kMarkHeadWords; is_valid && i < words.size(); ++i) {
    const std::pair<std::string, std::string> range =
        absl::StrSplit(words[i], '-');
    int64_t first = 0;
    is_valid = absl::SimpleAtoi(range.first, &first) &&
               absl::SimpleAtoi(range.second, &mark.ranges[first]);
  }
  if (is_valid) mark.lease_id = words[3];
  if (is_valid && mark.Encode() == text) return mark;
  return absl::DataLossError("it is held by " + Quoted(text) +
                             ", which is no mark; give the job another name");
}

std::string OnceMark::Encode() const {
  std::string text = absl::StrCat("once1 ", generation, " ", token, " ",
                                  lease_id, " ", first_known);
  for (const auto& [first, last] : ranges)
    absl::StrAppend(&text, " ", first, "-", last);
  return text;
}

bool OnceMark::Has(int64_t period) const {
  const auto later = ranges.upper_bound(period);
  return later != ranges.begin() && period <= std::prev(later)->second;
}

void OnceMark::Add(int64_t period) {
  const auto next = ranges.extract(period + 1);
  const int64_t last = next.empty() ? period : next.mapped();
  const int64_t first =
      Has(period - 1) ? std::prev(ranges.upper_bound(period))->first : period;
  ranges[first] = last;
  if (ranges.size() <= kRangesMax) return;
  first_known = ranges.begin()->second + 1;
  ranges.erase(ranges.begin());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

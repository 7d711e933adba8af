// SPDX-License-Identifier: Apache-2.0

#include "src/lock/jobs/job_record.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas/cas_register.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kRecordHeadWords = 5;

constexpr char kNoteHead[] = "wait1 ";

// Shortens `text` and replaces its special characters, so that it is valid in
// any store's lease id, and is a single word in a record.
std::string WordOf(std::string text, size_t size_max) {
  text.resize(std::min(text.size(), size_max));
  for (char& c : text) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '.' &&
        c != '-' && c != ':')
      c = '_';
  }
  return text;
}

}  // namespace

std::string EncodeNote(int64_t period) {
  return absl::StrCat(kNoteHead, period);
}

std::optional<int64_t> DecodeNote(const std::string& owner) {
  int64_t period = 0;
  if (!absl::StartsWith(owner, kNoteHead) ||
      !absl::SimpleAtoi(owner.substr(std::size(kNoteHead) - 1), &period))
    return std::nullopt;
  return period;
}

std::string UtcText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

std::optional<JobRun> JobRun::In(const std::string& lease_id) {
  const std::vector<std::string> parts = absl::StrSplit(lease_id, '~');
  int64_t seconds = 0;
  if (parts.size() < 4 || !absl::SimpleAtoi(parts[1], &seconds))
    return std::nullopt;
  return JobRun{absl::FromUnixSeconds(seconds), WordOf(parts[2], 24),
                WordOf(parts[3], 46)};
}

std::string JobRun::AsSuffix() const {
  return absl::StrCat("~", absl::ToUnixSeconds(start), "~", WordOf(result, 24),
                      "~", WordOf(host, 46));
}

std::string JobRun::Describe() const {
  const std::string begun = absl::StrCat(UtcText(start), " on ", host);
  if (result == kStarted) return begun + ", and has reported no result";
  if (result == kSucceeded) return begun + ", and succeeded";
  return absl::StrCat(
      begun, ", and failed: ", absl::StrReplaceAll(result, {{"_", " "}}));
}

absl::StatusOr<JobRecord> JobRecord::Decode(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  int format = 0;
  if (absl::StartsWith(text, "once") &&
      absl::SimpleAtoi(words[0].substr(4), &format) && format > 1) {
    return absl::UnimplementedError(
        absl::StrCat("a newer trivet wrote it, in format ", format));
  }
  JobRecord record;
  // Releases before 0.8 stored this text in place of a deleted record.
  if (text == kDeletedOwner) {
    record.lease_id = kDeletedLeaseId;
    return record;
  }
  bool is_valid = words.size() > kRecordHeadWords &&
                  absl::SimpleAtoi(words[1], &record.generation) &&
                  absl::SimpleAtoi(words[2], &record.token) &&
                  absl::SimpleAtoi(words[4], &record.first_known);
  for (size_t i = kRecordHeadWords; is_valid && i < words.size(); ++i) {
    const std::pair<std::string, std::string> range =
        absl::StrSplit(words[i], '-');
    int64_t first = 0;
    is_valid = absl::SimpleAtoi(range.first, &first) &&
               absl::SimpleAtoi(range.second, &record.ranges[first]);
  }
  if (is_valid) record.lease_id = words[3];
  if (is_valid && record.Encode() == text) {
    if (record.ranges.size() == 1 && !record.Has(record.ranges.begin()->first))
      record.ranges.clear();
    return record;
  }
  if (text.empty()) {
    return absl::DataLossError(
        "the record of the job's runs is damaged, as after an eviction on "
        "Redis; see whether the job has run, and clear the record with "
        "`trivet lock reset`");
  }
  return absl::DataLossError("it is held by " + Quoted(text) +
                             ", which is no mark; give the job another name");
}

std::string JobRecord::Encode() const {
  std::string text = absl::StrCat("once1 ", generation, " ", token, " ",
                                  lease_id, " ", first_known);
  for (const auto& [first, last] : ranges)
    absl::StrAppend(&text, " ", first, "-", last);
  return ranges.empty() ? text + " 1-0" : text;
}

bool JobRecord::Has(int64_t period) const {
  const auto later = ranges.upper_bound(period);
  return later != ranges.begin() && period <= std::prev(later)->second;
}

void JobRecord::Add(int64_t period) {
  const auto next = ranges.extract(period + 1);
  const int64_t last = next.empty() ? period : next.mapped();
  const int64_t first =
      Has(period - 1) ? std::prev(ranges.upper_bound(period))->first : period;
  ranges[first] = last;
}

void JobRecord::Shorten(const std::vector<int64_t>& present) {
  for (auto range = ranges.begin(); range != ranges.end() && IsTooLong();) {
    const bool is_spared =
        std::any_of(present.begin(), present.end(), [&](int64_t period) {
          return range->first <= period + 1 && range->second >= period - 1;
        });
    if (!is_spared) first_known = std::max(first_known, range->second + 1);
    range = is_spared ? std::next(range) : ranges.erase(range);
  }
}

bool JobRecord::IsTooLong() const {
  return ranges.size() > kRangesMin && Encode().size() > kLeaseFieldMax;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

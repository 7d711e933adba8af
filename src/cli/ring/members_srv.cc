// SPDX-License-Identifier: Apache-2.0
//
// Reads SRV records, as `dig` and `host` print them:
//
//   0 50 11211 cache-0.example.
//   _memcache._tcp.example. 30 IN SRV 0 50 11211 cache-0.example.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

namespace {

struct SrvRecord {
  std::string name;  // Empty in the short form.
  uint32_t priority;
  RingNode node;
  size_t offset = 0;
};

std::vector<std::string> SrvWords(absl::string_view line) {
  return absl::StrSplit(line.substr(0, line.find_first_of(";#")),
                        absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
}

std::optional<SrvRecord> SrvRecordOf(const std::vector<std::string>& words) {
  if (words.size() < 4) return std::nullopt;
  const auto data = words.end() - 4;
  const bool is_short = data == words.begin();
  const std::optional<uint32_t> priority = NumberOf(data[0]);
  const std::optional<uint32_t> weight = NumberOf(data[1]);
  if (!priority || !weight || NumberOf(data[2]).value_or(65536) > 65535 ||
      (is_short ? !absl::EndsWith(data[3], ".")
                : std::count(words.begin(), data, "SRV") == 0))
    return std::nullopt;
  return SrvRecord{
      is_short ? "" : std::string(absl::StripSuffix(words[0], ".")),
      *priority,
      {absl::StrCat(absl::StripSuffix(data[3], "."), ":", data[2]),
       std::max(*weight, 1U), ""}};
}

// Equal weights become 1: Kubernetes divides 100 by the number of pods, so they
// change whenever one comes or goes.
absl::Status AddSrvRecords(std::vector<SrvRecord> records,
                           MemberList* members) {
  std::stable_sort(records.begin(), records.end(),
                   [](const SrvRecord& a, const SrvRecord& b) {
                     return a.priority < b.priority;
                   });
  const auto end = std::find_if(records.begin(), records.end(),
                                [&](const SrvRecord& record) {
                                  return record.priority != records[0].priority;
                                });
  if (end != records.end()) {
    members->Note(end->offset, "priority",
                  "skipped the records of a later priority, such as " +
                      Brief(end->node.id) + "; they are backups");
  }
  const bool are_equal =
      std::all_of(records.begin(), end, [&](const SrvRecord& record) {
        return record.node.weight == records[0].node.weight;
      });
  for (auto record = records.begin(); record != end; ++record) {
    if (record->node.id[0] == ':')
      return members->Reject(
          record->offset,
          "the target \".\" says that there is no such service");
    if (are_equal) record->node.weight = 1;
    absl::Status added = members->Add(record->node, record->offset);
    if (!added.ok()) return added;
  }
  return absl::OkStatus();
}

}  // namespace

bool HasSrvRecords(std::string_view text) {
  constexpr size_t kHeadSize = 4096;
  const absl::string_view head = internal::Sv(text.substr(0, kHeadSize));
  const std::vector<absl::string_view> lines = absl::StrSplit(head, '\n');
  return absl::StrContains(head, "<<>> DiG") ||
         std::any_of(lines.begin(), lines.end(), [](absl::string_view line) {
           return SrvRecordOf(SrvWords(line)).has_value();
         });
}

absl::Status ParseSrvRecords(std::string_view text, MemberList* members) {
  std::map<std::string, std::vector<SrvRecord>> by_name;
  for (const absl::string_view line :
       absl::StrSplit(internal::Sv(text), '\n')) {
    const auto offset = static_cast<size_t>(line.data() - text.data());
    const std::vector<std::string> words = SrvWords(line);
    if (std::optional<SrvRecord> record = SrvRecordOf(words)) {
      record->offset = offset;
      by_name[record->name].push_back(*record);
    } else if (!words.empty() &&
               (std::count(words.begin(), words.end(), "IN") == 0 ||
                std::count(words.begin(), words.end(), "SRV") > 0)) {
      return members->Reject(
          offset, Brief(std::string(line)) +
                      " is no SRV record, 'PRIORITY WEIGHT PORT TARGET.'");
    }
  }
  std::vector<std::string> names;
  names.reserve(by_name.size());
  for (const auto& [name, records] : by_name) names.push_back(name);
  const absl::StatusOr<size_t> chosen =
      members->ChoosePool(names, "name with SRV records");
  if (!chosen.ok()) return chosen.status();
  return AddSrvRecords(std::move(by_name[names[*chosen]]), members);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

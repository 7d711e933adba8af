// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_labels.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Returns at most `width` characters of `shown`. They end with the word that
// has the byte at `at`, or a few characters into that word.
std::string Excerpt(std::string_view shown, size_t at, size_t width) {
  constexpr size_t kAfterMax = 4;
  size_t end = std::min(at + 1, shown.size());
  while (end < shown.size() &&
         (!IsUtf8(shown.substr(0, end)) ||
          (end <= at + kAfterMax &&
           absl::ascii_isalnum(static_cast<unsigned char>(shown[end]))))) {
    ++end;
  }
  std::string_view part = shown.substr(0, end);
  const size_t room = width - (end < shown.size() ? 3 : 0);
  const bool cuts_head = Width(part) > room;
  while (cuts_head && (Width(part) + 3 > room || !IsUtf8(part))) {
    part.remove_prefix(1);
  }
  return absl::StrCat(cuts_head ? "..." : "", internal::Sv(part),
                      end < shown.size() ? "..." : "");
}

// Returns the length of the longest prefix that `shown` shares with another.
size_t SharedPrefix(const std::string& shown,
                    const std::vector<std::string>& group) {
  size_t longest = 0;
  for (const std::string& other : group) {
    if (other == shown) continue;
    const auto at =
        std::mismatch(shown.begin(), shown.end(), other.begin(), other.end());
    longest = std::max(longest, static_cast<size_t>(at.first - shown.begin()));
  }
  return longest;
}

}  // namespace

std::map<std::string, std::string> LabelsOf(const std::vector<std::string>& ids,
                                            size_t width) {
  std::map<std::string, std::vector<std::string>> groups;  // By plain label.
  for (const std::string& id : ids) {
    groups[Ellipsize(Shown(id), width)].push_back(Shown(id));
  }
  std::map<std::string, std::string> labels;
  std::set<std::string> used;
  for (const std::string& id : ids) {
    const std::string shown = Shown(id);
    std::string label = Ellipsize(shown, width);
    const std::vector<std::string>& group = groups[label];
    const size_t at = SharedPrefix(shown, group);
    if (group.size() > 1) label = Excerpt(shown, at, width);
    for (size_t n = 2; !used.insert(label).second; ++n) {
      const std::string number = absl::StrCat(" #", n);
      label = Excerpt(shown, at, width - number.size()) + number;
    }
    labels[id] = label;
  }
  return labels;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

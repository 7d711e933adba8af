// SPDX-License-Identifier: Apache-2.0
//
// Parts of messages for operators.

#ifndef TRIVET_SRC_PARTS_SHARDS_MESSAGE_TEXT_H_
#define TRIVET_SRC_PARTS_SHARDS_MESSAGE_TEXT_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline std::string AgeText(absl::Duration age) {
  if (age < absl::Seconds(1)) return "under 1s";
  return absl::FormatDuration(absl::Trunc(age, absl::Seconds(1)));
}

inline std::string AlarmText(const std::string& cause) {
  return WithRunbook(
      runbook::kShardTableLost,
      absl::StrCat(
          "the cluster has stopped and keeps its data, because the table "
          "cannot be trusted: ",
          cause,
          "; check the store's URL. If it is right, start all nodes, and run "
          "`trivet shards recover URL`"));
}

// Returns a text such as "1 shard" or "2 shards".
inline std::string CountText(size_t count, const char* noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

// Quotes the first few ids, and counts the rest.
inline std::string NodesText(const std::vector<std::string>& ids) {
  constexpr size_t kShownMax = 5;
  std::string text;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (i == kShownMax)
      return absl::StrCat(text, " and ", ids.size() - i, " more");
    absl::StrAppend(&text, i == 0 ? "" : ", ", Quoted(ids[i]));
  }
  return text;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_MESSAGE_TEXT_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/group_rule.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/fields.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/ring/hash_tag.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

std::string Describe(const GroupRule& rule) {
  std::string text = "WholeKey()";
  if (rule.kind == GroupRule::Kind::kHashTag) text = "HashTag()";
  if (rule.kind == GroupRule::Kind::kFirstBytes)
    text = absl::StrCat("FirstBytes(", rule.count, ")");
  if (rule.kind == GroupRule::Kind::kFirstFields)
    text = absl::StrCat("FirstFields(", rule.count, ", ",
                        internal::Quoted({&rule.separator, 1}), ")");
  for (const std::string& prefix : rule.local_prefixes)
    text += " with local prefix " + internal::Quoted(prefix);
  return text;
}

}  // namespace

std::string_view GroupRule::GroupOf(std::string_view row) const {
  for (const std::string& prefix : local_prefixes) {
    if (row.substr(0, prefix.size()) == prefix) return "";
  }
  if (kind == Kind::kHashTag) return HashTagOf(row);
  if (kind == Kind::kFirstBytes) return row.substr(0, count);
  if (kind != Kind::kFirstFields) return row;
  size_t end = 0;
  for (uint32_t i = 0; i < count && end != std::string_view::npos; ++i)
    end = row.find(separator, end + 1);
  return row.substr(0, end);
}

absl::Status ValidateGroupRule(const GroupRule& rule) {
  using Kind = GroupRule::Kind;
  absl::Status status;
  if (rule.kind == Kind::kUnset)
    status = internal::InvalidValue(
        "groups", "not set", "a GroupRule, such as GroupRule::HashTag()");
  if (rule.count == 0 &&
      (rule.kind == Kind::kFirstFields || rule.kind == Kind::kFirstBytes))
    status = internal::InvalidValue("groups.count", 0, "at least 1");
  if (rule.local_prefixes.count("") > 0)
    status = internal::InvalidValue("groups.local_prefixes[0]", "empty",
                                    "the start of a key");
  return status;
}

absl::Status CheckGroupRule(const std::string& node, const GroupRule& own,
                            const GroupRule& of_cluster) {
  if (Seal(own) == Seal(of_cluster)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the option `groups` is ", Describe(own), " on node ",
                   internal::Quoted(node), ", but the cluster's rule is ",
                   Describe(of_cluster),
                   "; give all nodes the cluster's rule, which cannot change"));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

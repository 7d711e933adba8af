// SPDX-License-Identifier: Apache-2.0
//
// Encodes and checks a GroupRule, the rule that decides which rows are placed
// together. Cluster and ReplicatedRows both use this code.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_GROUP_RULE_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_GROUP_RULE_H_

#include <string>

#include "absl/status/status.h"
#include "src/parts/embed/journal/fields.h"
#include "trivet/config.h"
#include "trivet/parts/embed/groups.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

template <>
struct FieldsOf<GroupRule> {
  template <typename Self, typename Visitor>
  static void Visit(Self& self, Visitor& visit) {
    visit(self.kind, self.count, self.separator, self.local_prefixes);
  }
};

// Fails unless the two rules are equal.
TRIVET_EXPORT absl::Status CheckGroupRule(const std::string& node,
                                          const GroupRule& own,
                                          const GroupRule& of_cluster);
TRIVET_EXPORT absl::Status ValidateGroupRule(const GroupRule& rule);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_GROUP_RULE_H_

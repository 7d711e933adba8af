// SPDX-License-Identifier: Apache-2.0

#include "trivet/cluster/groups.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "trivet/ring/hash_tag.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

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

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

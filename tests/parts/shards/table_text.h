// SPDX-License-Identifier: Apache-2.0
//
// Tables of the nodes a, b and c as text. "ab>c-a" is a shard on a and b that
// moves to c instead of a.

#ifndef TRIVET_TESTS_PARTS_SHARDS_TABLE_TEXT_H_
#define TRIVET_TESTS_PARTS_SHARDS_TABLE_TEXT_H_

#include <cstddef>
#include <string>
#include <vector>

#include "src/parts/shards/table/shard_table.h"

namespace trivet {

// The table has version 9, and its rows have epoch 1.
inline internal::ShardTable TableOf(const std::vector<std::string>& rows,
                                    const std::string& dead = "") {
  internal::ShardTable table = {
      9, 2, false, {{"a", 1, 1}, {"b", 1, 2}, {"c", 1, 3}}, {}};
  for (const char id : dead)
    table.members[static_cast<size_t>(id - 'a')].session = 0;
  for (const std::string& text : rows) {
    internal::ShardRow& row = table.rows.emplace_back();
    row.epoch = 1;
    for (size_t i = 0; i < text.size(); ++i) {
      auto& field = text[i] == '>'   ? row.to
                    : text[i] == '-' ? row.instead
                                     : row.copies.emplace_back();
      if (text[i] < 'a') ++i;
      field = static_cast<internal::MemberIndex>(text[i] - 'a');
    }
  }
  return table;
}

// The first row, with '*' if it has a new epoch.
inline std::string RowText(const internal::ShardTable& table) {
  const internal::ShardRow& row = table.rows[0];
  std::string text;
  for (const auto copy : row.copies) text += table.members[copy].id;
  if (row.is_moving()) text += ">" + table.members[row.to].id;
  if (row.instead != internal::kNoMember)
    text += "-" + table.members[row.instead].id;
  return row.epoch > table.version ? text + "*" : text;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_TABLE_TEXT_H_

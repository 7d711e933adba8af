// SPDX-License-Identifier: Apache-2.0
//
// A *group* is a set of rows that are always on the same node, such as the rows
// of one customer. A GroupRule derives the group from a row's key:
//
//   rule                  key               group
//   WholeKey()            user:42:cart      user:42:cart
//   HashTag()             cart:{42}:items   42
//   FirstFields(2, ':')   user:42:cart      user:42
//   FirstBytes(4)         0042cart          0042
//
// A key that has no hash tag, or is too short, is its own group.
//
// Thread safety: all types are plain values, and so thread-compatible.

#ifndef TRIVET_PARTS_EMBED_GROUPS_H_
#define TRIVET_PARTS_EMBED_GROUPS_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// The rule is stored with the data, and can never change.
struct TRIVET_EXPORT GroupRule {
  enum class Kind { kUnset, kWholeKey, kHashTag, kFirstFields, kFirstBytes };

  // Makes each key a group of its own.
  static GroupRule WholeKey() { return {Kind::kWholeKey}; }

  // Groups the keys by the text in their braces; see HashTagOf.
  static GroupRule HashTag() { return {Kind::kHashTag}; }

  // Groups the keys by their first `count` fields. `count` must be at least 1.
  // A separator at the start of a key ends no field.
  static GroupRule FirstFields(uint32_t count, char separator) {
    return {Kind::kFirstFields, count, separator};
  }

  // Groups the keys by their first `count` bytes.
  static GroupRule FirstBytes(uint32_t count) {
    return {Kind::kFirstBytes, count};
  }

  // Returns a part of `row`, or "" if `row` has one of the `local_prefixes`.
  std::string_view GroupOf(std::string_view row) const;

  Kind kind = Kind::kUnset;
  uint32_t count = 0;
  char separator = 0;

  // A row whose key starts with one of these is *local*: it is in no group, and
  // never leaves its node. List the prefixes of existing entries about the node
  // itself here. For new entries, every store has KeyValueStore::kLocalPrefix.
  std::set<std::string> local_prefixes = {};
};

// One part of a request. The owner of `group` passes `work` to your RowWork,
// which may use only the rows of that group.
struct Part {
  std::string group;
  std::string work;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_GROUPS_H_

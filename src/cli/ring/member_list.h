// SPDX-License-Identifier: Apache-2.0
//
// MemberList collects the nodes of a members file during parsing. It records
// each node's offset, so that an error can locate both uses of a duplicate id.

#ifndef TRIVET_SRC_CLI_RING_MEMBER_LIST_H_
#define TRIVET_SRC_CLI_RING_MEMBER_LIST_H_

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "absl/status/status.h"
#include "src/cli/ring/members_file.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class MemberList {
 public:
  explicit MemberList(std::string_view text) : text_(text) {}

  // Fails if the id or zone has an invalid length, or the id is a duplicate.
  absl::Status Add(RingNode node, size_t offset);

  // Returns kInvalidArgument with `reason` and the line and column of `offset`.
  absl::Status Reject(size_t offset, std::string_view reason) const;

  // Adds a note for the user, unless there is one on this `topic` already.
  void Note(size_t offset, const char* topic, const std::string& text);

  MembersFile file;

 private:
  std::string LineAndColumn(size_t offset) const;

  std::string_view text_;
  std::unordered_map<std::string, size_t> offset_of_;  // By id.
  std::set<std::string> topics_;
};

// Returns kInvalidArgument if `text` is not a valid weight.
absl::Status SetWeight(std::string_view text, RingNode* node);

// Whether `line` is like the "[cache]" of an INI file.
bool IsSectionName(std::string_view line);

absl::Status ParseMemberLines(std::string_view text, MemberList* members);

// Parses all of `text` as one JSON document.
absl::Status ParseJsonMembers(std::string_view text, MemberList* members);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_MEMBER_LIST_H_

// SPDX-License-Identifier: Apache-2.0
//
// Parses a members file, which has one node per line:
//
//   # id      weight  zone        a '#' before a word begins a comment
//   cache-1
//   cache-2   2
//   cache-3   1       east
//
// or is JSON:
//
//   [{"id": "cache-1"}, {"id": "cache-2", "weight": 2, "zone": "east"}]
//
//   {"placement": "trivet", "vnodes_per_weight": 160, "nodes": [...]}
//
// src/manual/reference/tool.md lists the other forms of lines. An ambiguous one
// is refused.

#ifndef TRIVET_SRC_CLI_RING_MEMBERS_FILE_H_
#define TRIVET_SRC_CLI_RING_MEMBERS_FILE_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "src/cli/ring/ring_options.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct MembersFile {
  std::vector<RingNode> nodes;
  HashRingOptions options;  // The defaults, overridden by the file.

  // Notes for the user about lines that were not taken literally, or look
  // wrong.
  std::vector<std::string> notes = {};

  // If the file is in the format of nginx or twemproxy, this is the placement
  // that the program uses.
  std::optional<Placement> written_for = std::nullopt;

  // Set if the options come from a pool in that program's configuration.
  bool is_whole_pool = false;
  std::string hash_tag = {};
};

// Parses "id", "id weight" or "id weight zone". Fails with kInvalidArgument.
absl::StatusOr<RingNode> ParseMember(std::string_view text);

// If `text` is one server in the form of the program that `file` was written
// for, returns it as "id weight". Otherwise returns `text`.
std::string InPlainForm(const std::string& text, const MembersFile& file);

// Reads a node's new weight: "id weight", and nothing else.
absl::StatusOr<RingNode> ParseWeight(std::string_view text);

// Parses a whole file, which must be UTF-8. A kInvalidArgument error names the
// line, column, field, value and expected form. The returned ids are unique.
// HashRing::Builder checks the remaining limits.
//
// With `overrides`, the ring's options are known, so reading stops at the node
// that exceeds the limit on points. They are not applied to the result.
absl::StatusOr<MembersFile> ParseMembers(
    std::string text, const RingOverrides* overrides = nullptr);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_MEMBERS_FILE_H_

// SPDX-License-Identifier: Apache-2.0
//
// MemberList collects the nodes of a members file during parsing. It records
// each node's offset, so that an error can locate both uses of a duplicate id.

#ifndef TRIVET_SRC_CLI_RING_MEMBER_LIST_H_
#define TRIVET_SRC_CLI_RING_MEMBER_LIST_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/node_checker.h"
#include "src/cli/ring/ring_options.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class MemberList {
 public:
  // `overrides` is as for ParseMembers.
  MemberList(std::string_view text, const RingOverrides* overrides)
      : text_(text), overrides_(overrides) {}

  // Fails if the id or zone has an invalid length, the id is a duplicate, or
  // there are too many nodes or points. Adds notes on a doubtful node.
  absl::Status Add(RingNode node, size_t offset);

  std::string LineAndColumn(size_t offset) const;

  // Returns kInvalidArgument with `reason` and the line and column of `offset`.
  absl::Status Reject(size_t offset, std::string_view reason) const;

  // Adds a note for the user, unless there is one on this `topic` already.
  void Note(size_t offset, const char* topic, const std::string& text);

  // Fails if the nodes so far need more points than a ring can have.
  absl::Status CheckPoints(size_t offset) const;

  // Call these two methods after the last Add.
  void NoteIdsThatDifferInCase();
  void NoteHeadingAboveAddresses();

  // Returns the index of the pool that --pool names, or of the only one. `kind`
  // is the file's word for a pool.
  absl::StatusOr<size_t> ChoosePool(const std::vector<std::string>& names,
                                    const char* kind);
  std::string pool() const {
    return overrides_ == nullptr ? "" : overrides_->pool;
  }
  // Whether the command line leaves the choice of placement to the file.
  bool needs_placement() const {
    return overrides_ != nullptr && !overrides_->placement.has_value();
  }
  bool IsToBeRemoved(const std::string& id) const {
    return overrides_ != nullptr &&
           absl::c_linear_search(overrides_->removed, id);
  }
  bool has_chosen_pool() const { return has_chosen_pool_; }

  MembersFile file;
  // Set if the ring's options may come later in the file. Add then does not
  // check the limit on points.
  bool options_may_follow = false;

 private:
  struct Place {
    size_t index;  // Into file.nodes.
    size_t offset;
  };

  std::optional<size_t> OffsetOf(const std::string& id) const;

  std::string_view text_;
  const RingOverrides* overrides_;
  NodeChecker checker_;
  bool has_chosen_pool_ = false;
  uint64_t weight_sum_ = 0;
  uint32_t weight_divisor_ = 0;  // The greatest common divisor of the weights.
  // A hint that a port may have been read as a weight. It is appended to the
  // errors that this mistake can cause.
  std::string port_hint_;
  // The key is the hash of a node's id, so that each id is in memory only once.
  std::unordered_multimap<size_t, Place> places_;
  std::set<std::string> topics_;
};

// Returns kInvalidArgument if `text` is not a valid weight.
absl::Status SetWeight(std::string_view text, RingNode* node);

// Whether `line` is like the "[cache]" of an INI file.
bool IsSectionName(std::string_view line);

absl::Status ParseMemberLines(std::string_view text, MemberList* members);

// Whether `line` starts with nginx's "server ADDRESS" or "upstream NAME {".
bool IsNginxLine(std::string_view line);

absl::Status ParseNginxMembers(std::string_view text, MemberList* members);

// Parses all of `text` as one JSON document. REQUIRES: `text` has no NUL, which
// the parser would treat as its end.
absl::Status ParseJsonMembers(std::string_view text, MemberList* members);

// The following functions handle other programs' files, which none of the
// parsers above accepts. Each Is... function looks only for a telltale sign of
// its format.
bool IsNginxFile(std::string_view text);
bool IsTwemproxyFile(std::string_view text);
absl::Status ParseTwemproxyFile(std::string_view text, MemberList* members);
bool IsServiceListing(std::string_view text);  // Of Kubernetes or Consul.
absl::Status ParseServiceListing(std::string_view text, MemberList* members);
bool HasSrvRecords(std::string_view text);
absl::Status ParseSrvRecords(std::string_view text, MemberList* members);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_MEMBER_LIST_H_

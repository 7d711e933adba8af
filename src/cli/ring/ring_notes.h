// SPDX-License-Identifier: Apache-2.0
//
// RingNotes tells the user about flags and keys that are valid but have no
// effect, or probably not the intended one. A note never changes a result.

#ifndef TRIVET_SRC_CLI_RING_RING_NOTES_H_
#define TRIVET_SRC_CLI_RING_RING_NOTES_H_

#include <cstdint>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>

#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_command.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class RingNotes {
 public:
  // Both arguments must outlive this object.
  RingNotes(const RingCommand& command, std::ostream& out)
      : command_(command), out_(out) {}

  // `members` has the command line's options applied.
  void CheckMembers(const MembersFile& members);
  void CheckRings(const HashRing& ring, const std::optional<HashRing>& changed);

  // `line` is the key's line in the file of keys, or 0 for --key.
  void CheckKey(std::string_view key, uint64_t line);
  void EndKeys();  // After the last key.

 private:
  void CheckOptions(const MembersFile& members);
  void CheckChange(const MembersFile& members);
  void CheckRing(const HashRing& ring, const char* which);
  void Print(const std::string& text);

  const RingCommand& command_;
  std::ostream& out_;
  std::set<std::string_view> key_warnings_;  // Each is printed once.
  bool has_key_line_ = false;
  bool has_short_hash_ = false;
  bool has_tag_ = false;
  // True unless the members file's hash tag is overridden by --hash-tag.
  bool is_tag_from_file_ = false;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_NOTES_H_

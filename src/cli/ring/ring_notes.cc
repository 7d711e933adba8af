// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_notes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/node_checker.h"
#include "src/cli/ring/ring_command.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "src/ring/compatible_placement.h"
#include "src/ring/shares.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/hash_tag.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Returns a warning if the line looks like a mistake, or null. The line is used
// unchanged in either case, because a key may contain any bytes.
const char* KeyWarning(std::string_view key, bool is_first) {
  if (key.empty()) return "is empty";
  if (!IsUtf8Text(key)) return "is not UTF-8";
  if (key.find('\r') != key.npos) return "has a carriage return without LF";
  if (key.find_first_of(",;\t") != key.npos) return "has a column separator";
  if (key.find_first_of("\"'`") == 0 || key.substr(0, 3) == "\u201C") {
    return "starts with a quote";
  }
  if (key.front() == ' ' || key.back() == ' ') return "has blanks around it";
  if (HasInvisibleCharacter(key)) return "has an invisible character";
  for (const char* const heading : {"key", "keys", "id"}) {
    if (is_first && absl::EqualsIgnoreCase(internal::Sv(key), heading)) {
      return "looks like a heading";
    }
  }
  return nullptr;
}

}  // namespace

void RingNotes::Print(const std::string& text) {
  out_ << "trivet: note: " << text << "\n";
}

void RingNotes::CheckMembers(const MembersFile& members) {
  for (const std::string& note : members.notes) {
    Print(absl::StrCat(command_.members_file, ": ", note));
  }
  is_tag_from_file_ = members.hash_tag == command_.hash_tag;
  if (command_.even > 0 && internal::IsCompatible(members.options.placement) &&
      members.options.placement != Placement::kEnvoy &&
      members.options.placement != Placement::kKetamaUnweighted) {
    Print(
        "the other program has 160 points a node; with another number, the "
        "owners no longer match it");
  }
  CheckOptions(members);
  CheckChange(members);
}

void RingNotes::CheckOptions(const MembersFile& members) {
  const HashRingOptions& options = members.options;
  const std::string placement = NameOf(options.placement);
  if (members.written_for && members.written_for != options.placement) {
    Print(absl::StrCat(
        "the file lists servers of ",
        members.written_for == Placement::kNginx ? "nginx" : "twemproxy",
        ", but the placement is ", placement, "; to match it, use --placement ",
        NameOf(*members.written_for)));
  } else if (members.written_for == Placement::kTwemproxy &&
             !members.is_whole_pool && command_.key_hash.empty()) {
    Print(
        "these owners are for twemproxy's default hash; if the pool sets "
        "another, add --key-hash, or pass the whole nutcracker.yml");
  }
  for (const NumberOption& option : kNumberOptions) {
    const bool is_given =
        options.*option.member != HashRingOptions().*option.member ||
        std::any_of(command_.numbers.begin(), command_.numbers.end(),
                    [&](const auto& n) { return n.first == option.member; });
    const NumberOption* const used = SizeOptionOf(options.placement);
    const bool is_vnodes = &option == SizeOptionOf(Placement::kTrivet);
    const Placement own = &option == SizeOptionOf(Placement::kEven)
                              ? Placement::kEven
                              : Placement::kEnvoy;
    if (!is_given || (is_vnodes ? &option == used : own == options.placement))
      continue;
    if (used == nullptr) {
      Print(absl::StrCat(option.flag, " has no effect with the placement ",
                         placement));
      continue;
    }
    Print(absl::StrCat(option.flag, " (", option.name,
                       ") has no effect with the placement ", placement,
                       is_vnodes ? "; use " : "; it is for --placement ",
                       is_vnodes ? used->flag : NameOf(own)));
  }
  has_short_hash_ = options.key_hash == KeyHash::kCrc32;
  if (has_short_hash_) {
    Print(
        "the hash crc32 has only 15 bits, so its keys lie at the very start of "
        "the circle; twemproxy's crc32a covers all of it");
  }
  if (absl::EndsWith(options.secret, "\n")) {
    Print(command_.secret_file +
          ": the line end is part of the secret; remove it unless your program "
          "uses it too");
  }
}

void RingNotes::CheckChange(const MembersFile& members) {
  NodeChecker checker;
  if (!command_.added.empty()) {
    for (const RingNode& node : members.nodes) checker.Check(node);
  }
  for (const std::string& text : command_.added) {
    const absl::StatusOr<RingNode> node = ParseMember(text);
    if (!node.ok()) continue;
    const absl::StatusOr<MembersFile> in_file = ParseMembers(text);
    if (!in_file.ok() || in_file->nodes[0] != *node || in_file->written_for) {
      Print(absl::StrCat("--add takes the id ", Brief(node->id),
                         " literally; its form is 'id [weight [zone]]'"));
    }
    checker.ForgetDoubts();
    for (const std::string& doubt : checker.Check(*node)) {
      Print("--add: " + doubt);
    }
  }
  std::set<std::string> reweighted;
  for (const std::string& text : command_.reweighted) {
    const absl::StatusOr<RingNode> node = ParseWeight(text);
    if (!node.ok()) continue;
    if (const std::string doubt = PortDoubt(*node); !doubt.empty()) {
      Print("--reweight: " + doubt);
    }
    if (!reweighted.insert(node->id).second) {
      Print(absl::StrCat("--reweight names ", Brief(node->id),
                         " twice; the last weight applies"));
    }
  }
}

void RingNotes::CheckRing(const HashRing& ring, const char* which) {
  const std::vector<double> shares = ring.Shares();
  const auto idle = std::find(shares.begin(), shares.end(), 0.0);
  const auto idle_count =
      static_cast<size_t>(std::count(idle, shares.end(), 0.0));
  if (idle_count > 0) {
    const RingNode& node =
        ring.nodes()[static_cast<size_t>(idle - shares.begin())];
    Print(absl::StrCat("node ", Brief(node.id), " owns no keys", which, " (",
                       idle_count, " of ", shares.size(), " nodes own none); ",
                       has_short_hash_ ? "use another hash"
                       : internal::HasEqualArcs(ring)
                           ? "raise its weight or --arc-bits"
                           : "raise its weight or the number of points"));
  }
  if (command_.replicas > shares.size() - idle_count) {
    Print(absl::StrCat("--replicas is ", command_.replicas, ", but only ",
                       shares.size() - idle_count, " nodes own keys", which));
  }
}

void RingNotes::CheckRings(const HashRing& ring,
                           const std::optional<HashRing>& changed) {
  CheckRing(ring, "");
  if (changed.has_value()) {
    CheckRing(*changed, " after the change");
    if (changed->Fingerprint() == ring.Fingerprint()) {
      Print("the change leaves every node as it is");
    }
  }
  if (command_.replicas == 1) {
    if (command_.zones)
      Print("--zones has no effect without --replicas 2 or more");
    return;
  }
  if (command_.format == RingCommand::kSvg) {
    Print(
        "--svg draws only the first copy of each key; the table and --json "
        "show the shares of all --replicas");
  }
  std::set<std::string_view> zones;
  const RingNode* without_zone = nullptr;
  for (const HashRing* of : {&ring, changed ? &*changed : &ring}) {
    for (const RingNode& node : of->nodes()) {
      zones.insert(node.zone);
      if (node.zone.empty()) without_zone = &node;
    }
  }
  if (!command_.zones) {
    if (zones.size() > 1) {
      Print(
          "the nodes have zones, but --replicas ignores them without --zones");
    }
  } else if (zones.size() == 1) {
    Print(
        "--zones has no effect, because all nodes are in one zone; a member "
        "is 'id weight zone'");
  } else if (without_zone != nullptr) {
    Print(absl::StrCat("node ", Brief(without_zone->id),
                       " has no zone; --zones counts all such nodes as one "
                       "zone"));
  }
}

void RingNotes::CheckKey(std::string_view key, uint64_t line) {
  has_key_line_ = has_key_line_ || line > 0;
  const auto print = [&](const char* warning) {
    if (warning == nullptr || !key_warnings_.insert(warning).second) return;
    Print(line == 0
              ? absl::StrCat("--key ", warning,
                             "; the whole value is the key: ", Brief(key))
              : absl::StrCat(command_.keys_file, ": line ", line, " ", warning,
                             "; the whole line is the key: ", Brief(key)));
  };
  print(KeyWarning(key, line == 1));
  const std::string& tag = command_.hash_tag;
  if (!tag.empty()) {
    has_tag_ = has_tag_ || HashTagOf(key, tag[0], tag[1]) != key;
  } else if (HashTagOf(key) != key) {
    print("has a hash tag, which counts only with --hash-tag '{}'");
  }
}

void RingNotes::EndKeys() {
  if (!command_.keys_file.empty() && !has_key_line_) {
    Print(command_.keys_file + ": the file has no keys");
  } else if (!is_tag_from_file_ && !has_tag_) {
    Print(absl::StrCat("--hash-tag ", Brief(command_.hash_tag),
                       " has no effect, because no key has such a tag"));
  }
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

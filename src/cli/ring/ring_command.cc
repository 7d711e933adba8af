// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_command.h"

#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/input.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_keys.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/ring/ring_report.h"
#include "src/cli/text.h"
#include "src/cli/text_decoder.h"
#include "src/internal/strings.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Reads the members file and applies the command line's ring options.
absl::StatusOr<MembersFile> LoadMembers(const RingCommand& command) {
  const absl::StatusOr<std::string> text = ReadInput(command.members_file);
  if (!text.ok()) return text.status();
  absl::StatusOr<MembersFile> members = ParseMembers(*text);
  if (!members.ok()) return PrefixError(command.members_file, members.status());

  HashRingOptions& options = members->options;
  if (!command.placement.empty()) {
    const std::optional<Placement> placement = PlacementOf(command.placement);
    if (!placement.has_value())
      return absl::InvalidArgumentError(
          absl::StrCat("unknown placement ", Brief(command.placement)));
    options.placement = *placement;
  }
  for (const auto& [member, number] : command.numbers) options.*member = number;
  if (!command.secret_file.empty()) {
    absl::StatusOr<std::string> secret = ReadInput(command.secret_file);
    if (!secret.ok()) return secret.status();
    if (secret->empty())
      return PrefixError(command.secret_file,
                         absl::InvalidArgumentError("the secret is empty"));
    options.secret = *std::move(secret);
  }
  return members;
}

bool Changes(const RingCommand& command) {
  return !command.removed.empty() || !command.added.empty() ||
         !command.reweighted.empty();
}

// Returns `ring` with --remove, --add and --reweight applied.
absl::StatusOr<HashRing> Changed(const HashRing& ring,
                                 const RingCommand& command) {
  HashRing::Builder builder(ring);
  std::map<std::string, std::string> zones;
  for (const RingNode& node : ring.nodes()) zones[node.id] = node.zone;
  for (const std::string& id : command.removed) builder.Remove(id);
  for (const std::string& text : command.added) {
    absl::StatusOr<RingNode> node = ParseMember(text);
    if (!node.ok()) return PrefixError("--add", node.status());
    zones[node->id] = node->zone;
    builder.Add(*std::move(node));
  }
  for (const std::string& text : command.reweighted) {
    absl::StatusOr<RingNode> node = ParseWeight(text);
    if (!node.ok()) return PrefixError("--reweight", node.status());
    node->zone = zones[node->id];  // Build rejects an unknown id.
    builder.Set(*std::move(node));
  }
  absl::StatusOr<HashRing> changed = builder.Build();
  if (!changed.ok()) return PrefixError("the change", changed.status());
  return changed;
}

// Returns a warning if the line looks like a mistake, or null. The line is used
// unchanged in either case, because a key may contain any bytes.
const char* KeyWarning(std::string_view key, bool is_first) {
  if (key.empty()) return nullptr;
  if (LooksLikeUtf16(key)) return "looks like UTF-16 without a byte-order mark";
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

absl::Status LookUpKeys(const RingCommand& command, const HashRing& ring,
                        const std::optional<HashRing>& changed,
                        std::ostream& out, std::ostream& notes) {
  const KeyFormat format = {command.replicas, command.zones,
                            command.format == RingCommand::kJson};
  KeyPrinter printer(ring, changed, format, out);
  for (const std::string& key : command.keys) printer.Print(key);
  if (!command.keys_file.empty()) {
    uint64_t line = 0;
    std::set<std::string_view> noted;
    const absl::Status status =
        ReadLines(command.keys_file, [&](std::string_view key) {
          const char* const warning = KeyWarning(key, ++line == 1);
          if (warning != nullptr && noted.insert(warning).second) {
            notes << "trivet: note: " << command.keys_file << ": line " << line
                  << " " << warning
                  << "; the whole line is the key: " << Brief(key) << "\n";
          }
          printer.Print(key);
          return out.good();  // Stop after a write error.
        });
    if (!status.ok()) return status;
  }
  printer.End();
  return absl::OkStatus();
}

}  // namespace

absl::Status RunRingCommand(const RingCommand& command, std::ostream& out,
                            std::ostream& notes) {
  if (command.replicas == 0)
    return absl::InvalidArgumentError("--replicas is 0; it must be at least 1");
  absl::StatusOr<MembersFile> members = LoadMembers(command);
  if (!members.ok()) return members.status();
  for (const std::string& note : members->notes) {
    notes << "trivet: note: " << command.members_file << ": " << note << "\n";
  }
  for (const std::string& text : command.added) {
    const absl::StatusOr<RingNode> node = ParseMember(text);
    const absl::StatusOr<MembersFile> in_file = ParseMembers(text);
    if (!node.ok() || (in_file.ok() && in_file->nodes[0] == *node)) continue;
    notes << "trivet: note: --add takes the id " << Brief(node->id)
          << " literally; its form is 'id [weight [zone]]'\n";
  }
  HashRing::Builder builder(members->options);
  for (RingNode& node : members->nodes) builder.Add(std::move(node));
  const absl::StatusOr<HashRing> ring = builder.Build();
  if (!ring.ok()) return ring.status();
  std::optional<HashRing> changed;
  if (Changes(command)) {
    const absl::StatusOr<HashRing> after = Changed(*ring, command);
    if (!after.ok()) return after.status();
    changed.emplace(*after);
  }

  if (!command.keys.empty() || !command.keys_file.empty())
    return LookUpKeys(command, *ring, changed, out, notes);
  RingReport report = {members->options, RingView(*ring), {}, command.arcs};
  if (changed.has_value()) {
    report.change.emplace(*ring, *changed, command.replicas,
                          command.zones ? ReplicaPolicy::kPreferZones
                                        : ReplicaPolicy::kPreferenceList);
  }
  switch (command.format) {
    case RingCommand::kTable:
      PrintTable(report, out);
      break;
    case RingCommand::kJson:
      PrintJson(report, out);
      break;
    case RingCommand::kSvg:
      PrintSvg(report, out);
      break;
  }
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

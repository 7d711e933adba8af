// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_command.h"

#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/cli/input.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_even.h"
#include "src/cli/ring/ring_keys.h"
#include "src/cli/ring/ring_notes.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/ring/ring_report.h"
#include "src/cli/text.h"
#include "src/ring/compatible_placement.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Reads the members file and applies the command line's ring options.
absl::StatusOr<MembersFile> LoadMembers(const RingCommand& command) {
  const RingOverrides overrides = {
      PlacementOf(command.placement), command.numbers,
      KeyHashNamed(command.key_hash), command.pool, command.removed};
  if (!command.placement.empty() && !overrides.placement.has_value()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown placement ", Brief(command.placement)));
  }
  absl::StatusOr<std::string> text = ReadInput(command.members_file);
  if (!text.ok()) return text.status();
  absl::StatusOr<MembersFile> members =
      ParseMembers(*std::move(text), &overrides);
  if (!members.ok()) return PrefixError(command.members_file, members.status());

  HashRingOptions& options = members->options;
  options = overrides.AppliedTo(options);
  if (!command.key_hash.empty() && !internal::IsKetama(options.placement)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--key-hash needs a ketama placement, but the placement is ",
        NameOf(options.placement),
        "; for twemproxy, add --placement twemproxy"));
  }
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

// Frees `nodes` first, because Build copies every id and zone once more.
absl::StatusOr<HashRing> BuildRing(const HashRingOptions& options,
                                   std::vector<RingNode> nodes) {
  HashRing::Builder builder(options);
  for (RingNode& node : nodes) builder.Add(std::move(node));
  nodes = std::vector<RingNode>();
  return builder.Build();
}

bool Changes(const RingCommand& command) {
  return !command.removed.empty() || !command.added.empty() ||
         !command.reweighted.empty();
}

// Returns `ring` with --remove, --add and --reweight applied.
absl::StatusOr<HashRing> Changed(const HashRing& ring,
                                 const RingCommand& command) {
  HashRing::Builder builder(ring);
  std::map<std::string, std::string> zones;  // Of the nodes to reweight.
  std::vector<RingNode> reweighted;
  for (const std::string& text : command.reweighted) {
    absl::StatusOr<RingNode> node = ParseWeight(text);
    if (!node.ok()) return PrefixError("--reweight", node.status());
    zones[node->id] = "";
    reweighted.push_back(*std::move(node));
  }
  for (const RingNode& node : ring.nodes()) {
    if (zones.count(node.id) > 0) zones[node.id] = node.zone;
  }
  for (const std::string& id : command.removed) builder.Remove(id);
  for (const std::string& text : command.added) {
    absl::StatusOr<RingNode> node = ParseMember(text);
    if (!node.ok()) return PrefixError("--add", node.status());
    zones[node->id] = node->zone;
    builder.Add(*std::move(node));
  }
  for (RingNode& node : reweighted) {
    node.zone = zones[node.id];  // Build rejects an unknown id.
    builder.Set(std::move(node));
  }
  absl::StatusOr<HashRing> changed = builder.Build();
  if (!changed.ok()) return PrefixError("the change", changed.status());
  return changed;
}

absl::Status LookUpKeys(const RingCommand& command, const HashRing& ring,
                        const std::optional<HashRing>& changed,
                        std::ostream& out, RingNotes& notes) {
  const KeyFormat format = {command.replicas, command.zones,
                            command.format == RingCommand::kJson,
                            command.hash_tag};
  KeyPrinter printer(ring, changed, format, out);
  for (const std::string& key : command.keys) {
    notes.CheckKey(key, 0);
    printer.Print(key);
  }
  if (!command.keys_file.empty()) {
    uint64_t line = 0;
    const absl::Status status =
        ReadLines(command.keys_file, [&](std::string_view key) {
          notes.CheckKey(key, ++line);
          printer.Print(key);
          return out.good();  // Stop after a write error.
        });
    if (!status.ok()) return status;
  }
  printer.End();
  notes.EndKeys();
  return absl::OkStatus();
}

}  // namespace

absl::Status RunRingCommand(const RingCommand& given, std::ostream& out,
                            std::ostream& notes) {
  RingCommand command = given;
  if (command.replicas == 0)
    return absl::InvalidArgumentError("--replicas is 0; it must be at least 1");
  if (!command.hash_tag.empty() && command.hash_tag.size() != 2) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--hash-tag ", Brief(command.hash_tag), " has ",
        command.hash_tag.size(),
        " bytes; it must have the 2 that enclose a tag, such as '{}'"));
  }
  absl::StatusOr<MembersFile> members = LoadMembers(command);
  if (!members.ok()) return members.status();
  if (command.hash_tag.empty()) command.hash_tag = members->hash_tag;
  for (std::string& text : command.added) text = InPlainForm(text, *members);
  RingNotes checks(command, notes);
  checks.CheckMembers(*members);
  const absl::StatusOr<HashRing> ring =
      BuildRing(members->options, std::move(members->nodes));
  if (!ring.ok()) return ring.status();
  if (command.even > 0) {
    return PrintEvenRing(*ring, members->options, command.even,
                         command.format == RingCommand::kJson, out);
  }
  std::optional<HashRing> changed;
  if (Changes(command)) {
    const absl::StatusOr<HashRing> after = Changed(*ring, command);
    if (!after.ok()) return after.status();
    changed.emplace(*after);
  }
  checks.CheckRings(*ring, changed);

  if (!command.keys.empty() || !command.keys_file.empty())
    return LookUpKeys(command, *ring, changed, out, checks);
  const ReplicaPolicy policy = command.zones ? ReplicaPolicy::kPreferZones
                                             : ReplicaPolicy::kPreferenceList;
  RingReport report = {members->options,
                       RingView(*ring, command.replicas, policy),
                       {},
                       command.arcs};
  if (changed.has_value()) {
    report.change.emplace(*ring, *changed, command.replicas, policy);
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

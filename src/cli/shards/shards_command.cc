// SPDX-License-Identifier: Apache-2.0

#include "src/cli/shards/shards_command.h"

#include <sys/poll.h>

#include <algorithm>
#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/shards/report_text.h"
#include "src/cli/text.h"
#include "src/facades/urls/stores.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/host/completion.h"
#include "trivet/shards/shard_report.h"
#include "trivet/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr int kDrainPollMs = 500;

bool HasNoShards(const ShardReport& report, const std::string& id) {
  return std::none_of(
             report.nodes.begin(), report.nodes.end(),
             [&](const ShardReport::Member& node) {
               return node.id == id &&
                      (node.copies > 0 || (node.is_live && node.weight > 0));
             }) &&
         std::none_of(report.moves.begin(), report.moves.end(),
                      [&](const auto& move) { return move.to == id; });
}

// Prints the node's notes whenever they change.
absl::Status AwaitDrain(const ShardRouter& router, const std::string& id,
                        std::ostream& out) {
  for (std::string shown; out; poll(nullptr, 0, kDrainPollMs)) {
    const absl::StatusOr<ShardReport> report = router.Diagnose(kFuture).get();
    if (!report.ok()) return report.status();
    if (HasNoShards(*report, id)) break;
    std::string text;
    for (const ShardReport::Note& note : report->notes) {
      if (note.node == id && (note.kind == "drain" || note.kind == "no_status"))
        text = Shown(id) + ": " + NoteText(note.text) + "\n";
    }
    if (text.empty())
      return absl::AbortedError("the drain of " + Shown(id) + " was lifted");
    if (text != shown) out << (shown = text) << std::flush;
  }
  out << Shown(id) << " has no shards left, and can be stopped.\n";
  return absl::OkStatus();
}

absl::Status ShowStatus(const ShardRouter& router, bool json,
                        std::ostream& out) {
  const absl::StatusOr<ShardReport> report = router.Diagnose(kFuture).get();
  if (report.ok()) (json ? PrintShardsJson : PrintShardsText)(*report, out);
  return report.status();
}

}  // namespace

absl::Status RunShards(ShardsVerb verb, const ShardsCommand& command,
                       std::ostream& out) {
  if (absl::Status found = internal::CheckStoreExists(command.url); !found.ok())
    return found;
  const auto store = OpenVersionedStore(command.url);
  if (!store.ok()) return store.status();
  const ShardRouter router(store->get(), command.table);
  if (verb == ShardsVerb::kStatus) return ShowStatus(router, command.json, out);

  const std::string& id = command.id;
  absl::Status status =
      verb == ShardsVerb::kAccept
          ? router.AcceptDisk(id, kFuture).get()
          : router.SetDrained(id, verb == ShardsVerb::kDrain, kFuture).get();
  if (!status.ok()) return status;
  if (command.wait) return AwaitDrain(router, id, out);
  out << Shown(id)
      << (verb == ShardsVerb::kAccept ? " will join once with the disk it has, "
                                        "if it is running and waiting now"
          : verb == ShardsVerb::kDrain
              ? " will hand over its shards"
              : " is not drained, and will have its own weight")
      << "; `trivet shards status` shows the progress.\n";
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/cli/shards/shards_command.h"

#include <sys/poll.h>

#include <algorithm>
#include <cstdint>
#include <future>
#include <ostream>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/backends/stores.h"
#include "src/cli/shards/report_text.h"
#include "src/cli/text.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr int kPollMs = 500;

bool HasNoShards(const ShardReport& report, const std::string& id) {
  return report.waiting_for.empty() &&
         std::none_of(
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
  for (std::string shown; out; poll(nullptr, 0, kPollMs)) {
    const absl::StatusOr<ShardReport> report = router.Diagnose(kFuture).get();
    if (absl::IsUnavailable(report.status())) {  // The drain goes on.
      const std::string text =
          "waiting: " + NoteText(std::string(report.status().message())) + "\n";
      if (text != shown) out << (shown = text) << std::flush;
      continue;
    }
    if (!report.ok()) return report.status();
    if (!report->alarm.empty()) return absl::DataLossError(report->alarm);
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
  return absl::OkStatus();
}

// Tests whether the store accepts writes, because nodes cannot report that the
// store refuses theirs. The test write expects a register that never exists, so
// it changes nothing.
absl::Status CheckStoreHasRoom(VersionedStore* store,
                               const std::string& table) {
  std::promise<absl::Status> refusal;
  store->CompareAndSet(table + "/none", /*expected_version=*/1, "",
                       [&](const absl::StatusOr<uint64_t>& result) {
                         refusal.set_value(result.status());
                       });
  const absl::Status status = refusal.get_future().get();
  return absl::IsResourceExhausted(status) ? status : absl::OkStatus();
}

absl::Status ShowStatus(VersionedStore* store, const ShardsCommand& command,
                        std::ostream& out) {
  absl::StatusOr<ShardReport> report =
      ShardRouter(store, command.table).Diagnose(kFuture).get();
  if (!report.ok()) return report.status();
  const absl::Status room = CheckStoreHasRoom(store, command.table);
  for (const ShardReport::Member& node : report->nodes) {
    if (room.ok() || !node.is_live) continue;
    report->notes.push_back(
        {node.id, "store_full",
         absl::StrCat("cannot serve or report while the store is full: ",
                      room.message())});
  }
  (command.json ? PrintShardsJson : PrintShardsText)(*report, out);
  return absl::OkStatus();
}

// Repeats `attempt` while it fails with an error that `may_pass` accepts as
// temporary. Prints each new error.
absl::Status Repeat(absl::FunctionRef<absl::Status()> attempt,
                    absl::FunctionRef<bool(const absl::Status&)> may_pass,
                    std::ostream& out) {
  for (absl::Status shown;; poll(nullptr, 0, kPollMs)) {
    absl::Status status = attempt();
    if (status.ok() || !may_pass(status) || !out) return status;
    if (status != shown)
      out << "waiting: " << NoteText(std::string(status.message())) << "\n"
          << std::flush;
    shown = std::move(status);
  }
}

absl::Status Create(const ShardRouter& router, const ShardsCommand& command,
                    std::ostream& out) {
  absl::Status status = router.Create(command.layout, kFuture).get();
  if (status.ok())
    out << "created " << Shown(command.table)
        << "; start its nodes with shards=" << command.layout.shards
        << " and replicas=" << command.layout.replicas << ".\n";
  return status;
}

absl::Status Recover(ShardRouter router, const ShardsCommand& command,
                     std::ostream& out) {
  // Nodes that have just started need a moment to raise the alarm.
  constexpr int kPollsForAlarm = 20;
  for (int i = 0; command.wait && i < kPollsForAlarm;
       ++i, poll(nullptr, 0, kPollMs)) {
    router.Refresh(kFuture).wait();
    if (!router.Report().alarm.empty() || !command.recovery.cluster.empty())
      break;
  }
  absl::StatusOr<ShardReport> report;
  const auto executor = ThreadExecutor::Create({1});
  if (!executor.ok()) return executor.status();
  absl::Status status = Repeat(
      [&] {
        return (report = router
                             .Recover(command.recovery, executor->get(),
                                      absl::Seconds(10), kFuture)
                             .get())
            .status();
      },
      [&](const absl::Status& error) {
        return command.wait &&
               (absl::IsUnavailable(error) || absl::IsAborted(error));
      },
      out);
  if (!status.ok()) return status;
  out << "recovered; the running nodes go on by themselves.\n";
  PrintLostShards(*report, out);
  return status;
}

absl::Status ProveCopies(const ShardRouter& router,
                         const ShardsCommand& command, std::ostream& out) {
  const auto executor = ThreadExecutor::Create({1});
  if (!executor.ok()) return executor.status();
  // The nodes need two of their poll intervals to prove that they have their
  // copies. The tool does not know that interval, so it doubles the timeout
  // after each attempt that times out.
  absl::Duration timeout = 4 * ShardOptions().poll;
  return Repeat(
      [&] {
        return router.CanStop(command.id, executor->get(), timeout, kFuture)
            .get();
      },
      [&](const absl::Status& error) {
        if (absl::IsDeadlineExceeded(error)) timeout *= 2;
        return command.wait && (absl::IsDeadlineExceeded(error) ||
                                absl::IsFailedPrecondition(error) ||
                                absl::IsUnavailable(error));
      },
      out);
}

absl::Status CanStop(const ShardRouter& router, const ShardsCommand& command,
                     std::ostream& out) {
  absl::Status status = ProveCopies(router, command, out);
  if (status.ok())
    out << Shown(command.id) << " can be stopped, and its disk replaced.\n";
  return status;
}

// Prints `change` if `order`, the result of requesting that change, is OK.
absl::Status Announce(absl::Status order, const std::string& change,
                      std::ostream& out) {
  if (order.ok())
    out << change << "; `trivet shards status` shows the progress.\n";
  return order;
}

absl::Status SetCopies(const ShardRouter& router, uint32_t copies,
                       std::ostream& out) {
  const auto executor = ThreadExecutor::Create({1});
  if (!executor.ok()) return executor.status();
  return Announce(
      router.SetCopies(copies, executor->get(), absl::Minutes(1), kFuture)
          .get(),
      absl::StrCat("the number of copies is now ", copies), out);
}

absl::Status Drain(const ShardRouter& router, const ShardsCommand& command,
                   std::ostream& out) {
  absl::Status status =
      router.SetDrained(command.id, /*is_drained=*/true, kFuture).get();
  if (!command.wait)
    return Announce(std::move(status),
                    Shown(command.id) + " will hand over its shards", out);
  if (status.ok()) status = AwaitDrain(router, command.id, out);
  if (!status.ok()) return status;
  // Ask the nodes that now have the shards to prove that they have their
  // copies, because those nodes may have died unnoticed.
  status = ProveCopies(router, command, out);
  if (absl::IsUnimplemented(status) || absl::IsNotFound(status))
    status = absl::OkStatus();  // CanStop cannot get a proof in these cases.
  if (status.ok())
    out << Shown(command.id) << " has no shards left, and can be stopped.\n";
  return status;
}

}  // namespace

absl::Status RunShards(ShardsVerb verb, const ShardsCommand& command,
                       std::ostream& out) {
  if (verb != ShardsVerb::kCreate) {
    if (absl::Status found = internal::CheckStoreExists(command.url);
        !found.ok())
      return found;
  }
  const auto store = OpenVersionedStore(command.url);
  if (!store.ok()) return store.status();
  const ShardRouter router(store->get(), command.table);
  const std::string id = Shown(command.id);
  switch (verb) {
    case ShardsVerb::kCreate:
      return Create(router, command, out);
    case ShardsVerb::kRecover:
      return Recover(router, command, out);
    case ShardsVerb::kCanStop:
      return CanStop(router, command, out);
    case ShardsVerb::kDrain:
      return Drain(router, command, out);
    case ShardsVerb::kUndrain:
      return Announce(
          router.SetDrained(command.id, /*is_drained=*/false, kFuture).get(),
          id + " is not drained, and will have its own weight", out);
    case ShardsVerb::kAccept:
      return Announce(router.AcceptDisk(command.id, kFuture).get(),
                      id + " will join once with the disk it has, if it is "
                           "running and waiting now, and serve the lost shards",
                      out);
    case ShardsVerb::kSetCopies:
      return SetCopies(router, command.layout.replicas, out);
    case ShardsVerb::kStatus:
      break;
  }
  return ShowStatus(store->get(), command, out);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

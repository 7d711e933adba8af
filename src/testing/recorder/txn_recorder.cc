// SPDX-License-Identifier: Apache-2.0

#include "src/testing/recorder/txn_recorder.h"

#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "src/testing/recorder/script.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "src/txn/step_hook.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

template <typename T>
void AppendAll(std::vector<T>&& from, std::vector<T>* to) {
  to->insert(to->end(), std::make_move_iterator(from.begin()),
             std::make_move_iterator(from.end()));
}

// Merges `from` into `to`, as if the step had written to `to` directly.
void AppendCommon(TxnEffects&& from, TxnEffects* to) {
  AppendAll(std::move(from.writes), &to->writes);
  AppendAll(std::move(from.messages), &to->messages);
  if (from.trim_before != 0) to->trim_before = from.trim_before;
  if (from.stopped.has_value()) to->stopped = std::move(from.stopped);
  if (!from.loss.empty()) to->loss = std::move(from.loss);
}

void Append(CoordinatorMachine::Effects&& from,
            CoordinatorMachine::Effects* to) {
  AppendAll(std::move(from.finished), &to->finished);
  AppendAll(std::move(from.refused), &to->refused);
  AppendAll(std::move(from.released), &to->released);
  AppendCommon(std::move(from), to);
}

void Append(ParticipantMachine::Effects&& from,
            ParticipantMachine::Effects* to) {
  AppendAll(std::move(from.prepares), &to->prepares);
  AppendAll(std::move(from.applies), &to->applies);
  if (from.list_prepared) to->list_prepared = true;
  AppendCommon(std::move(from), to);
}

template <typename Machine, typename Options>
StepHook<Machine> StartRecording(const RoleIdentity& self,
                                 const Options& options, uint64_t jitter_seed,
                                 const std::vector<LoggedRecord>& recovered,
                                 const PeerTable& table) {
  auto writer =
      ScriptWriter::Start(self, options, jitter_seed, recovered, table);
  if (writer == nullptr) return nullptr;
  return [writer = std::move(writer)](Machine* machine, MonotonicTime now,
                                      typename Machine::Event&& event,
                                      typename Machine::Effects* effects,
                                      const SharedPeers& peers) {
    peers.Read(
        [&](const PeerTable& names) { writer->Happens(now, event, names); });
    typename Machine::Effects own;
    machine->Step(now, std::move(event), &own);
    peers.Read([&](const PeerTable& names) {
      writer->LedTo(own, machine->NextWakeup(), names);
    });
    Append(std::move(own), effects);
  };
}

}  // namespace

void InstallTxnRecorder() {
  StepHooksOfThisThread() = {
      StartRecording<CoordinatorMachine, CoordinatorOptions>,
      StartRecording<ParticipantMachine, ParticipantOptions>};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

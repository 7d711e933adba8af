// SPDX-License-Identifier: Apache-2.0
//
// Scripts: a state machine's input events and effects, as text.
//
//   receive bank#1 PrepareRequest id=bank#1/1.7 horizon=1.7 work="credit 40"
//   ----
//   prepare id=bank#1/1.7 work="credit 40"
//
// tests/txn/script_runner.h defines the language; it reads the part above the
// dashes and produces the part below. ScriptWriter records both parts from a
// running driver, so that a simulated run can be replayed on the machine alone.
//
// Names are not escaped. A name with a space, a quote, '=' or ',' cannot be
// read back.
//
// Thread safety: the functions are thread-safe; ScriptWriter is
// thread-compatible.

#ifndef TRIVET_SRC_TESTING_RECORDER_SCRIPT_H_
#define TRIVET_SRC_TESTING_RECORDER_SCRIPT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "src/testing/recorder/transcript.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Formats effects, one per line.
TRIVET_EXPORT std::string ScriptOf(const CoordinatorMachine::Effects& effects,
                                   const PeerTable& peers);
TRIVET_EXPORT std::string ScriptOf(const ParticipantMachine::Effects& effects,
                                   const PeerTable& peers);
TRIVET_EXPORT std::string ScriptOfWakeup(MonotonicTime wakeup,
                                         MonotonicTime now);

// Formats an input event of the machine `self` as one line.
TRIVET_EXPORT std::string ScriptOf(const CoordinatorMachine::Event& event,
                                   MonotonicTime now, PeerId self,
                                   const PeerTable& peers);
TRIVET_EXPORT std::string ScriptOf(const ParticipantMachine::Event& event,
                                   MonotonicTime now, PeerId self,
                                   const PeerTable& peers);

// Calls visit(name, field) for each option that the machine uses.
template <typename Options, typename Visit>
void VisitOptions(Options& options, Visit visit) {
  if constexpr (std::is_same_v<std::remove_const_t<Options>,
                               CoordinatorOptions>) {
    visit("resend_min", options.resend_min);
    visit("resend_max", options.resend_max);
    visit("max_branches", options.max_branches);
  } else {
    visit("inquire_min", options.inquire_min);
    visit("inquire_max", options.inquire_max);
    visit("apply_retry_min", options.apply_retry_min);
    visit("apply_retry_max", options.apply_retry_max);
    visit("horizon_delay", options.horizon_delay);
    visit("orphan_scan", options.orphan_scan);
  }
  visit("max_in_flight", options.max_in_flight);
  visit("max_work_bytes", options.max_work_bytes);
}

// Writes the script of one machine to a transcript.
class TRIVET_EXPORT ScriptWriter {
 public:
  // Takes the arguments of the machine's constructor. Returns nullptr if
  // recording is off.
  static std::unique_ptr<ScriptWriter> Start(
      const RoleIdentity& self, const CoordinatorOptions& options,
      uint64_t jitter_seed, const std::vector<LoggedRecord>& recovered,
      const PeerTable& peers);
  static std::unique_ptr<ScriptWriter> Start(
      const RoleIdentity& self, const ParticipantOptions& options,
      uint64_t jitter_seed, const std::vector<LoggedRecord>& recovered,
      const PeerTable& peers);

  // Call before the step, so that a step that crashes is recorded too.
  template <typename Event>
  void Happens(MonotonicTime now, const Event& event, const PeerTable& peers) {
    AddCommand(now, ScriptOf(event, now, self_, peers), peers);
  }

  // Call after the step.
  template <typename Effects>
  void LedTo(const Effects& effects, MonotonicTime wakeup,
             const PeerTable& peers) {
    AddEffects(ScriptOf(effects, peers), wakeup);
  }

 private:
  ScriptWriter(std::unique_ptr<Transcript> transcript, PeerId self)
      : transcript_(std::move(transcript)), self_(self) {}

  template <typename Options>
  static std::unique_ptr<ScriptWriter> StartAs(
      const char* role, const RoleIdentity& self, const Options& options,
      uint64_t jitter_seed, const std::vector<LoggedRecord>& recovered,
      const PeerTable& peers);

  std::string NewNames(const PeerTable& peers);
  void AddCommand(MonotonicTime now, std::string command,
                  const PeerTable& peers);
  void AddEffects(const std::string& effects, MonotonicTime wakeup);

  const std::unique_ptr<Transcript> transcript_;
  const PeerId self_;
  size_t named_ = 0;                                   // Peers listed so far.
  MonotonicTime now_ = MonotonicTime::InfinitePast();  // Of the last event.
  MonotonicTime wakeup_ = MonotonicTime::InfiniteFuture();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RECORDER_SCRIPT_H_

// SPDX-License-Identifier: Apache-2.0
//
// StepHook: the seam through which the simulator records a driver's machine. In
// production there is no hook, and drivers step their machines directly.

#ifndef TRIVET_SRC_TXN_STEP_HOOK_H_
#define TRIVET_SRC_TXN_STEP_HOOK_H_

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A driver calls the hook instead of Machine::Step. The hook must call
// Machine::Step exactly once.
template <typename Machine>
using StepHook = absl::AnyInvocable<void(
    Machine* machine, MonotonicTime now, typename Machine::Event&& event,
    typename Machine::Effects* effects, const SharedPeers& peers)>;

// Makes the hook for a new machine, from the arguments of that machine's
// constructor. It may return null.
template <typename Machine, typename Options>
using StepHookFactory = StepHook<Machine> (*)(
    const RoleIdentity& self, const Options& options, uint64_t jitter_seed,
    const std::vector<LoggedRecord>& recovered, const PeerTable& peers);

struct StepHookFactories {
  StepHookFactory<CoordinatorMachine, CoordinatorOptions> coordinator = nullptr;
  StepHookFactory<ParticipantMachine, ParticipantOptions> participant = nullptr;
};

// The factories for drivers that the calling thread opens.
TRIVET_EXPORT StepHookFactories& StepHooksOfThisThread();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STEP_HOOK_H_

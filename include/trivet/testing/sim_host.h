// SPDX-License-Identifier: Apache-2.0
//
// SimHost: one machine of a Simulation, with its clock, network, disks and
// process.
//
//   struct Bank {                                  // the process
//     explicit Bank(SimHost& host) {
//       host.OnReceive("bank", [this](Envelope e) { inbox.push_back(e); });
//     }
//     std::vector<Envelope> inbox;                 // lost in a crash
//   };
//   SimHost& host = sim.AddHost("bank", [](SimHost& h) {
//     return std::make_shared<Bank>(h);            // at every start
//   });
//
// The *process* is the object that your Boot function creates at each start of
// the host. The host gives the process an executor, a transport, logs and
// stores, which are called its *ports*. The ports belong to one run of
// the process. When the process ends, its ports are disabled first: further
// calls of a port have no effect, and the process's pending tasks, callbacks
// and messages are destroyed. Then the process object is destroyed. Pointers to
// the disabled ports stay valid for the lifetime of the Simulation.
//
// Thread safety: none; everything in a Simulation runs on one thread.

#ifndef TRIVET_TESTING_SIM_HOST_H_
#define TRIVET_TESTING_SIM_HOST_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/testing/fault_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
class KeyValueStore;
}  // namespace embed
namespace internal {
class Node;
class World;
}  // namespace internal
namespace testing {

class TRIVET_EXPORT SimHost {
 public:
  // Creates the process object, at the first start and at every restart.
  // Returning nullptr means that the start failed; the start is then retried
  // within FaultOptions::restart_max.
  using Boot = absl::AnyInvocable<std::shared_ptr<void>(SimHost&)>;

  // The name of a built-in host that never crashes. Pass it to Call() as
  // `service` to simulate a server without adding a host for it.
  static constexpr std::string_view kWorld = "world";

  SimHost(const SimHost&) = delete;
  SimHost& operator=(const SimHost&) = delete;
  ~SimHost();

  // Returns the name that was passed to Simulation::AddHost.
  std::string_view name() const;

  // --- Ports of the current process -----------------------------------------
  // Returns the executor. Each host's clock has its own origin and rate.
  Executor* executor();

  // Returns the transport. It delivers each message, an Envelope, to one of the
  // hosts that have called OnReceive() for the envelope's destination.
  Transport* transport();

  // Returns a log on this host's disk. Records that are not synced yet stay in
  // a simulated page cache. If the process crashes, the cache keeps the records
  // of all successful appends, and an arbitrary prefix of the later records. If
  // the power fails, only an arbitrary prefix of the unsynced records survives.
  LogStore* log(std::string_view file);

  // Returns a log that all hosts reach over the network. A record is durable as
  // soon as the log has accepted it. An append may arrive at the log after its
  // sender has crashed.
  LogStore* shared_log(std::string_view name);

  // A store that all hosts share and reach over the network.
  VersionedStore* versioned_store();

  // Returns a store on this host's disk, for an embed::Cluster, Host or
  // ReplicatedRows. A node that you open on this store starts no thread, and
  // runs in the simulation; see src/manual/extend/testkit.md.
  //
  // The process may crash inside WriteAndSync, before or after the sync. An
  // unsynced write survives a crash. After a power loss, such a write is either
  // whole or absent. FaultOptions::crash_in_append, sync_error and disk_full
  // apply to each write, and a node's syncs take the time that sync_max and
  // slow_sync give. Reads never fail, so a test can also read the store while
  // the host is down.
  embed::KeyValueStore* key_value_store(std::string_view name);

  // Makes this process serve the address `role`: `receive` gets the envelopes
  // that are sent to that address. A null `receive` unregisters the role. A
  // host may serve several roles, and several hosts may serve the same role.
  void OnReceive(std::string role, absl::AnyInvocable<void(Envelope)> receive);

  using Reply = absl::AnyInvocable<void() &&>;

  // Simulates one remote call to the host named `service`. Use it to build your
  // own simulated clients, as SimLockBackend does.
  //
  // `act` runs on that host unless the request is lost, even if the caller has
  // crashed meanwhile. `act` calls `reply` to respond. `done` runs once on the
  // calling host, unless this process ends first. `done` gets OK, or
  // kUnavailable if no reply has arrived within `timeout`. The default
  // `timeout` is FaultOptions::call_timeout. After kUnavailable, `act` may have
  // run or may still run.
  // REQUIRES: `service` is a host's name or kWorld.
  void Call(std::string_view service,
            absl::AnyInvocable<void(Reply reply) &&> act,
            absl::AnyInvocable<void(absl::Status) &&> done,
            std::optional<absl::Duration> timeout = std::nullopt);

  // --- Custom faults --------------------------------------------------------
  // Returns true, with the given `probability`, if your mock should inject a
  // fault now. `kind` is your name for this type of fault, and must differ from
  // the names of the built-in faults. `place` tells apart several users of one
  // `kind` on this host, such as two disks.
  //
  // Like a built-in fault, your fault appears in the trace and in
  // Simulation::FaultsFired(), can be suppressed with Simulation::Mute(), and
  // never occurs after Simulation::Calm(). Its SimFault::id consists of `kind`,
  // this host, `place` and the number of earlier calls with the same `kind` and
  // `place` on this host.
  bool Strikes(std::string_view kind, double probability,
               std::string_view place = {});

  // Returns the next number of a random sequence that depends only on the seed,
  // this host, `kind` and `place`. Use it for the parameters of a custom fault,
  // such as the length of a delay. Call it whether or not the fault occurs.
  // Otherwise, suppressing one fault would skip one call, and all later faults
  // would get different numbers.
  uint64_t Draw(std::string_view kind, std::string_view place = {});

  // Marks a point where the process may crash at random, for example inside
  // your own port. The process crashes there with the probability
  // FaultOptions::crash. Set `in_append` inside an append to a log, so that
  // FaultOptions::crash_in_append applies too. Returns false if the process has
  // crashed. The calling code then keeps running, but the process's ports are
  // disabled.
  bool PassCrashPoint(bool in_append = false);

  // Returns the simulation's fault options.
  const FaultOptions& faults() const;

  // Sets the callback that runs whenever the process ends, before the process
  // object is destroyed. The callback also runs if the power fails while the
  // process is down. Use it to make your own simulated disk lose its unsynced
  // data.
  void OnStop(absl::AnyInvocable<void(bool power_loss)> on_stop);

  // --- Control --------------------------------------------------------------
  // Ends the process and disables its ports at once. If the process's own code
  // is running, the process object is destroyed after that code returns. The
  // host stays down until Restart().
  void Crash();
  // Like Crash(), but this host's logs and stores may also lose their unsynced
  // data; see log(). They are affected even if the process is already down.
  void PowerLoss();

  // Freezes the process for `span`: its tasks, callbacks and incoming messages
  // wait. The host's clock and disks keep going. The handler of a node can call
  // this method on its own host, to simulate work that takes `span`.
  void Pause(absl::Duration span);

  // Starts the process. Does nothing if the process is running, or if the host
  // is lost (see Lose).
  void Restart();

  // Ends the process permanently: the host never starts again.
  void Lose();

  // Returns whether the host is lost, so that it never starts again.
  bool IsLost() const;

  // Returns whether the host's process exists, even if it is paused.
  bool IsUp() const;

  // How often the process has been started.
  uint64_t starts() const;

 private:
  friend class ::trivet::internal::World;
  explicit SimHost(std::unique_ptr<internal::Node> node);
  const std::unique_ptr<internal::Node> node_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_SIM_HOST_H_

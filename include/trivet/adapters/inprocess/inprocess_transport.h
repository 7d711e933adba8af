// SPDX-License-Identifier: Apache-2.0
//
// InProcessTransport: a Transport between roles in the same process.
//
//   InProcessTransport net(&executor);
//   net.Register("shard-a",
//                [&](Envelope e) { shard_a.Receive(std::move(e)); });
//   net.Send({"bank", "shard-a", "..."});
//   net.Unregister("shard-a");  // From here on shard_a may be destroyed.
//
// Envelopes are delivered on the executor, never inside Send. Envelopes from
// one role to another arrive one at a time and in order. An envelope is dropped
// if its destination is not registered at the time of its delivery.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_INPROCESS_INPROCESS_TRANSPORT_H_
#define TRIVET_ADAPTERS_INPROCESS_INPROCESS_TRANSPORT_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT InProcessTransport : public Transport {
 public:
  // Handles one envelope. The signature is const because several executor
  // threads may call one receiver concurrently.
  using Receiver = absl::AnyInvocable<void(Envelope envelope) const>;

  // Does not own `executor`, which must outlive it.
  explicit InProcessTransport(Executor* executor);

  // Drops undelivered envelopes and waits for running receivers, like
  // Unregister.
  ~InProcessTransport() override;

  // Delivers envelopes for `role` to `receiver` from now on. Unregisters the
  // previous receiver, if any.
  void Register(std::string role, Receiver receiver);

  // Stops delivery to `role` and waits until calls of the role's receiver on
  // other threads have returned. So do not hold a mutex that the receiver needs
  // while you call Unregister. The receiver itself may call Unregister, but two
  // receivers deadlock if they unregister each other on two threads. The
  // receiver's captures may be destroyed shortly after Unregister returns, on
  // the thread of the last delivery.
  void Unregister(std::string_view role);

  void Send(Envelope envelope) override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_INPROCESS_INPROCESS_TRANSPORT_H_

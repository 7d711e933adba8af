// SPDX-License-Identifier: Apache-2.0
//
// FaultyTransport: injects a simulation's faults into your own Transport.
// Create it inside a process of a SimHost:
//
//   MyTransport mine;
//   FaultyTransport transport(&host, &mine);
//   auto coordinator =
//       Coordinator::Open(host.executor(), &transport, &log, "bank", {});
//
// Messages (Envelopes) are lost, duplicated, corrupted, delayed and reordered
// according to FaultOptions before they reach your transport. The simulation's
// network partitions do not affect these envelopes. The process may crash at
// each Send(). SimHost::transport() already has these faults and needs no
// wrapper.
//
// Thread safety: none. A Simulation is single-threaded.

#ifndef TRIVET_TESTING_FAULTY_TRANSPORT_H_
#define TRIVET_TESTING_FAULTY_TRANSPORT_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/host/transport_wrapper.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT FaultyTransport : public TransportWrapper {
 public:
  // The wrapper belongs to the current process of `host`. Does not own its
  // arguments; `transport` must live as long as the process.
  FaultyTransport(SimHost* host, Transport* transport);

  void Send(Envelope envelope) override;
  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) const override {
    return target()->CheckRoute(from, to, payload_size);
  }
  TransportStatus Diagnose() const override { return target()->Diagnose(); }

 private:
  void SendAfter(absl::Duration delay, Envelope envelope);

  SimHost* const host_;
  Executor* const executor_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_FAULTY_TRANSPORT_H_

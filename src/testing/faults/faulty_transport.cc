// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/faulty_transport.h"

#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "src/testing/faults/own_faults.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/host/transport_wrapper.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

FaultyTransport::FaultyTransport(SimHost* host, Transport* transport)
    : TransportWrapper(transport), host_(host), executor_(host->executor()) {}

// Draws all random numbers for every envelope, even a lost one, so that muting
// one fault does not change the other faults.
void FaultyTransport::Send(Envelope envelope) {
  if (!host_->PassCrashPoint()) return;
  const FaultOptions& faults = host_->faults();
  const bool is_lost =
      host_->Strikes("transport loss", faults.envelope_loss, envelope.to);
  const bool is_duplicated = host_->Strikes(
      "transport duplication", faults.envelope_duplication, envelope.to);
  const uint64_t bit = host_->Draw("transport corruption", envelope.to);
  const bool is_corrupt =
      host_->Strikes("transport corruption", faults.envelope_corruption,
                     envelope.to) &&
      !envelope.payload.empty();
  absl::Duration delay =
      internal::DrawDelay(host_, "transport delay", envelope.to);
  const absl::Duration reorder_delay = internal::DrawDuration(
      host_, "transport reordering", envelope.to, 8 * faults.delay_max);
  if (host_->Strikes("transport reordering", faults.envelope_reordering,
                     envelope.to)) {
    delay += reorder_delay;
  }
  const absl::Duration duplicate_delay =
      faults.delay_min +
      internal::DrawDuration(host_, "transport delay of a double", envelope.to,
                             faults.delay_max - faults.delay_min);
  if (is_lost) return;
  if (is_duplicated) SendAfter(duplicate_delay, envelope);
  if (is_corrupt) {
    char& byte = envelope.payload[bit / 8 % envelope.payload.size()];
    byte = static_cast<char>(byte ^ (1 << (bit % 8)));
  }
  SendAfter(delay, std::move(envelope));
}

void FaultyTransport::SendAfter(absl::Duration delay, Envelope envelope) {
  executor_->PostAt(
      executor_->Now() + delay,
      [transport = target(), envelope = std::move(envelope)]() mutable {
        transport->Send(std::move(envelope));
      });
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

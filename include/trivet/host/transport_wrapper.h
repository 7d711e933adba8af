// SPDX-License-Identifier: Apache-2.0
//
// TransportWrapper: a Transport that forwards every call to another transport,
// its *target*. Derive from the wrapper to change or observe some methods. All
// other methods are forwarded to the target, including methods that a later
// version of trivet adds.
//
// Thread safety: the same as the target's.

#ifndef TRIVET_HOST_TRANSPORT_WRAPPER_H_
#define TRIVET_HOST_TRANSPORT_WRAPPER_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT TransportWrapper : public Transport {
 public:
  // Does not own `target`, which must outlive the last call.
  explicit TransportWrapper(Transport* target) : target_(target) {}

  void Send(Envelope envelope) override { target_->Send(std::move(envelope)); }
  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) const override {
    return target_->CheckRoute(from, to, payload_size);
  }
  TransportStatus Diagnose() const override { return target_->Diagnose(); }

 protected:
  Transport* target() const { return target_; }

 private:
  Transport* target_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_TRANSPORT_WRAPPER_H_

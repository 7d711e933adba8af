// SPDX-License-Identifier: Apache-2.0
//
// Transport: the host's interface for sending bytes to another node.
//
// A Transport only sends. When bytes arrive, the host calls Receive() on the
// destination object, so there is no handler to register or keep alive.

#ifndef TRIVET_HOST_TRANSPORT_H_
#define TRIVET_HOST_TRANSPORT_H_

#include <string>

#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {

// A message between two roles (coordinators or participants). `from` and `to`
// are role names, chosen by the host and opaque to trivet. Route the envelope
// to the process that currently runs the role. A primary and its standbys share
// a name, and delivery to a former primary is safe.
struct Envelope {
  std::string from;
  std::string to;
  std::string payload;
};

class TRIVET_EXPORT Transport {
 public:
  virtual ~Transport() = default;

  // Makes one attempt to carry `envelope` to its destination. Returns at once
  // and reports nothing: trivet treats the network as unreliable and retries on
  // its own schedule.
  //
  // An implementation MAY lose, delay, duplicate or reorder envelopes. It MUST
  // NOT alter a payload, invent one, or deliver one to the wrong node.
  //
  // Thread safety: callable from any thread.
  virtual void Send(Envelope envelope) = 0;
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_HOST_TRANSPORT_H_

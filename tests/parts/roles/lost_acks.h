// SPDX-License-Identifier: Apache-2.0
//
// For a transport that drops acknowledgements, so that a commit stays
// unfinished in its coordinator although the participants have applied it.

#ifndef TRIVET_TESTS_PARTS_ROLES_LOST_ACKS_H_
#define TRIVET_TESTS_PARTS_ROLES_LOST_ACKS_H_

#include "trivet/host/transport.h"

namespace trivet {

// Returns whether the envelope's first message is an acknowledgement.
inline bool IsAck(const Envelope& envelope) {
  constexpr char kAckFrame = 4;
  return envelope.payload[1] == kAckFrame;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_ROLES_LOST_ACKS_H_

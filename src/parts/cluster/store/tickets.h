// SPDX-License-Identifier: Apache-2.0
//
// Tickets: issues this node's *tickets*, which are timestamps. When another
// node forwards an attempt of a request to this node, it must attach a ticket.
// This class checks the ticket to decide whether the attempt may still run
// (F2). Forwarding would be unsafe without that check, because the network can
// deliver a duplicate of an attempt at any later time.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_TICKETS_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_TICKETS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/embed/core.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Tickets {
 public:
  explicit Tickets(Core* core);

  Ticket Issue() const;

  // Returns how much longer `attempt` may run, or zero if it must not run.
  absl::Duration TimeLeft(const ForwardedTry& attempt) const;

  // Makes all tickets that were issued so far invalid for the request with the
  // idempotency key `key`.
  void RevokeFor(const std::string& key);
  void RevokeAll();

 private:
  // Revocations are kept in this many slots, by the hash of the idempotency
  // key. A collision revokes the tickets of an unrelated request too. That is
  // safe, because the request then falls back to two-phase commit.
  static constexpr size_t kSlots = 4096;

  static size_t SlotOf(const std::string& key);
  uint64_t Now() const;

  Core* const core_;
  const MonotonicTime opened_at_;
  mutable internal::Mutex mu_;
  uint64_t term_ ABSL_GUARDED_BY(mu_);
  std::array<uint64_t, kSlots> revoked_at_ ABSL_GUARDED_BY(mu_) = {};
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_TICKETS_H_

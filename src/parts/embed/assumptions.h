// SPDX-License-Identifier: Apache-2.0
//
// The limits on which an embedded store depends. Each comment says what happens
// if its limit is exceeded. One more limit, how long idempotency keys are kept,
// is set in StorageOptions.

#ifndef TRIVET_SRC_PARTS_EMBED_ASSUMPTIONS_H_
#define TRIVET_SRC_PARTS_EMBED_ASSUMPTIONS_H_

#include <cstddef>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/coordinator.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// An upper bound on the size of the keys that trivet itself writes. Open
// refuses a store whose KeySizeMax() is smaller, because trivet retries a
// failed write for ever, so one rejected key would block all writes.
inline constexpr size_t kOwnKeySizeMax = 300;

// The size of the name under which a refusal is stored; see RequestKeys. The
// size is a part of the stored format, and no idempotency key is so long.
inline constexpr size_t kRefusalNameSize = 258;
static_assert(CommitOptions::kKeyBytesMax + 2 <= kRefusalNameSize);

// trivet's longest key lists a Host's refusal by its age in a Cluster. It
// consists of the reserved prefix, a letter for the kind of entry, an 8-byte
// time, an 8-byte token, a 4-byte checksum and the name of the refusal.
static_assert(KeyValueStore::kReservedPrefix.size() + 1 + 8 + 8 + 4 +
                  kRefusalNameSize <=
              kOwnKeySizeMax);

// Returns how long a call may keep retrying (E7, and R7 of ReplicatedRows). A
// node recognizes a retry by the stored outcome of the first attempt, and keeps
// that outcome for `key_retention`. Calls use only half of that time, so that
// the last retry has the other half to reach the node and run. A retry that is
// delayed for longer can take effect a second time.
inline absl::Duration CallTimeMax(absl::Duration key_retention) {
  return key_retention / 2;
}

// A node's destructor runs the pending callbacks, which may start new calls.
// The destructor cancels up to this many new calls and runs their callbacks
// too. It destroys any further callbacks without running them.
inline constexpr size_t kCallsDuringDestructionMax = 100'000;

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ASSUMPTIONS_H_

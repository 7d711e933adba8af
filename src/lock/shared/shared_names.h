// SPDX-License-Identifier: Apache-2.0
//
// The leases that make up a shared lock. These names are a stored format.
//
//   NAME#shared      the gate
//   NAME#shared.0    the slots, up to NAME#shared.63. The owner of a slot's
//                    lease is "TOKEN OWNER", with the token of its gate.
//   NAME#shared+4    the line of the callers with the limit 4; up to +64

#ifndef TRIVET_SRC_LOCK_SHARED_SHARED_NAMES_H_
#define TRIVET_SRC_LOCK_SHARED_SHARED_NAMES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "src/lock/assumptions.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kSharedSuffix[] = "#shared";
inline constexpr int kNoSlot = -1;
inline constexpr size_t kSlotSuffixMax = 3;  // ".63"
static_assert(kSlots <= 100, "a slot's number has at most two digits");

// Returns whether `lock` can have shared holders in a store with these limits.
TRIVET_EXPORT bool IsSharedName(std::string_view lock,
                                const LockBackendTraits& traits = {});

TRIVET_EXPORT std::string SlotName(std::string_view lock, int slot);
TRIVET_EXPORT std::string LineName(std::string_view lock, int limit);
TRIVET_EXPORT bool IsLineName(std::string_view lock);
TRIVET_EXPORT std::string SlotOwner(FencingToken gate, std::string_view owner);

// Returns `lock`, and after it its slots if it has any.
TRIVET_EXPORT std::vector<std::string> LeaseNamesOf(
    std::string_view lock, const LockBackendTraits& traits);

// Translates a stored lease into the lock that its holder has asked for. A
// lease on a slot or a line is thus reported under the shared lock's name.
struct TRIVET_EXPORT Holding {
  explicit Holding(HeldLease lease);

  // The shared lock's name, without the suffix of a slot or a line.
  std::string lock;
  int slot = kNoSlot;
  // For a slot, this has the gate's token, and the owner without that token.
  LeaseHolder holder;
  HeldLease stored;
  bool is_in_line = false;  // True if the stored lease is on a line.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_SHARED_NAMES_H_

// SPDX-License-Identifier: Apache-2.0
//
// The values of KeyHash. They are a stable format, pinned by
// tests/golden/ring_key_hashes.tsv.

#ifndef TRIVET_SRC_RING_KEY_HASH_H_
#define TRIVET_SRC_RING_KEY_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "src/ring/instruction_set.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Replaces kDefault with the hash that it stands for in a ketama placement.
inline KeyHash KeyHashOf(Placement placement, KeyHash hash) {
  if (hash != KeyHash::kDefault) return hash;
  if (placement == Placement::kTwemproxy) return KeyHash::kFnv1a64;
  return placement == Placement::kKetamaUnweighted ? KeyHash::kOneAtATime
                                                   : KeyHash::kMd5;
}

TRIVET_EXPORT uint32_t HashKey(KeyHash hash, std::string_view key);

// Sets words[i] to HashKey(hash, keys[i]). REQUIRES: the processor has `set`.
TRIVET_EXPORT void HashKeys(InstructionSet set, KeyHash hash,
                            const std::string_view* keys, size_t count,
                            uint32_t* words);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_KEY_HASH_H_

// SPDX-License-Identifier: Apache-2.0
//
// The key in ShardOptions::local of a shard node's mark, a counter that reveals
// an outdated disk. The file store needs the key too, because it must refuse a
// backup that was unpacked over a mark.

#ifndef TRIVET_SRC_INTERNAL_SHARD_MARK_KEY_H_
#define TRIVET_SRC_INTERNAL_SHARD_MARK_KEY_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kLocalMarkKey[] = "shard-mark";

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_SHARD_MARK_KEY_H_

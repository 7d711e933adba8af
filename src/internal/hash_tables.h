// SPDX-License-Identifier: Apache-2.0
//
// HashMap and HashSet: abseil's flat tables, where those are safe.
//
// Since 2023, a sanitizer changes the layout of these tables, and part of their
// code is in abseil's library. An application that compiles trivet with
// AddressSanitizer on the system's abseil would crash, so it gets the standard
// tables. Use only the methods that both kinds have in C++17.

#ifndef TRIVET_SRC_INTERNAL_HASH_TABLES_H_
#define TRIVET_SRC_INTERNAL_HASH_TABLES_H_

#include <unordered_map>
#include <unordered_set>

#include "absl/base/config.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

#if defined(ABSL_HAVE_ADDRESS_SANITIZER) && \
    (!defined(ABSL_LTS_RELEASE_VERSION) ||  \
     ABSL_LTS_RELEASE_VERSION > 20230000)
template <typename Key, typename Value>
using HashMap = std::unordered_map<Key, Value, absl::Hash<Key>>;
template <typename Key>
using HashSet = std::unordered_set<Key, absl::Hash<Key>>;
#else
template <typename Key, typename Value>
using HashMap = absl::flat_hash_map<Key, Value>;
template <typename Key>
using HashSet = absl::flat_hash_set<Key>;
#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_HASH_TABLES_H_

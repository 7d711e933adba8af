// SPDX-License-Identifier: Apache-2.0
//
// CheckStore: tests a KeyValueStore before trivet relies on it.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_STORE_CHECK_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_STORE_CHECK_H_

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

enum class StoreUser { kStorage, kHost, kCluster, kStoppedHost, kReplicas };

// Checks the store's format version, or writes the version if the store is new.
// Refuses a backup if `user` would serve its outdated data. Then tests the
// store by writing, reading and deleting a few entries. As a side effect, the
// test makes all earlier writes durable.
//
// The test catches the usual bugs in an implementation of KeyValueStore, but it
// cannot detect a missing sync or a non-atomic write. This function returns the
// same errors as Storage::Open.
TRIVET_EXPORT absl::Status CheckStore(KeyValueStore* store, StoreUser user);

// Returns kUnavailable if KeyValueStore::CheckStoreMedium fails or throws.
TRIVET_EXPORT absl::Status CheckMediumOf(const KeyValueStore& store);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_STORE_CHECK_H_

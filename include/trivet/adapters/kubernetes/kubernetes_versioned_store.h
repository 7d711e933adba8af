// SPDX-License-Identifier: Apache-2.0
//
// KubernetesVersionedStore: a VersionedStore (a key-value store with
// compare-and-set) that keeps each key in a ConfigMap. ShardNode keeps its
// shared state in such a store.
//
// The client's account needs the verbs get, create and update on configmaps. A
// key's version is derived from the resourceVersion of its ConfigMap. A
// ConfigMap that trivet did not create is never overwritten; requests for its
// key fail with kDataLoss.
//
// See kubernetes_lock_backend.h for the other errors and thread safety.

#ifndef TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_VERSIONED_STORE_H_

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT KubernetesVersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{2} << 10;
  static constexpr size_t kValueSizeMax = size_t{1} << 20;

  // Creates a store without connecting. Fails like KubernetesLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<KubernetesVersionedStore>> Open(
      const KubernetesOptions& options = {});
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_VERSIONED_STORE_H_

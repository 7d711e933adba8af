// SPDX-License-Identifier: Apache-2.0
//
// Translates a register's value to and from a Kubernetes object. The objects
// are stored formats; tests/golden/kubernetes_objects_v*.txt have examples.

#ifndef TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_KINDS_H_
#define TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_KINDS_H_

#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct KubernetesKind {
  const char* name;
  const char* api_version;
  const char* resource;  // As in a path and in a Role.

  // Changes `object`, which is as the server sent it, or has only a name.
  // `date` is the server's time.
  void (*encode)(const std::string& value, absl::Time date,
                 nlohmann::json* object);
  absl::StatusOr<std::string> (*decode)(const nlohmann::json& object);
};

const KubernetesKind& LeaseKind();  // Its values are those of CasLockBackend.
const KubernetesKind& ConfigMapKind();

// The version of `object`: its resourceVersion, plus an offset if the object
// was copied from a cluster with higher ones. 0 if it has none.
uint64_t VersionOf(const nlohmann::json& object);

// Records in `object` the version that the next write replaces.
void NoteReplacedVersion(nlohmann::json* object);

// Whether `object` is a free Lease whose register another program has written,
// as when an old export is applied.
bool IsOverwrittenLease(const nlohmann::json& object);

// Whether `object` is a Lease that shows neither a holder nor a release. One
// that was replaced by its manifest looks like one that was never used.
bool IsBlankLease(const nlohmann::json& object);

// For an overwritten or blank Lease, returns a register that stands in for the
// holder that the Lease may have had.
std::string ErasedHolderOf(const nlohmann::json& object);

// Whether `writer`, an entry of managedFields, has set more than labels and the
// annotations of other programs.
bool HasWrittenRegister(const nlohmann::json& writer);

// Returns a fingerprint of a held Lease. Each renewal changes the fingerprint,
// even if the renewal is undone later, but labels and the annotations of other
// programs do not. Returns "" if `object` has no fingerprint.
std::string EssenceOf(const nlohmann::json& object);

// Prepares `object`, as the server sent it, for being sent back.
void ResetManagedFields(nlohmann::json* object);

// Returns InfinitePast for any other text than RFC 3339.
absl::Time ParseTimestamp(const std::string& text);

// Whether `object` is a held Lease whose renewTime trivet has written.
bool IsRenewedByTrivet(const nlohmann::json& object);

// Returns the member at `path`, or null. Never throws.
const nlohmann::json& JsonAt(const nlohmann::json& json,
                             std::initializer_list<const char*> path);

// Returns "" unless that member is a string.
std::string TextAt(const nlohmann::json& json,
                   std::initializer_list<const char*> path);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_KINDS_H_

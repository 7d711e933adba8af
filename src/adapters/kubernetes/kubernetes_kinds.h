// SPDX-License-Identifier: Apache-2.0
//
// Translates a register's value to and from a Kubernetes object. The objects
// are stored formats; tests/golden/kubernetes_objects_v1.txt has examples.

#ifndef TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_KINDS_H_
#define TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_KINDS_H_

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

// Whether `object` is a Lease as a manifest creates it: no client has used it.
bool IsUnusedLease(const nlohmann::json& object);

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

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/kubernetes/kubernetes_kinds.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/lock/cas/cas_register.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Json = nlohmann::json;

// The annotations of a Lease: the whole register, and the leaseTransitions with
// which it was written.
constexpr char kRegister[] = "trivet/lease";
constexpr char kTransitions[] = "trivet/transitions";

// The annotation of a ConfigMap: "0" and the version that the write replaced.
constexpr char kReplaces[] = "trivet/replaces";

int64_t SpecNumber(const Json& lease, const char* field, int64_t otherwise) {
  const Json& number = JsonAt(lease, {"spec", field});
  if (!number.is_number_integer()) return otherwise;
  return std::clamp<int64_t>(number.get<int64_t>(), 0, INT32_MAX);
}

std::string Annotation(const Json& object, const char* name) {
  return TextAt(object, {"metadata", "annotations", name});
}

std::string HolderIdentity(const CasRegister& lease) {
  if (lease.IsFree()) return "";
  return absl::CHexEscape(lease.owner + "_" + lease.lease_id);
}

void EncodeLease(const std::string& value, absl::Time date, Json* object) {
  const CasRegister lease = *DecodeCasRegister({value, 1});
  const std::string now =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", date, absl::UTCTimeZone());
  int64_t transitions = SpecNumber(*object, "leaseTransitions", 0);
  Json& spec = (*object)["spec"];
  if (!lease.IsFree() && lease.beat == 0) {
    transitions = (transitions + 1) & INT32_MAX;
    spec["acquireTime"] = now;
  }
  spec["holderIdentity"] = HolderIdentity(lease);
  spec["leaseTransitions"] = transitions;
  spec["renewTime"] = now;
  // client-go compares whole seconds, so it misses a renewal that follows
  // another in the same second. The extra second covers that.
  spec["leaseDurationSeconds"] =
      absl::ToInt64Seconds(absl::Ceil(lease.ttl, absl::Seconds(1))) + 1;
  Json& annotations = (*object)["metadata"]["annotations"];
  annotations[kRegister] = absl::Base64Escape(value);
  annotations[kTransitions] = absl::StrCat(transitions);
}

// client-go keeps annotations, and counts each change of holder. So the
// register is current only while that count is unchanged.
bool HasCurrentRegister(const Json& object) {
  return Annotation(object, kTransitions) ==
         absl::StrCat(SpecNumber(object, "leaseTransitions", 0));
}

absl::StatusOr<std::string> DecodeLease(const Json& object) {
  if (!TextAt(object, {"spec", "strategy"}).empty()) {
    return absl::UnimplementedError(
        "it has a spec.strategy, so the API server's coordinated leader "
        "election assigns it; use another name");
  }
  const std::string holder = TextAt(object, {"spec", "holderIdentity"});
  if (HasCurrentRegister(object)) {
    std::string value;
    absl::Base64Unescape(Annotation(object, kRegister), &value);
    const absl::StatusOr<CasRegister> lease = DecodeCasRegister({value, 1});
    if (!lease.ok()) return lease.status();
    // A deposed client-go leader may empty the identity of its successor.
    if (holder.empty() || holder == HolderIdentity(*lease)) return value;
  }
  if (holder.empty()) return EncodeCasRegister({});
  return EncodeCasRegister(
      {"a client other than trivet", "",
       absl::Seconds(SpecNumber(object, "leaseDurationSeconds", 15))});
}

void EncodeConfigMap(const std::string& value, absl::Time, Json* object) {
  // An update that changes nothing would keep its resourceVersion.
  const std::string replaced = TextAt(*object, {"metadata", "resourceVersion"});
  (*object)["metadata"]["annotations"][kReplaces] = "0" + replaced;
  (*object)["binaryData"] = {{"value", absl::Base64Escape(value)}};
}

absl::StatusOr<std::string> DecodeConfigMap(const Json& object) {
  const Json& encoded = JsonAt(object, {"binaryData", "value"});
  std::string value;
  if (Annotation(object, kReplaces).empty() || !encoded.is_string() ||
      !absl::Base64Unescape(encoded.get<std::string>(), &value)) {
    return absl::DataLossError(
        "trivet did not create it, so it will not be overwritten; use "
        "another name or prefix");
  }
  return value;
}

}  // namespace

const KubernetesKind& LeaseKind() {
  static constexpr KubernetesKind kKind = {"Lease", "coordination.k8s.io/v1",
                                           "leases", EncodeLease, DecodeLease};
  return kKind;
}

const KubernetesKind& ConfigMapKind() {
  static constexpr KubernetesKind kKind = {"ConfigMap", "v1", "configmaps",
                                           EncodeConfigMap, DecodeConfigMap};
  return kKind;
}

bool IsUnusedLease(const Json& object) {
  return TextAt(object, {"kind"}) == LeaseKind().name &&
         Annotation(object, kRegister).empty() &&
         TextAt(object, {"spec", "holderIdentity"}).empty() &&
         TextAt(object, {"spec", "renewTime"}).empty();
}

bool IsRenewedByTrivet(const Json& object) {
  return HasCurrentRegister(object) &&
         !TextAt(object, {"spec", "holderIdentity"}).empty();
}

const Json& JsonAt(const Json& json, std::initializer_list<const char*> path) {
  static const Json* const null = new Json();
  const Json* at = &json;
  for (const char* const name : path) {
    const auto member = at->find(name);
    if (member == at->end()) return *null;
    at = &*member;
  }
  return *at;
}

std::string TextAt(const Json& json, std::initializer_list<const char*> path) {
  const Json& text = JsonAt(json, path);
  return text.is_string() ? text.get<std::string>() : "";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/kubernetes/kubernetes_kinds.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/jobs/job_record.h"
#include "src/store/assumptions.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Json = nlohmann::json;

// The annotations of a Lease: the whole register, and the leaseTransitions with
// which it was written.
constexpr char kRegister[] = "trivet/lease";
constexpr char kTransitions[] = "trivet/transitions";

// The annotations of both kinds of object. kReplaces has "0" followed by the
// version that the write replaced. It also makes each write change the object,
// which would otherwise keep its resourceVersion. kOffset has the number that
// VersionOf adds to the resourceVersion.
constexpr char kReplaces[] = "trivet/replaces";
constexpr char kOffset[] = "trivet/offset";

int64_t SpecNumber(const Json& lease, const char* field, int64_t otherwise) {
  const Json& number = JsonAt(lease, {"spec", field});
  if (!number.is_number_integer()) return otherwise;
  return std::clamp<int64_t>(number.get<int64_t>(), 0, INT32_MAX);
}

std::string Annotation(const Json& object, const char* name) {
  return TextAt(object, {"metadata", "annotations", name});
}

// Returns 0 unless `text` is a number that is small enough for sums of the
// results not to overflow.
uint64_t NumberIn(const std::string& text) {
  uint64_t number = 0;
  return absl::SimpleAtoi(text, &number) && number < uint64_t{1} << 62 ? number
                                                                       : 0;
}

uint64_t ResourceVersion(const Json& object) {
  return NumberIn(TextAt(object, {"metadata", "resourceVersion"}));
}

std::string StoredValue(const Json& lease) {
  std::string value;
  absl::Base64Unescape(Annotation(lease, kRegister), &value);
  return value;
}

CasRegister StoredRegister(const Json& lease) {
  return DecodeCasRegister({StoredValue(lease), 1}).value_or(CasRegister());
}

// trivet and client-go both release a Lease like this.
bool IsReleased(const Json& lease) {
  return TextAt(lease, {"spec", "holderIdentity"}).empty() &&
         SpecNumber(lease, "leaseDurationSeconds", 0) == 1 &&
         !TextAt(lease, {"spec", "renewTime"}).empty();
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

// Whether a program other than trivet has written the register's annotation.
// managedFields shows which program has last changed each field.
bool HasCopiedRegister(const Json& object) {
  const std::string field = absl::StrCat("f:", kRegister);
  const Json& writers = JsonAt(object, {"metadata", "managedFields"});
  return std::any_of(writers.begin(), writers.end(), [&](const Json& writer) {
    return TextAt(writer, {"manager"}) != "trivet" &&
           !JsonAt(writer,
                   {"fieldsV1", "f:metadata", "f:annotations", field.c_str()})
                .is_null();
  });
}

// A cron job's record contains its lease id, so the register can be rebuilt
// from holderIdentity if the annotations are lost. If the record were taken for
// another client's lease, it would block the job for a year.
std::optional<CasRegister> JobRecordIn(const std::string& holder,
                                       absl::Duration ttl) {
  const std::vector<std::string> words = absl::StrSplit(holder, ' ');
  if (words.size() < 4 || holder.size() > kOwnerMax + kLeaseIdMax)
    return std::nullopt;
  const std::string owner(absl::StripSuffix(holder, "_" + words[3]));
  const absl::StatusOr<JobRecord> record = JobRecord::Decode(owner);
  if (!record.ok() || owner.size() > kOwnerMax) return std::nullopt;
  return CasRegister{record->lease_id, owner, ttl, record->token};
}

// Returns the register for a holder that is not trivet. client-go writes a
// renewTime, and counts each takeover. A holder without those signs may be a
// placeholder from a manifest, which may have replaced a real holder with a
// longer ttl.
std::string ForeignHolder(const Json& object, const std::string& holder,
                          absl::Duration ttl) {
  CasRegister lease = {std::string(kForeignLeaseId) + holder.substr(0, 256), "",
                       ttl};
  const std::string counted = Annotation(object, kTransitions);
  const auto count =
      static_cast<uint64_t>(SpecNumber(object, "leaseTransitions", 0));
  if (TextAt(object, {"spec", "renewTime"}).empty() ||
      (!counted.empty() && count <= NumberIn(counted))) {
    lease.ttl = std::max(
        {ttl, StoredRegister(object).ttl, absl::Seconds(kUsualTtlSeconds)});
    return ReportCopy(lease);
  }
  return EncodeCasRegister(lease);
}

absl::StatusOr<std::string> DecodeLease(const Json& object) {
  if (!TextAt(object, {"spec", "strategy"}).empty()) {
    return absl::UnimplementedError(
        "it has a spec.strategy, so the API server's coordinated leader "
        "election assigns it; use another name");
  }
  const std::string holder = TextAt(object, {"spec", "holderIdentity"});
  // A manifest can reset any field of the spec, including leaseTransitions.
  if (HasCurrentRegister(object) ||
      (!IsReleased(object) && !Annotation(object, kRegister).empty())) {
    std::string value = StoredValue(object);
    const absl::StatusOr<CasRegister> lease = DecodeCasRegister({value, 1});
    if (!lease.ok()) return lease.status();
    if (!lease->IsFree() && HasCopiedRegister(object))
      value = ReportCopy(*lease);
    // A deposed client-go leader may empty the identity of its successor.
    if (holder.empty() || holder == HolderIdentity(*lease)) return value;
  }
  if (holder.empty()) return EncodeCasRegister({});
  const absl::Duration ttl = absl::Seconds(
      SpecNumber(object, "leaseDurationSeconds", kUsualTtlSeconds));
  const std::optional<CasRegister> record = JobRecordIn(holder, ttl);
  return record.has_value() ? EncodeCasRegister(*record)
                            : ForeignHolder(object, holder, ttl);
}

void EncodeConfigMap(const std::string& value, absl::Time, Json* object) {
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

uint64_t VersionOf(const Json& object) {
  const uint64_t own = ResourceVersion(object);
  if (own == 0) return 0;
  // Releases before 0.8 recorded only a held Lease's token.
  const uint64_t replaced =
      std::max(NumberIn(Annotation(object, kReplaces)),
               std::max<uint64_t>(StoredRegister(object).token, 1) - 1);
  const uint64_t version = own + NumberIn(Annotation(object, kOffset));
  return version > replaced ? version : own + replaced;
}

void NoteReplacedVersion(Json* object) {
  const uint64_t version = VersionOf(*object);
  const uint64_t offset = version - ResourceVersion(*object);
  Json& annotations = (*object)["metadata"]["annotations"];
  annotations[kReplaces] = version == 0 ? "0" : absl::StrCat("0", version);
  if (offset > 0) annotations[kOffset] = absl::StrCat(offset);
}

bool IsOverwrittenLease(const Json& object) {
  return IsReleased(object) && StoredRegister(object).IsFree() &&
         HasCopiedRegister(object);
}

bool IsBlankLease(const Json& object) {
  return TextAt(object, {"kind"}) == LeaseKind().name &&
         TextAt(object, {"spec", "holderIdentity"}).empty() &&
         !IsReleased(object) && StoredRegister(object).IsFree();
}

// The stand-in's token is the object's version, which is below the token of the
// next grant. Without a token, the holder would be shown as a client other than
// trivet.
std::string ErasedHolderOf(const Json& object) {
  return EncodeCasRegister(StandInLease(
      "a possible holder of a new or reset Lease",
      absl::Seconds(std::max(SpecNumber(object, "leaseDurationSeconds", 0),
                             kUsualTtlSeconds)),
      VersionOf(object)));
}

bool HasWrittenRegister(const Json& writer) {
  const Json& fields = JsonAt(writer, {"fieldsV1"});
  return fields.contains("f:spec") || fields.contains("f:binaryData") ||
         absl::StrContains(fields.dump(), "\"f:trivet/");
}

std::string EssenceOf(const Json& object) {
  if (TextAt(object, {"spec", "holderIdentity"}).empty()) return "";
  std::string writes;
  for (const Json& writer : JsonAt(object, {"metadata", "managedFields"})) {
    if (HasWrittenRegister(writer))
      absl::StrAppend(&writes, TextAt(writer, {"manager"}),
                      TextAt(writer, {"time"}));
  }
  if (writes.empty()) return "";
  return absl::StrCat(writes, TextAt(object, {"metadata", "uid"}),
                      JsonAt(object, {"spec"}).dump(),
                      Annotation(object, kRegister));
}

// The server keeps its managedFields if an update omits them. For a Lease that
// was created with only a name, the server records no managedFields until an
// update contains an entry.
void ResetManagedFields(Json* object) {
  Json& metadata = (*object)["metadata"];
  if (metadata.erase("managedFields") > 0 ||
      TextAt(*object, {"kind"}) != LeaseKind().name)
    return;
  metadata["managedFields"].push_back(
      {{"manager", "trivet"},
       {"operation", "Update"},
       {"apiVersion", LeaseKind().api_version},
       {"fieldsType", "FieldsV1"},
       {"fieldsV1", {{"f:spec", Json::object()}}}});
}

absl::Time ParseTimestamp(const std::string& text) {
  absl::Time time;
  return absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)
             ? time
             : absl::InfinitePast();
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

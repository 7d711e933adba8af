// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/kubernetes/kubernetes_session.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/kubernetes/kubernetes_kinds.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/http_client.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/jobs/job_names.h"
#include "src/store/object_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// If ObjectName has hashed a name, this annotation has the full name.
constexpr char kName[] = "trivet/name";

// Returns null for text that is no JSON object. Copying and printing recurse,
// so it also refuses what could be nested deeply enough to overflow the stack.
nlohmann::json ParseReply(const std::string& text) {
  const auto opens = [](char c) { return c == '[' || c == '{'; };
  if (std::count_if(text.begin(), text.end(), opens) > 5000) return nullptr;
  auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return nullptr;
  return json;
}

// Whether `encode` can add members without an exception.
bool HasUsualShape(const nlohmann::json& object) {
  const auto fits = [](const nlohmann::json& member) {
    return member.is_null() || member.is_object();
  };
  return VersionOf(object) != 0 && fits(JsonAt(object, {"spec"})) &&
         fits(JsonAt(object, {"metadata", "annotations"}));
}

absl::Time LatestStamp(const nlohmann::json& object) {
  absl::Time latest = absl::InfinitePast();
  for (const auto& entry : JsonAt(object, {"metadata", "managedFields"})) {
    if (HasWrittenRegister(entry))
      latest = std::max(latest, ParseTimestamp(TextAt(entry, {"time"})));
  }
  return latest;
}

// The inverse of ObjectName.
std::string FullNameOf(const nlohmann::json& object) {
  std::string name;
  absl::CUnescape(TextAt(object, {"metadata", "annotations", kName}), &name);
  const std::string stored = TextAt(object, {"metadata", "name"});
  return ObjectName(name) == stored ? name : stored;
}

// The API server puts its time into managedFields, except in an object that was
// created with only a name. trivet writes the server's time into renewTime.
// client-go writes its own time, which may be behind, so its renewTime may only
// reduce the age.
absl::Duration AgeOf(const nlohmann::json& object, absl::Time now) {
  absl::Time written = LatestStamp(object);
  if (written == absl::InfinitePast() && !IsRenewedByTrivet(object))
    return absl::ZeroDuration();
  const absl::Time renewed =
      ParseTimestamp(TextAt(object, {"spec", "renewTime"}));
  written = std::max(written, renewed);
  return written == absl::InfinitePast() ? absl::ZeroDuration() : now - written;
}

}  // namespace

KubernetesSession::KubernetesSession(const KubernetesSettings& settings)
    : ObjectSession(settings.target, settings.options.clock_skew),
      options_(settings.options),
      kind_(*settings.kind),
      collection_(absl::StrCat(&kind_ == &LeaseKind() ? "/apis/" : "/api/",
                               kind_.api_version, "/namespaces/",
                               options_.name_space, "/", kind_.resource)),
      has_checked_namespace_(settings.is_own_namespace) {}

// A Lease has the name of its lock, so that other clients find it.
std::string KubernetesSession::FullName(const std::string& key) const {
  return options_.prefix +
         (&kind_ == &LeaseKind() ? LockOfRegister(key).value_or(key) : key);
}

// A GET without a resourceVersion is a linearizable read.
absl::StatusOr<ObjectSession::Object> KubernetesSession::Read(
    const std::string& key) {
  if (&kind_ == &LeaseKind() && !LockOfRegister(key).has_value())
    return absl::UnimplementedError("a Lease can hold only a lock");
  absl::StatusOr<Object> object = Call("get", ObjectName(FullName(key)), "");
  if (!object.ok()) return object;
  if (!object->handle.empty()) has_checked_namespace_ = true;
  if (absl::Status exists = CheckNamespace(); !exists.ok()) return exists;
  return object;
}

// The server also reports an object as absent if its namespace is missing. Most
// accounts may not read a namespace, but their Role shows that the namespace
// exists.
absl::Status KubernetesSession::CheckNamespace() {
  if (has_checked_namespace_) return absl::OkStatus();
  const absl::StatusOr<HttpReply> reply =
      Send({"GET", "/api/v1/namespaces/" + options_.name_space});
  if (reply.ok() && reply->status == 404 &&
      TextAt(ParseReply(reply->body), {"details", "kind"}) == "namespaces")
    return ErrorOf(*reply, "");
  has_checked_namespace_ = true;
  return absl::OkStatus();
}

// Nothing retries a failed list, so each page outlasts some throttling. Send
// waits for the Retry-After, or fails if that is long.
absl::StatusOr<HttpReply> KubernetesSession::ReadPage(
    const std::string& token) {
  constexpr int kSendsMax = 5;
  for (int sends = 1;; ++sends) {
    absl::StatusOr<HttpReply> reply = Send(
        {"GET", collection_ + "?limit=50&continue=" + PercentEncoded(token)});
    if (!reply.ok() || reply->status != 429 || sends == kSendsMax ||
        reply->retry_after <= absl::ZeroDuration())
      return reply;
  }
}

absl::Status KubernetesSession::VisitLocks(const std::string&,
                                           LockVisitor visit) {
  absl::Status status = CheckNamespace();
  for (std::string next; status.ok();) {
    const absl::StatusOr<HttpReply> reply = ReadPage(next);
    if (!reply.ok()) return reply.status();
    const nlohmann::json page = ParseReply(reply->body);
    if (TextAt(page, {"kind"}) != "LeaseList")
      return ErrorOf(*reply, "the verb list");
    for (nlohmann::json lease : JsonAt(page, {"items"})) {
      const std::string name = FullNameOf(lease);
      if (!absl::StartsWith(name, options_.prefix) || !HasUsualShape(lease))
        continue;
      lease["apiVersion"] = kind_.api_version;  // A list omits these two.
      lease["kind"] = kind_.name;
      const auto object = Decode(std::move(lease), reply->date);
      // Decode fails for a Lease that the API server assigns itself, and such a
      // Lease is skipped.
      if (object.ok())
        status.Update(visit(name.substr(options_.prefix.size()), *object));
    }
    next = TextAt(page, {"metadata", "continue"});
    if (next.empty()) break;
  }
  return status;
}

// An update carries the object as it was read. Without its uid, it would create
// a deleted Lease again.
absl::StatusOr<ObjectSession::Object> KubernetesSession::Write(
    const std::string& key, const Object& before, const std::string& value) {
  const bool creates = before.handle.empty();
  const std::string name = ObjectName(FullName(key));
  nlohmann::json object = ParseReply(before.handle);
  if (creates) {
    object["apiVersion"] = kind_.api_version;
    object["kind"] = kind_.name;
    object["metadata"]["name"] = name;
  }
  if (name != FullName(key)) {
    object["metadata"]["annotations"][kName] = absl::CHexEscape(FullName(key));
  }
  // A blank Lease does not show when it may have lost a holder. Writing a
  // stand-in for that holder starts the ttl for every process, including those
  // that try only once.
  const std::string holder = !creates && IsBlankLease(object) &&
                                     AwaitsErasedHolder(FullName(key)) &&
                                     value == EncodeCasRegister({})
                                 ? ErasedHolderOf(object)
                                 : "";
  NoteReplacedVersion(&object);
  kind_.encode(holder.empty() ? value : holder, before.date, &object);
  absl::StatusOr<Object> after =
      Call(creates ? "create" : "update", name, object.dump());
  if (after.ok() && !holder.empty()) return Conflict({});
  return after;
}

// A dry run changes nothing, but the API server stamps its answer.
absl::StatusOr<absl::Duration> KubernetesSession::MeasureDateLead(
    const std::string& key, const Object& before) {
  nlohmann::json object = ParseReply(before.handle);
  NoteReplacedVersion(&object);
  const absl::StatusOr<HttpReply> reply = Send(
      {"PUT", collection_ + "/" + ObjectName(FullName(key)) + "?dryRun=All",
       object.dump()});
  if (!reply.ok()) return reply.status();
  if (reply->status == 409 || reply->status == 404) return Conflict({});
  if (reply->status != 200) {
    absl::Status error = ErrorOf(*reply, "the verbs get, create and update");
    // An admission webhook or a proxy can refuse dry runs alone.
    if (!absl::IsInvalidArgument(error) && !absl::IsUnimplemented(error))
      return error;
    return absl::InfiniteDuration();
  }
  const absl::Time stamped = LatestStamp(ParseReply(reply->body));
  return stamped == absl::InfinitePast() ? absl::InfiniteDuration()
                                         : reply->date - stamped;
}

absl::StatusOr<HttpReply> KubernetesSession::Send(HttpRequest request) {
  request.headers = {"Accept: application/json",
                     "Content-Type: application/json"};
  if (!options_.token_file.empty()) {
    // The kubelet replaces this file before its token expires.
    const auto token = ReadCredentialLine("token_file", options_.token_file);
    if (!token.ok()) return absl::UnavailableError(token.status().message());
    request.headers.push_back("Authorization: Bearer " + *token);
  }
  return http().Send(request);
}

absl::StatusOr<ObjectSession::Object> KubernetesSession::Call(
    const std::string& verb, const std::string& name, std::string body) {
  const std::string path = collection_ + "/" + name;
  const absl::StatusOr<HttpReply> reply =
      verb == "create"
          ? Send({"POST", collection_, std::move(body)})
          : Send({verb == "get" ? "GET" : "PUT", path, std::move(body)});
  absl::StatusOr<Object> object =
      reply.ok() ? Interpret(verb, name, *reply) : reply.status();
  if (object.ok()) return object;
  return WithContext(
      absl::StrCat(verb, " ", kind_.name, " ", options_.name_space, "/", name),
      object.status());
}

// For a reply that is not the expected object. `verbs` are what a Role needs.
absl::Status KubernetesSession::ErrorOf(const HttpReply& reply,
                                        const char* verbs) const {
  const nlohmann::json json = ParseReply(reply.body);
  const bool is_status = TextAt(json, {"kind"}) == "Status";
  if (reply.status == 429 && !is_status) {
    return HttpError(429,
                     "the API server is overloaded; a FlowSchema can give this "
                     "account a higher priority");
  }
  if (reply.status / 100 == 5 && !is_status)
    return HttpError(reply.status,
                     "a proxy has failed, or cannot reach the API server");
  if (reply.status / 100 == 3) return RedirectError(reply);
  if (reply.status / 100 == 2 || !is_status) {
    return HttpError(
        reply.status,
        absl::StrCat("the reply is not a ", kind_.name,
                     " from an API server; check the address and the scheme"));
  }
  std::string detail = absl::StrReplaceAll(
      absl::CHexEscape(TextAt(json, {"message"}).substr(0, 500)),
      {{"\\\"", "\""}});
  if (reply.status == 401) detail += "; check token_file, or cert and key";
  if (absl::StrContains(detail, "exceeded quota")) {
    detail += "; raise that ResourceQuota, or delete free Leases";
  } else if (reply.status == 403 && absl::StrContains(detail, " cannot ")) {
    absl::StrAppend(&detail, "; bind a Role with ", verbs, " on ",
                    kind_.resource);
  }
  return HttpError(reply.status, detail);
}

absl::StatusOr<ObjectSession::Object> KubernetesSession::Interpret(
    const std::string& verb, const std::string& name,
    const HttpReply& reply) const {
  nlohmann::json json = ParseReply(reply.body);
  // Only the API server's own word makes an object absent, not a proxy's 404.
  const bool is_absent = reply.status == 404 &&
                         TextAt(json, {"details", "name"}) == name &&
                         TextAt(json, {"details", "kind"}) == kind_.resource;
  Object object;
  object.date = reply.date;
  if (verb == "get" && is_absent) return object;
  if (verb != "get" && (is_absent || reply.status == 409))
    return Conflict(reply);
  if (reply.status / 100 != 2 || TextAt(json, {"kind"}) != kind_.name ||
      !HasUsualShape(json)) {
    return ErrorOf(reply, "the verbs get, create and update");
  }
  return Decode(std::move(json), reply.date);
}

absl::StatusOr<ObjectSession::Object> KubernetesSession::Decode(
    nlohmann::json json, absl::Time date) const {
  absl::StatusOr<std::string> value = kind_.decode(json);
  if (!value.ok()) return value.status();
  // An overwritten or blank Lease may have replaced a held one. A blank Lease
  // has no age, so it is reported as deleted.
  if (IsOverwrittenLease(json) && AwaitsErasedHolder(FullNameOf(json)))
    value = ErasedHolderOf(json);
  Object object;
  if (!IsBlankLease(json))
    object.content = {*std::move(value), VersionOf(json), AgeOf(json, date)};
  object.date = date;
  object.essence = EssenceOf(json);
  ResetManagedFields(&json);
  json.erase("binaryData");  // Each write replaces it.
  object.handle = json.dump();
  return object;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

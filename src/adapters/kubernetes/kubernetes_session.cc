// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/kubernetes/kubernetes_session.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/kubernetes/kubernetes_kinds.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/http_client.h"
#include "src/store/object_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns null for text that is no JSON object. Copying and printing recurse,
// so it also refuses what could be nested deeply enough to overflow the stack.
nlohmann::json ParseReply(const std::string& text) {
  const auto opens = [](char c) { return c == '[' || c == '{'; };
  if (std::count_if(text.begin(), text.end(), opens) > 5000) return nullptr;
  auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  return json.is_object() ? json : nullptr;
}

// Whether `encode` can add members without an exception.
bool HasUsualShape(const nlohmann::json& object) {
  const auto fits = [](const nlohmann::json& member) {
    return member.is_null() || member.is_object();
  };
  return fits(JsonAt(object, {"spec"})) &&
         fits(JsonAt(object, {"metadata", "annotations"}));
}

absl::Time ParseTimestamp(const std::string& text) {
  absl::Time time;
  return absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)
             ? time
             : absl::InfinitePast();
}

// The API server stamps managedFields. client-go stamps renewTime with its own
// clock, which may be slow, so that time may only make a lease younger.
absl::Duration AgeOf(const nlohmann::json& object, absl::Time now) {
  absl::Time written = absl::InfinitePast();
  for (const auto& entry : JsonAt(object, {"metadata", "managedFields"}))
    written = std::max(written, ParseTimestamp(TextAt(entry, {"time"})));
  if (written == absl::InfinitePast()) return absl::ZeroDuration();
  return now - std::max(written,
                        ParseTimestamp(TextAt(object, {"spec", "renewTime"})));
}

}  // namespace

KubernetesSession::KubernetesSession(const KubernetesSettings& settings)
    : ObjectSession(settings.target, settings.options.clock_skew),
      options_(settings.options),
      kind_(*settings.kind),
      collection_(absl::StrCat(&kind_ == &LeaseKind() ? "/apis/" : "/api/",
                               kind_.api_version, "/namespaces/",
                               options_.name_space, "/", kind_.resource)) {}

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
  return Call("get", ObjectName(FullName(key)), "");
}

// An update carries the object as it was read. Without its uid, it would create
// a deleted Lease again.
absl::StatusOr<ObjectSession::Object> KubernetesSession::Write(
    const std::string& key, const Object& before, const std::string& value) {
  const bool creates = before.content.version == 0;
  const std::string name = ObjectName(FullName(key));
  nlohmann::json object = ParseReply(before.handle);
  if (creates) {
    object["apiVersion"] = kind_.api_version;
    object["kind"] = kind_.name;
    object["metadata"]["name"] = name;
  }
  if (name != FullName(key)) {
    object["metadata"]["annotations"]["trivet/name"] =
        absl::CHexEscape(FullName(key));
  }
  kind_.encode(value, before.date, &object);
  return Call(creates ? "create" : "update", name, object.dump());
}

absl::StatusOr<ObjectSession::Object> KubernetesSession::Call(
    const std::string& verb, const std::string& name, std::string body) {
  HttpRequest request = {
      verb == "get"      ? "GET"
      : verb == "create" ? "POST"
                         : "PUT",
      verb == "create" ? collection_ : collection_ + "/" + name,
      std::move(body),
      {"Accept: application/json", "Content-Type: application/json"}};
  if (!options_.token_file.empty()) {
    // The kubelet replaces this file before its token expires.
    const auto token = ReadCredentialLine("token_file", options_.token_file);
    if (!token.ok()) return absl::UnavailableError(token.status().message());
    request.headers.push_back("Authorization: Bearer " + *token);
  }
  const absl::StatusOr<HttpReply> reply = http().Send(request);
  absl::StatusOr<Object> object =
      reply.ok() ? Interpret(verb, name, *reply) : reply.status();
  if (object.ok()) return object;
  return WithContext(
      absl::StrCat(verb, " ", kind_.name, " ", options_.name_space, "/", name),
      object.status());
}

absl::StatusOr<ObjectSession::Object> KubernetesSession::Interpret(
    const std::string& verb, const std::string& name,
    const HttpReply& reply) const {
  nlohmann::json json = ParseReply(reply.body);
  // Only the API server's own word makes an object absent, not a proxy's 404.
  const bool is_absent = reply.status == 404 &&
                         TextAt(json, {"details", "name"}) == name &&
                         TextAt(json, {"details", "kind"}) == kind_.resource;
  if (verb == "get" && is_absent) return ObjectOf(reply);
  if (verb != "get" && (is_absent || reply.status == 409))
    return Conflict(reply);
  if (reply.status / 100 != 2 && TextAt(json, {"kind"}) == "Status") {
    std::string detail = absl::StrReplaceAll(
        absl::CHexEscape(TextAt(json, {"message"}).substr(0, 500)),
        {{"\\\"", "\""}});
    if (reply.status == 401) detail += "; check token_file, or cert and key";
    if (reply.status == 403) {
      absl::StrAppend(&detail,
                      "; bind a Role with the verbs get, create and "
                      "update on ",
                      kind_.resource);
    }
    return HttpError(reply.status, detail);
  }
  Object object = ObjectOf(reply);
  if (reply.status / 100 != 2 || TextAt(json, {"kind"}) != kind_.name ||
      !HasUsualShape(json) ||
      !absl::SimpleAtoi(TextAt(json, {"metadata", "resourceVersion"}),
                        &object.content.version) ||
      object.content.version == 0) {
    return HttpError(
        reply.status,
        absl::StrCat("the reply is not a ", kind_.name,
                     " from an API server; check the address and the scheme"));
  }
  absl::StatusOr<std::string> value = kind_.decode(json);
  if (!value.ok()) return value.status();
  object.content.value = *std::move(value);
  object.content.age = AgeOf(json, reply.date);
  json["metadata"].erase("managedFields");  // The server keeps them.
  json.erase("binaryData");                 // Each write replaces it.
  object.handle = json.dump();
  return object;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

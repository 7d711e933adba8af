// SPDX-License-Identifier: Apache-2.0
//
// KubernetesSession: reads and writes the objects of one kind in one namespace.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_SESSION_H_
#define TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_SESSION_H_

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/kubernetes/kubernetes_kinds.h"
#include "src/io/http_client.h"
#include "src/store/object_session.h"
#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct KubernetesSettings {
  KubernetesOptions options;  // With a pod's defaults filled in.
  const KubernetesKind* kind;
  std::shared_ptr<const HttpTarget> target;
  bool is_own_namespace;  // The pod runs in it.
};

class KubernetesSession final : public ObjectSession {
 public:
  explicit KubernetesSession(const KubernetesSettings& settings);

 private:
  absl::StatusOr<Object> Read(const std::string& key) override;
  absl::StatusOr<Object> Write(const std::string& key, const Object& before,
                               const std::string& value) override;
  absl::Status VisitLocks(const std::string& prefix,
                          LockVisitor visit) override;

  std::string FullName(const std::string& key) const;
  absl::Status CheckNamespace();
  absl::Status ErrorOf(const HttpReply& reply, const char* verbs) const;
  absl::StatusOr<absl::Duration> MeasureDateLead(const std::string& key,
                                                 const Object& before) override;

  absl::StatusOr<HttpReply> Send(HttpRequest request);
  absl::StatusOr<HttpReply> ReadPage(const std::string& token);
  absl::StatusOr<Object> Call(const std::string& verb, const std::string& name,
                              std::string body);
  absl::StatusOr<Object> Interpret(const std::string& verb,
                                   const std::string& name,
                                   const HttpReply& reply) const;
  absl::StatusOr<Object> Decode(nlohmann::json json, absl::Time date) const;

  const KubernetesOptions options_;
  const KubernetesKind& kind_;
  const std::string collection_;  // The URL path of the `kind_` objects.
  bool has_checked_namespace_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_KUBERNETES_KUBERNETES_SESSION_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/resource_markers.h"

#include <string>

#include "absl/status/status.h"
#include "src/testing/conformance/resource_client.h"
#include "src/txn/audit/markers.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::ResourceSubject;

}  // namespace

Finding AnIdentityAnnouncesMarkers(ResourceSubject& subject) {
  ResourceClient client(&subject, ResourceClient::kWithMarkers);
  const auto identity = client.Identify();
  if (!client.trial().ok()) return client.trial().Result();
  if (!identity.ok())
    return Finding::NotChecked(std::string(identity.status().message()));
  client.trial().Expect(
      client.has_fence() || !ResourceAccess::AnnouncesMarkers(*identity),
      "a wrapper hides the resource's markers; derive it from ResourceWrapper");
  return client.trial().Result();
}

Finding OnlyACommitLeavesAMarker(ResourceSubject& subject) {
  ResourceClient client(&subject, ResourceClient::kWithMarkers);
  if (!client.has_fence()) return Finding::NotChecked(kNoMarkers);
  const Part aborted = {client.Prepare().id, ""};
  const Part committed = {client.Prepare().id, ""};
  client.Apply(aborted, Decision::kAbort);
  client.Apply(committed, Decision::kCommit);
  if (!client.CutPower()) client.Restart();
  client.Apply(committed, Decision::kCommit);
  client.ExpectDone(1, "a commit without its work");
  absl::Status status;
  client.Retry([&] {
    status = client.Wait(client.StartApply(aborted, Decision::kCommit));
    return status.ok() || absl::IsDataLoss(status);
  });
  client.trial().Expect(
      absl::IsDataLoss(status),
      "a commit with neither a branch nor a marker returned " +
          status.ToString() + ", not kDataLoss");
  return client.trial().Result();
}

Finding AnAuditCountsTheCommits(ResourceSubject& subject) {
  ResourceClient client(&subject, ResourceClient::kWithMarkers);
  if (!client.has_fence()) return Finding::NotChecked(kNoMarkers);
  client.Apply(client.Prepare(), Decision::kCommit);
  client.Apply(client.Prepare(), Decision::kAbort);
  TxnId foreign = client.Unknown().id;
  foreign.coordinator += '0';
  client.Apply(client.PrepareAs(foreign), Decision::kCommit);
  const AuditResult match = client.Audit(/*commits=*/1);
  client.trial().Expect(
      match.is_conclusive && match.finding.empty(),
      "Audit did not confirm a correct statement: " + match.finding);
  client.trial().Expect(!client.Audit(/*commits=*/2).finding.empty(),
                        "Audit did not notice that the data lacks a commit");
  return client.trial().Result();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

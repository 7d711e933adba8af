// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/resource_limits.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/random.h"
#include "src/testing/conformance/resource_client.h"
#include "src/testing/conformance/store_hold.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::ResourceSubject;

// Waits until the resource is connected, so that a later no vote is likely to
// be caused by the transaction's id.
void AwaitYesVotes(ResourceClient& client) {
  client.Apply(client.Prepare(), Decision::kAbort);
}

// Prepares new work under `id`. Returns nullopt if the resource keeps voting
// no, which is the safe answer to an id that it cannot store.
std::optional<Part> PrepareIfAccepted(ResourceClient& client, const TxnId& id) {
  constexpr int kTries = 10;
  Part part = {id, client.NewPart().work};
  for (int i = 0; i < kTries && client.trial().ok(); ++i) {
    if (client.Wait(client.StartPrepare(part)).kind == Vote::kYes) return part;
  }
  return std::nullopt;
}

// Prepares a transaction whose coordinator has the longest name that the
// resource accepts, give or take a factor of two.
Part PrepareWithLongName(ResourceClient& client) {
  AwaitYesVotes(client);
  TxnId id = client.Unknown().id;
  const std::string usual_name = id.coordinator;
  for (size_t size = TxnId::kCoordinatorBytesMax; size > usual_name.size();
       size /= 2) {
    id.coordinator = std::string(size - usual_name.size(), 'c') + usual_name;
    if (std::optional<Part> part = PrepareIfAccepted(client, id))
      return *std::move(part);
    client.trial().Advise(
        false, absl::StrCat("the resource votes no if TxnId::coordinator has ",
                            size, " bytes, so keep coordinators' names short"));
  }
  return client.Prepare();
}

TxnId WithOtherLastByte(TxnId id) {
  id.coordinator.back() = id.coordinator.back() == '0' ? '1' : '0';
  return id;
}

// Expects that the prepared `parts` stay separate transactions.
void ExpectApart(ResourceClient& client, std::vector<Part> parts) {
  client.ExpectPrepared(parts);
  client.Restart();
  client.Apply({parts.back().id, ""}, Decision::kAbort);
  parts.pop_back();
  client.Commit(parts);
}

}  // namespace

Finding TheLongestIdsStayApart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const Part first = PrepareWithLongName(client);
  TxnId next = first.id;
  next.number = client.Unknown().id.number;
  ExpectApart(client, {first, client.PrepareAs(next),
                       client.PrepareAs(WithOtherLastByte(first.id))});
  return client.trial().Result();
}

Finding TheLargestNumbersStayApart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  AwaitYesVotes(client);
  constexpr uint64_t kLargest = INT64_MAX;
  const std::string name = client.Unknown().id.coordinator;
  const std::optional<Part> first =
      PrepareIfAccepted(client, {name, {kLargest, kLargest}});
  if (!first.has_value()) {
    client.trial().Expect(
        false, "Prepare never voted yes on an id whose numbers are 2^63 - 1");
    return client.trial().Result();
  }
  ExpectApart(client,
              {*first, client.PrepareAs({name, {kLargest, kLargest - 1}}),
               client.PrepareAs({name, {kLargest - 1, kLargest}})});
  return client.trial().Result();
}

Finding TheLargestFencesStayApart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  // In 32 bits, this epoch would be 0.
  const absl::Status large = client.Fence(Epoch{1} << 62);
  if (client.trial().ok() && absl::IsInvalidArgument(large)) {
    return {
        Finding::kKept, "",
        client.trial().record()->WithErrors(
            "the resource refuses large epochs, so the participant's log must "
            "count its epochs from 1")};
  }
  client.trial().Expect(large.ok(),
                        "Fence refused the epoch 2^62: " + large.ToString());
  client.FenceNextEpoch(/*step=*/kLogEpochMax - 1 - client.epoch());
  if (!client.Restart()) client.FenceNextEpoch();
  for (const Epoch old : {kLogEpochMax, kLogEpochMax - 1, Epoch{UINT32_MAX}})
    client.ExpectDeposed([&] { return client.Fence(old); }, "Fence");
  const auto identity = client.Identify();
  client.trial().Expect(!identity.ok() || identity->epoch == kLogEpochMax,
                        "Identify did not return the epoch kLogEpochMax");
  client.Commit({client.Prepare()});
  return client.trial().Result();
}

Finding TheLongestNameIsKept(ResourceSubject& subject) {
  std::string name = UniqueId();
  name.insert(0, Envelope::kNameBytesMax - name.size(), 'p');
  ResourceClient client(&subject, name);
  const absl::Status fenced = client.TryNextFence();
  if (absl::IsUnimplemented(fenced)) return Finding::NotChecked(kNoFence);
  const std::optional<Part> part =
      fenced.ok() ? PrepareIfAccepted(client, client.Unknown().id)
                  : std::nullopt;
  if (!part.has_value()) {
    client.trial().Advise(
        false, absl::StrCat("the resource refuses a participant's name of ",
                            name.size(), " bytes, so keep that name short"));
    return client.trial().Result();
  }
  subject.Restart();
  client.ExpectDeposed([&] { return client.Fence(client.epoch()); },
                       "with the longest participant's name, Fence");
  client.FenceNextEpoch();
  client.Commit({*part});
  return client.trial().Result();
}

Finding AnAuditKeepsTheLongestNamesApart(ResourceSubject& subject) {
  ResourceClient client(&subject, ResourceClient::kWithMarkers);
  if (!client.has_fence()) return Finding::NotChecked(kNoMarkers);
  const Part own = PrepareWithLongName(client);
  client.Commit({own, client.PrepareAs(WithOtherLastByte(own.id))});
  const AuditResult result = client.Audit(/*commits=*/1, own.id.coordinator);
  client.trial().Expect(
      result.is_conclusive && result.finding.empty(),
      "Audit confused two coordinators whose long names differ only in their "
      "last byte: " +
          result.finding);
  return client.trial().Result();
}

Finding TheLargestWorkIsKept(ResourceSubject& subject) {
  ResourceClient client(&subject);
  Part part = client.Unknown();
  part.work = subject.NewWorkOfTheLargestSize();
  if (part.work.empty()) return NeedsHook("NewWorkOfTheLargestSize()");
  part.key = UniqueId();
  Vote vote = client.Request(&part);
  const bool has_keys = vote.cause != Vote::kNoPrepareOnce;
  if (!has_keys) {
    part.key.clear();
    vote = client.Request(&part);
  }
  client.trial().Expect(vote.kind == Vote::kYes,
                        "the largest work got no yes vote: " + vote.reason);
  client.Restart();
  client.Commit({part});
  client.trial().Expect(
      !has_keys || client.Request(&part).kind == Vote::kReadOnly,
      "the key of the largest work got no read-only vote when it was repeated; "
      "store the whole work, or a hash of it");
  return client.trial().Result();
}

Finding ResourceCallsDoNotWait(ResourceSubject& subject) {
  ResourceClient client(&subject);
  Resource& resource = *subject.resource();
  return TryWhileHeldUp(subject, client.trial(), [&](StoreHold& hold) {
    const Part prepared = client.Prepare();
    const Part plain = client.NewPart();
    const Part keyed = client.NewPart();
    if (hold.Begin()) {
      hold.Call("Apply", [&] {
        resource.Apply(prepared.id, Decision::kAbort, prepared.work,
                       hold.WriteDone());
      });
      hold.Call("Prepare",
                [&] { resource.Prepare(plain.id, plain.work, hold.Done()); });
      hold.Call("PrepareOnce", [&] {
        resource.PrepareOnce(keyed.id, {UniqueId(), keyed.work}, hold.Done());
      });
      hold.Call("ListPrepared", [&] { resource.ListPrepared(hold.Done()); });
      hold.Call("FindKey", [&] { resource.FindKey(UniqueId(), hold.Done()); });
      hold.Call("InterruptAbortedBranch",
                [&] { resource.InterruptAbortedBranch(plain.id); });
      hold.Call("SafetyWarnings", [&] { resource.SafetyWarnings(); });
      hold.End();
    }
    for (const Part& part : {prepared, plain, keyed})
      client.Apply(part, Decision::kAbort);
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/resource_calls.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/strip.h"
#include "src/internal/mutex.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status WithRefusalCode(absl::Status error, absl::StatusCode code) {
  if (code == absl::StatusCode::kOk)
    code = absl::StatusCode::kFailedPrecondition;
  const std::string byte(1, static_cast<char>(code));
  error.SetPayload(kRefusalCodePayload, absl::Cord(byte));
  return error;
}

absl::Status RefusalOfResource(const absl::Status& error) {
  const auto code = error.GetPayload(kRefusalCodePayload);
  if (!code.has_value()) return absl::OkStatus();
  return {static_cast<absl::StatusCode>((*code)[0]), error.message()};
}

void ResourceCalls::ListPrepared(std::function<void(const Branches&)> done) {
  resource_->ListPrepared(
      [reply = std::move(done)](const absl::StatusOr<std::vector<TxnId>>& ids) {
        if (!ids.ok()) return reply(ids.status());
        std::vector<Database::PreparedBranch> branches;
        branches.reserve(ids->size());
        for (const TxnId& id : *ids) branches.push_back({id, std::nullopt});
        reply(std::move(branches));
      });
}

void ResourceCalls::Prepare(const TxnId& id, const std::string& work,
                            std::function<void(absl::StatusOr<Vote>)> done) {
  if (const absl::Status begun = BeginCall(id); !begun.ok()) return done(begun);
  resource_->Prepare(
      id, work,
      [self = shared_from_this(), id, reply = std::move(done)](Vote vote) {
        self->EndCall(id);
        reply(std::move(vote));
      });
}

void ResourceCalls::Apply(const TxnId& id, Decision decision,
                          const std::string& work, Done done) {
  if (const absl::Status begun = BeginCall(id); !begun.ok()) return done(begun);
  resource_->Apply(id, decision, work,
                   [self = shared_from_this(), id,
                    reply = std::move(done)](absl::Status status) {
                     self->EndCall(id);
                     reply(std::move(status));
                   });
}

void ResourceCalls::Finish(const TxnId& id, Decision decision,
                           const std::string& receipt, Done done) {
  std::string work;
  if (!absl::WebSafeBase64Unescape(absl::StripPrefix(receipt, "w"), &work)) {
    return done(Loggable(absl::DataLossError(
        "trivet_decision holds damaged work for the resource")));
  }
  Apply(id, decision, work, std::move(done));
}

void ResourceCalls::InterruptPrepare(const TxnId& id) {
  {
    const MutexLock lock(&mu_);
    if (running_.count(id) == 0) return;
  }
  // The mutex must be free, because the resource may vote within this call.
  resource_->InterruptAbortedBranch(id);
}

std::string ResourceCalls::ReceiptOf(const std::string& work) {
  return "w" + absl::WebSafeBase64Escape(work);
}

absl::Status ResourceCalls::BeginCall(const TxnId& id) {
  const MutexLock lock(&mu_);
  if (running_.insert(id).second) return absl::OkStatus();
  return EarlierCallIsRunning();
}

void ResourceCalls::EndCall(const TxnId& id) {
  const MutexLock lock(&mu_);
  running_.erase(id);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

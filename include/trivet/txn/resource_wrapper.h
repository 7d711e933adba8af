// SPDX-License-Identifier: Apache-2.0
//
// ResourceWrapper: a Resource that forwards every call to another resource, its
// *target*. Derive from the wrapper to change or observe some methods. All
// other methods are forwarded to the target, including methods that a later
// release adds.
//
// A participant calls PrepareOnce instead of Prepare for a transaction that has
// an idempotency key. To see every transaction, override both of these methods.
//
// Thread safety: the same as the target's.

#ifndef TRIVET_TXN_RESOURCE_WRAPPER_H_
#define TRIVET_TXN_RESOURCE_WRAPPER_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT ResourceWrapper : public Resource {
 public:
  // Does not own `target`, which must outlive the last call of the wrapper.
  explicit ResourceWrapper(Resource* target) : target_(target) {}

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    target_->ListPrepared(std::move(done));
  }
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    target_->Prepare(id, std::move(work), std::move(done));
  }
  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    target_->Apply(id, decision, std::move(work), std::move(done));
  }
  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    return target_->Fence(participant, epoch);
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    target_->PrepareOnce(id, std::move(request), std::move(done));
  }
  absl::StatusOr<Identity> Identify(const std::string& participant) override {
    return target_->Identify(participant);
  }
  absl::Status JoinDatabases(const std::string& database) override {
    return target_->JoinDatabases(database);
  }
  std::vector<std::string> SafetyWarnings() const override {
    return target_->SafetyWarnings();
  }
  void FindKey(
      std::string key,
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
          done) override {
    target_->FindKey(std::move(key), std::move(done));
  }
  void InterruptAbortedBranch(const TxnId& id) override {
    target_->InterruptAbortedBranch(id);
  }

 protected:
  Resource* target() const { return target_; }

 private:
  internal::Markers* markers() override { return target_->markers(); }

  Resource* target_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_RESOURCE_WRAPPER_H_

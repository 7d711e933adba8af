// SPDX-License-Identifier: Apache-2.0
//
// FencedResource: one process's view of a Resource that standbys share. It adds
// the fence to a resource that completes each call inside the call.

#ifndef TRIVET_TESTS_SUPPORT_FENCED_RESOURCE_H_
#define TRIVET_TESTS_SUPPORT_FENCED_RESOURCE_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// For one thread.
class FencedResource : public Resource {
 public:
  // All views share both arguments.
  FencedResource(Resource* data, Epoch* stored)
      : data_(data), stored_(stored) {}

  absl::Status Fence(const std::string& /*participant*/, Epoch epoch) override {
    if (epoch <= *stored_) return Deposed();
    *stored_ = own_ = epoch;
    return absl::OkStatus();
  }

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    if (own_ != *stored_) return std::move(done)(Deposed());
    data_->ListPrepared(std::move(done));
  }

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    if (own_ != *stored_) return std::move(done)({Vote::kNo, "deposed"});
    data_->Prepare(id, std::move(work), std::move(done));
  }

  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (own_ != *stored_) return std::move(done)(Deposed());
    data_->Apply(id, decision, std::move(work), std::move(done));
  }

 protected:
  static absl::Status Deposed() { return absl::AbortedError("stale epoch"); }

  Resource* const data_;
  Epoch* const stored_;
  Epoch own_ = 0;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_FENCED_RESOURCE_H_

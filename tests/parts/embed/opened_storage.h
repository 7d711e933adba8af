// SPDX-License-Identifier: Apache-2.0
//
// OpenedStorage: a fixture with a Storage and one fenced resource.

#ifndef TRIVET_TESTS_PARTS_EMBED_OPENED_STORAGE_H_
#define TRIVET_TESTS_PARTS_EMBED_OPENED_STORAGE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace embed {

class OpenedStorage : public ::testing::Test {
 protected:
  void SetUp() override { Open(); }

  void Close() {
    resource_ = nullptr;
    storage_ = nullptr;
  }

  void Open() {
    Close();
    store_.Set(TestStore::kNone);
    auto opened = Storage::Open(
        &store_, {absl::Hours(1), warnings_.log(), replay_after_repair_});
    ASSERT_EQ(opened.status(), absl::OkStatus());
    storage_ = *std::move(opened);
    resource_ = storage_->NewResource("p", AddToRows);
    ASSERT_EQ(Fence(++epoch_), absl::OkStatus());
  }

  absl::Status Fence(Epoch epoch) {
    return internal::ResourceAccess::FenceWithMarkers(resource_.get(), "p",
                                                      epoch, {});
  }

  void CutPowerAndOpen() {
    store_.Set(TestStore::kLosesWrite);
    Open();
  }

  std::string Prepare(uint64_t txn, const std::string& work,
                      const std::string& key = "") {
    return Shown(VoteOf(*resource_, txn, work, key));
  }

  void Commit(uint64_t txn, const std::string& work,
              const std::string& key = "") {
    EXPECT_THAT(Prepare(txn, work, key), ::testing::StartsWith("yes"));
    EXPECT_EQ(Finish(*resource_, txn), absl::OkStatus());
  }

  // Waits for no row.
  std::string Local(const std::string& work) {
    return TextOf(storage_->Transact(Locally(work), absl::ZeroDuration()));
  }

  std::string Find(const std::string& key) {
    Awaiter<absl::StatusOr<std::optional<std::string>>> pending;
    resource_->FindKey(key, pending.Done());
    const auto found = pending.Wait();
    return found.ok() ? found->value_or("none") : found.status().ToString();
  }

  // Returns the finding, if the coordinator has `commits` below `next`.
  std::string Audit(uint64_t next, uint64_t commits) {
    AuditRequest request;
    request.horizon = request.advance_to = {1, next};
    request.statement = {{1, 0}, {1, next}, {}, {}, commits};
    Awaiter<absl::StatusOr<AuditResult>> result;
    internal::ResourceAccess::MarkersOf(resource_.get())
        ->Audit("bank#1", request, result.Done());
    return result.Wait().value().finding;
  }

  Warnings warnings_;
  TestStore store_;
  Epoch epoch_ = 0;
  bool replay_after_repair_ = false;
  std::unique_ptr<Storage> storage_;
  std::unique_ptr<Resource> resource_;
};

}  // namespace embed
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_EMBED_OPENED_STORAGE_H_

// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/stopped_host.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/repair.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::StatusOr<std::unique_ptr<StoppedHost>> StoppedHost::Open(
    KeyValueStore* store, const std::string& name) {
  absl::Status status = CheckNodeName("name", name);
  if (!status.ok()) return status;
  // The Host's key_retention is unknown here, so keep all idempotency keys
  // during the repair.
  StorageOptions options;
  options.key_retention = absl::InfiniteDuration();
  // The store may belong to a Cluster. A StoppedHost never writes a row, so it
  // needs none of the hooks through which a Cluster observes such writes.
  auto stores =
      HostStores::Open(store, StoreUser::kStoppedHost, name, options,
                       /*work=*/nullptr, std::make_shared<RowRules>());
  if (!stores.ok()) return stores.status();
  return std::unique_ptr<StoppedHost>(new StoppedHost(*std::move(stores)));
}

StoppedHost::StoppedHost(std::unique_ptr<HostStores> stores)
    : stores_(std::move(stores)) {}

StoppedHost::~StoppedHost() = default;

absl::Status StoppedHost::ForgetLockNodes() {
  return StoredCounter::ForgetLists(stores_->core->journal());
}

// The mark goes last, so that no crash lets the node start with an old token.
absl::Status StoppedHost::AcceptBackup() {
  absl::Status status = ForgetLockNodes();
  if (!status.ok()) return status;
  return stores_->core->journal().Call([](Edit& edit) {
    edit.Put(std::string(KeyValueStore::kBackupKey), std::nullopt);
    return absl::OkStatus();
  });
}

std::vector<StoppedRole> StoppedHost::roles() const {
  return {
      {CoordinatorOf(stores_->name), stores_->coordinator_log.get()},
      {stores_->name, stores_->participant_log.get(), stores_->resource.get()}};
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/storage.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/wait.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/journal/stored_log.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "src/parts/embed/rows/local_transactions.h"
#include "src/parts/embed/rows/row_resource.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::StatusOr<std::unique_ptr<Storage>> Storage::Open(
    KeyValueStore* store, const StorageOptions& options) {
  auto core = Core::Open(store, StoreUser::kStorage, options);
  if (!core.ok()) return core.status();
  return std::unique_ptr<Storage>(
      new Storage(std::make_unique<LocalTransactions>(*std::move(core))));
}

Storage::Storage(std::unique_ptr<LocalTransactions> local)
    : local_(std::move(local)) {}

// Close runs the pending callbacks before `local_` is destroyed, because they
// may still call this Storage.
Storage::~Storage() { local_->Close(); }

absl::StatusOr<std::unique_ptr<LogStore>> Storage::OpenLog(std::string name,
                                                           bool create) {
  absl::Status found = FindLog(*local_->core(), name, create);
  if (!found.ok()) return found;
  return MakeLog(local_->core(), std::move(name));
}

std::unique_ptr<Resource> Storage::NewResource(std::string name, RowWork work) {
  return MakeResource(local_->core(), std::move(name), std::move(work),
                      /*is_hosted=*/false);
}

std::unique_ptr<VersionedStore> Storage::NewRegisters() {
  return std::make_unique<StoredRegisters>(local_->core());
}

void Storage::TransactAsync(LocalWork work, absl::Duration timeout,
                            LocalDone done) {
  local_->Start(std::move(work), timeout, std::move(done));
}

absl::StatusOr<std::string> Storage::Transact(LocalWork work,
                                              absl::Duration timeout) {
  if (local_->core()->journal().IsSimulated())
    return absl::FailedPreconditionError(
        "Transact would block the simulation; use TransactAsync");
  absl::Status status = local_->core()->journal().CheckMayBlock();
  if (!status.ok()) return status;
  return internal::Block<absl::StatusOr<std::string>>([&](auto done) {
    TransactAsync(std::move(work), timeout, std::move(done));
  });
}

absl::Status Storage::Health() const {
  absl::Status health = local_->core()->journal().Health();
  health.Update(local_->core()->journal().HealthOfReads());
  health.Update(local_->core()->journal().CheckProgress());
  return health;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

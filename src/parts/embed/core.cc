// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/core.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "src/internal/reservation.h"
#include "src/internal/simulated_process.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/storage.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::StatusOr<std::shared_ptr<Core>> Core::Open(
    KeyValueStore* store, StoreUser user, const StorageOptions& options,
    std::shared_ptr<RowRules> rules) {
  if (store == nullptr)
    return absl::InvalidArgumentError("the KeyValueStore is null");
  absl::Status status = internal::CheckFields(
      "StorageOptions", {internal::CheckKeyRetention(options.key_retention)});
  if (!status.ok()) return status;
  // The store is reserved before a Core exists, because even the destruction of
  // an unused Core may call the store.
  auto reservation = std::make_unique<internal::Reservation>();
  status = reservation->TakeStore(store, internal::Simulator::ProcessOf(store));
  if (!status.ok()) return status;
  auto core = std::make_shared<Core>(store, internal::WithDefaultLog(options));
  core->reservation_ = std::move(reservation);
  core->rules_ = std::move(rules);
  status = core->journal_.Start();
  if (!status.ok()) return status;
  status = core->journal_.Call([&](Edit& edit) {
    absl::Status checked;
    if (core->rules_ != nullptr) checked = core->rules_->CheckUntouched(&edit);
    if (checked.ok()) checked = CheckStore(store, user);
    if (!checked.ok()) return checked;
    core->key_size_max_ = store->KeySizeMax();
    const auto clock = edit.Read<ClockEntry>(KeyOf(Table::kClock));
    core->branches_.Load(&edit);
    if (edit.ok()) core->journal_.StartClock(clock.value_or(ClockEntry()).time);
    return absl::OkStatus();
  });
  if (status.ok() && core->rules_ != nullptr) {
    status = core->journal_.Call(
        [&](Edit& edit) { return core->rules_->OnOpen(core.get(), &edit); });
  }
  if (!status.ok()) return status;
  return core;
}

Core::Core(KeyValueStore* store, const StorageOptions& options)
    : key_retention_(options.key_retention),
      keeps_refusals_(!options.replay_after_repair),
      journal_(store, options.event_log,
               [this] { return locks_.Advance(Now()); }) {}

bool Core::Commit(const TouchedRows& rows, Edit* edit) {
  bool has_write = false;
  for (const auto& row : rows) {
    const std::optional<KeyValueStore::Value>& write = row.second;
    if (!write.has_value()) continue;
    edit->Put(row.first, *write);
    has_write = true;
  }
  if (has_write && rules_ != nullptr && edit->ok())
    rules_->OnCommit(rows, edit);
  return has_write;
}

void Core::Finish(const void* owner) {
  // Wait for the queued jobs before cancelling, because their callbacks may
  // still submit requests that must be cancelled too.
  journal_.AwaitJobs();
  journal_.Post([this, owner] { locks_.Cancel(owner); });
  journal_.AwaitJobs();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

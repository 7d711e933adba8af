// SPDX-License-Identifier: Apache-2.0

#include "src/embed/core.h"

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/thread/system_clock.h"
#include "src/databases/sql_votes.h"
#include "src/embed/journal/edit.h"
#include "src/embed/journal/layout.h"
#include "src/embed/journal/store_check.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "trivet/embed/key_value_store.h"
#include "trivet/embed/storage.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::StatusOr<std::shared_ptr<Core>> Core::Open(
    KeyValueStore* store, const StorageOptions& options) {
  if (store == nullptr)
    return absl::InvalidArgumentError("the KeyValueStore is null");
  absl::Status status = internal::CheckFields(
      "StorageOptions", {internal::CheckKeyRetention(options.key_retention)});
  if (!status.ok()) return status;
  auto core = std::make_shared<Core>(store, internal::WithDefaultLog(options));
  status = core->journal_.Start();
  if (!status.ok()) return status;
  status = core->journal_.Call([&](Edit& edit) {
    if (absl::Status checked = CheckStore(store); !checked.ok()) return checked;
    core->key_size_max_ = store->KeySizeMax();
    const auto clock = edit.Read<ClockEntry>(KeyOf(Table::kClock));
    core->branches_.Load(&edit);
    if (edit.ok()) core->journal_.StartClock(clock.value_or(ClockEntry()).time);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return core;
}

Core::Core(KeyValueStore* store, const StorageOptions& options)
    : key_retention_(options.key_retention),
      journal_(store, options.event_log,
               [this] { return locks_.Advance(internal::SystemNow()); }) {}

void Core::Finish(const void* owner) {
  journal_.AwaitJobs();  // A callback that is running may still add a job.
  journal_.Post([this, owner] { locks_.Cancel(owner); });
  journal_.AwaitJobs();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/store/local_registers.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/shard_mark_key.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// A disk is outdated if its count is below the count in the shared store. A
// node raises the count on its disk first, so a backup can be ahead by one.
absl::Status LocalRegisters::OutdateIfBackup() {
  const std::string backup_key(KeyValueStore::kBackupKey);
  Edit edit = context_.BeginReads();
  if (!edit.Get(backup_key).has_value()) return edit.status();
  const std::string place =
      KeyOf(Table::kLocalRegister) + internal::kLocalMarkKey;
  if (auto stored = edit.Read<LocalRegister>(place)) {
    auto mark = internal::DecodeDiskCounter({stored->value, stored->version});
    if (!mark.ok()) return mark.status();
    mark->count -= std::min<uint64_t>(mark->count, 2);
    stored->value = internal::EncodeDiskCounter(*mark);
    context_.disk.unwritten[place] = Seal(*stored, place);
  }
  if (edit.ok()) context_.disk.unwritten[backup_key] = std::nullopt;
  return edit.status();
}

void LocalRegisters::Get(const std::string& key,
                         VersionedStore::Done<VersionedValue> done) {
  calls_.push_back(
      {KeyOf(Table::kLocalRegister) + key, std::nullopt, std::move(done)});
}

void LocalRegisters::CompareAndSet(const std::string& key,
                                   uint64_t expected_version, std::string value,
                                   VersionedStore::Done<uint64_t> done) {
  calls_.push_back({KeyOf(Table::kLocalRegister) + key,
                    LocalRegister{std::move(value), expected_version + 1},
                    [last = std::move(done)](
                        const absl::StatusOr<VersionedValue>& result) mutable {
                      if (!result.ok()) return std::move(last)(result.status());
                      std::move(last)(result->version);
                    }});
}

absl::Status LocalRegisters::RunCalls() {
  for (Call& call : calls_) {
    if (call.has_run) continue;
    if (absl::Status status = Run(call); !status.ok()) return status;
    call.has_run = true;
  }
  return absl::OkStatus();
}

absl::Status LocalRegisters::Run(Call& call) {
  Edit edit = context_.BeginReads();
  LocalRegister stored =
      edit.Read<LocalRegister>(call.place).value_or(LocalRegister());
  if (!context_.EndReads(edit)) {
    if (!absl::IsDataLoss(edit.status())) return edit.status();
    // The entry is damaged. Unlike other read errors, this one is not retried,
    // because waiting cannot repair the entry. So the call fails at once.
    call.result = edit.status();
  } else if (!call.write.has_value()) {
    call.result = VersionedValue{std::move(stored.value), stored.version};
  } else if (stored.version + 1 != call.write->version) {
    call.result = absl::AbortedError("the register has another version");
  } else {
    context_.disk.unwritten[call.place] = Seal(*call.write, call.place);
    call.result = VersionedValue{"", call.write->version};
  }
  return absl::OkStatus();
}

void LocalRegisters::AnswerAll() {
  for (Call& call : std::exchange(calls_, {}))
    std::move(call.done)(std::move(call.result));
}

void LocalRegisters::FailAll(const absl::Status& error) {
  for (Call& call : std::exchange(calls_, {})) std::move(call.done)(error);
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

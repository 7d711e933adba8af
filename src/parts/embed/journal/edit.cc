// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/edit.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/crc32c.h"
#include "src/internal/guarded.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::Status StoreError(const char* method, const absl::Status& error) {
  if (error.ok()) return error;
  return absl::UnavailableError(absl::StrCat(
      "KeyValueStore::", method, " failed with ", internal::LogText(error)));
}

Edit::Value Edit::Get(const std::string& key) {
  if (!ok()) return std::nullopt;
  for (const KeyValueStore::Writes* layer :
       {&writes_, &overlay_->cached, &overlay_->unwritten}) {
    if (const auto found = layer->find(key); found != layer->end())
      return found->second;
  }
  absl::StatusOr<Value> value =
      internal::Guarded([&] { return overlay_->store->Get(key); });
  status_ = StoreError("Get", value.status());
  if (!value.ok()) {
    overlay_->failed_reads.NoteGet(key);
    return std::nullopt;
  }
  if (IsCached(key)) overlay_->cached[key] = *value;
  return *std::move(value);
}

void Edit::Scan(
    std::string first, const std::string& end,
    absl::FunctionRef<bool(const std::string&, const std::string&)> visit) {
  constexpr size_t kPageBytes = 256 << 10;
  // The store is read in batches of `limit` entries. The first batch is small,
  // because many scans stop at their first entry.
  for (size_t limit = 2; ok() && first < end;) {
    auto stored = internal::Guarded(
        [&] { return overlay_->store->Scan(first, end, limit); });
    status_ = StoreError("Scan", stored.status());
    if (!stored.ok()) {
      overlay_->failed_reads.NoteScan(first, end, limit);
      return;
    }
    std::string next =
        stored->size() < limit ? end : stored->back().first + '\0';
    KeyValueStore::Writes page;
    size_t bytes = 1;
    for (auto& [key, value] : *stored) {
      bytes += value.size();
      page[std::move(key)] = std::move(value);
    }
    limit = std::min({8 * limit, 1 + limit * kPageBytes / bytes,
                      KeyValueStore::kScanLimitMax});
    for (const KeyValueStore::Writes* layer :
         {&overlay_->unwritten, &writes_}) {
      for (auto it = layer->lower_bound(first);
           it != layer->end() && it->first < next; ++it)
        page[it->first] = it->second;
    }
    for (const auto& entry : page) {
      const Value& value = entry.second;
      if (value.has_value() && !visit(entry.first, *value)) return;
    }
    first = std::move(next);
  }
}

bool Edit::HasAny(const std::string& first, const std::string& end) {
  bool has_any = false;
  Scan(first, end, [&](const std::string&, const std::string&) {
    has_any = true;
    return false;
  });
  return has_any;
}

// A name's id is its CRC-32C, or the next free number after a collision (linear
// probing). Names are never deleted, so the search can stop at the first free
// id.
NameId Edit::IdOf(const std::string& name) {
  if (const auto known = overlay_->ids.find(name); known != overlay_->ids.end())
    return known->second;
  for (NameId id = internal::Crc32c(name);; ++id) {
    const std::string key = KeyOf(Table::kName, id);
    const auto stored = Read<BytesEntry>(key);
    if (!stored.has_value()) Write(key, BytesEntry{name});
    if (stored.has_value() && stored->bytes != name) continue;
    // An id that this edit has assigned is not cached, because the edit may
    // still be discarded.
    if (writes_.count(key) == 0) overlay_->ids[name] = id;
    return id;
  }
}

void Edit::FailAsDamaged(const std::string& key) {
  status_.Update(absl::DataLossError(
      absl::StrCat("trivet's entry ", internal::Quoted(key),
                   " is damaged or missing; check that no other code writes "
                   "keys with that prefix, and restore the store")));
}

void Edit::FailAsUndecodable(const std::string& key, const std::string& value) {
  overlay_->failed_reads.NoteDamaged(key, value);
  FailAsDamaged(key);
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

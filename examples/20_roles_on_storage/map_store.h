// SPDX-License-Identifier: Apache-2.0
//
// MapStore: a KeyValueStore in memory. Put your own store in its place.

#ifndef TRIVET_EXAMPLES_20_ROLES_ON_STORAGE_MAP_STORE_H_
#define TRIVET_EXAMPLES_20_ROLES_ON_STORAGE_MAP_STORE_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/embed.h"

// trivet calls these methods on one thread of its own, where they may block.
class MapStore final : public trivet::embed::KeyValueStore {
 public:
  absl::StatusOr<Value> Get(const std::string& key) override {
    const auto entry = entries_.find(key);
    if (entry == entries_.end()) return std::nullopt;
    return entry->second;
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    Entries found;
    for (auto entry = entries_.lower_bound(first);
         entry != entries_.end() && entry->first < end && found.size() < limit;
         ++entry) {
      found.emplace_back(*entry);
    }
    return found;
  }

  // A real store makes these writes in one transaction, and syncs it.
  absl::Status WriteAndSync(const Writes& writes) override {
    for (const auto& [key, value] : writes) {
      if (value.has_value()) {
        entries_[key] = *value;
      } else {
        entries_.erase(key);
      }
    }
    return absl::OkStatus();
  }

 private:
  std::map<std::string, std::string> entries_;
};

#endif  // TRIVET_EXAMPLES_20_ROLES_ON_STORAGE_MAP_STORE_H_

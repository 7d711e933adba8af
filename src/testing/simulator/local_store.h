// SPDX-License-Identifier: Apache-2.0
//
// LocalStore: the port behind SimHost::key_value_store. StoreFile: its data,
// which outlives the process.

#ifndef TRIVET_SRC_TESTING_SIMULATOR_LOCAL_STORE_H_
#define TRIVET_SRC_TESTING_SIMULATOR_LOCAL_STORE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Process;

class StoreFile {
 public:
  using Writes = embed::KeyValueStore::Writes;

  // The entries include the unsynced writes, as a page cache does.
  const std::map<std::string, std::string>& entries() const { return entries_; }
  size_t unsynced() const { return undo_.size(); }

  void Write(const Writes& writes) { undo_.push_back(Exchange(writes)); }
  void Sync() { undo_.clear(); }

  // Undoes all unsynced writes except the first `kept`.
  void LosePower(size_t kept);

 private:
  // Applies `writes`, and returns the writes that would undo them.
  Writes Exchange(Writes writes);

  std::map<std::string, std::string> entries_;
  std::vector<Writes> undo_;
};

class LocalStore final : public embed::KeyValueStore {
 public:
  // `name` must live as long as the World.
  LocalStore(Process* process, std::string_view name, StoreFile* file);

  absl::StatusOr<Value> Get(const std::string& key) override;
  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override;
  absl::Status WriteAndSync(const Writes& writes) override;

 private:
  Process* const process_;
  const std::string_view name_;
  const uint64_t hash_;
  StoreFile* const file_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_LOCAL_STORE_H_

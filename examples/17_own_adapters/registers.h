// SPDX-License-Identifier: Apache-2.0
//
// Registers: a BlockingStore, which keeps the leases. CasLockBackend builds the
// locks on these two methods, so the store needs no clock and no expiry.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_REGISTERS_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_REGISTERS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/store/blocking_store.h"

class Registers final : public trivet::BlockingStore {
 public:
  // Never delete a row, because fencing tokens come from its version.
  static constexpr char kSchema[] = R"(
      CREATE TABLE registers(key BLOB PRIMARY KEY, value BLOB,
                             version INTEGER) STRICT;
  )";

  explicit Registers(Store store) : store_(std::move(store)) {}

  absl::StatusOr<trivet::VersionedValue> Get(const std::string& key) override {
    return store_.Transact(
        [&]() -> absl::StatusOr<trivet::VersionedValue> { return Read(key); });
  }

  absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                         uint64_t expected_version,
                                         const std::string& value) override {
    return store_.Transact([&]() -> absl::StatusOr<uint64_t> {
      if (Read(key).version != expected_version)
        return absl::AbortedError("the key has another version");
      const uint64_t version = expected_version + 1;
      store_.Run("REPLACE INTO registers VALUES (?, ?, ?)",
                 {Bytes{key}, Bytes{value}, static_cast<int64_t>(version)});
      return version;
    });
  }

 private:
  trivet::VersionedValue Read(const std::string& key) {
    const std::vector<Row> rows = store_.Run(
        "SELECT value, version FROM registers WHERE key = ?", {Bytes{key}});
    if (rows.empty()) return {};
    return {rows[0][0].string, static_cast<uint64_t>(rows[0][1].number)};
  }

  Store store_;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_REGISTERS_H_

// SPDX-License-Identifier: Apache-2.0
//
// StoredRegisters: a VersionedStore whose compare-and-set registers are kept in
// a KeyValueStore.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_REGISTERS_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_REGISTERS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class StoredRegisters final : public VersionedStore, private CoreUser {
 public:
  explicit StoredRegisters(std::shared_ptr<Core> core)
      : CoreUser(std::move(core)) {}
  ~StoredRegisters() override { Close(); }

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override {
    Set(0, std::move(key), expected_version, std::move(value), std::move(done));
  }

  // Runs CompareAndSet on behalf of another node. If that node resends the call
  // with the same `request` id, it gets the same reply, unless the register has
  // been written again in the meantime.
  void Set(uint64_t request, std::string key, uint64_t expected_version,
           std::string value, Done<uint64_t> done);

  // Deletes, in the background, the registers of locks that have been free for
  // at least `age`.
  void DeleteFreeLocks(absl::Duration age);

  // Reads a register like Get, but synchronously, for a caller that is already
  // running on the journal's thread.
  static VersionedValue Read(const std::string& key, Edit& edit);

 private:
  void DeleteFreeLocksFrom(std::string first, absl::Duration age);
};

// Raises the version of every lock's register to at least `version`. Registers
// that are created later also continue from that version. If there is only one
// lock node, its fencing tokens come from these versions, so every later token
// is above `version`.
TRIVET_EXPORT void RaiseLockVersions(uint64_t version, Edit& edit);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_REGISTERS_H_

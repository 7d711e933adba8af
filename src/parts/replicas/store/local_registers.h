// SPDX-License-Identifier: Apache-2.0
//
// LocalRegisters: implements ShardOptions::local, the small versioned store in
// which the ShardNode keeps its own state on this node's disk. That state
// includes the *mark*, a counter with which the ShardNode detects that the disk
// has been emptied or restored from a backup.
//
// The ShardNode stops if a call to ShardOptions::local fails (S16). So while
// the underlying KeyValueStore is failing, such calls wait instead of returning
// an error. The StoreDriver decides when to give up (R11).
//
// Thread safety: only the KeyValueStore's thread may use it.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_LOCAL_REGISTERS_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_LOCAL_REGISTERS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/store/context.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class LocalRegisters {
 public:
  explicit LocalRegisters(Context* context) : context_(*context) {}

  // R15: if the store is marked as a backup, makes the ShardNode find the disk
  // outdated, however recent the backup is. Adds its writes to
  // `Context::disk.unwritten`. Call it before the ShardNode starts.
  absl::Status OutdateIfBackup();

  // Get and CompareAndSet only queue the call for RunCalls.
  void Get(const std::string& key, VersionedStore::Done<VersionedValue> done);
  void CompareAndSet(const std::string& key, uint64_t expected_version,
                     std::string value, VersionedStore::Done<uint64_t> done);

  // Runs the queued calls, and adds their writes to `Context::disk.unwritten`.
  // If a read of the store fails, returns the read's error, and leaves the
  // failed call and all later calls for the next RunCalls.
  absl::Status RunCalls();

  // Answers all calls with their results.
  // REQUIRES: RunCalls has succeeded, and its writes are now durable.
  void AnswerAll();

  // Answers all calls with `error`.
  void FailAll(const absl::Status& error);

 private:
  struct Call {
    std::string place;
    std::optional<LocalRegister> write;
    VersionedStore::Done<VersionedValue> done;
    bool has_run = false;
    absl::StatusOr<VersionedValue> result = VersionedValue();
  };

  absl::Status Run(Call& call);

  Context& context_;
  std::vector<Call> calls_;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_LOCAL_REGISTERS_H_

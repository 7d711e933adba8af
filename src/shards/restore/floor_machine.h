// SPDX-License-Identifier: Apache-2.0
//
// FloorMachine: reads the floors of a table's members, a few at a time, and
// keeps the highest. A floor is the highest clock that a node has saved, so a
// table with a lower clock is outdated.

#ifndef TRIVET_SRC_SHARDS_RESTORE_FLOOR_MACHINE_H_
#define TRIVET_SRC_SHARDS_RESTORE_FLOOR_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/node/step_context.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT FloorMachine {
 public:
  // REQUIRES: !is_reading().
  void Begin(std::vector<std::string> keys);
  void Advance(const StepContext& context);
  void OnDone(const absl::StatusOr<VersionedValue>& result);

  bool is_reading() const { return !keys_.empty() || calls_ > 0; }
  // The results of the reads since Begin. An error ends those reads early.
  uint64_t highest() const { return highest_; }
  const absl::Status& error() const { return error_; }

 private:
  std::vector<std::string> keys_;  // The keys that are yet to be read.
  size_t calls_ = 0;
  uint64_t highest_ = 0;
  absl::Status error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_RESTORE_FLOOR_MACHINE_H_

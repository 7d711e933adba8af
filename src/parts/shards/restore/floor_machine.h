// SPDX-License-Identifier: Apache-2.0
//
// FloorMachine: reads the floors of several nodes from the store, a few at a
// time, and keeps the highest floor.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_FLOOR_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_FLOOR_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/node/step_context.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT FloorMachine {
 public:
  // Starts to read the floors that are stored under `keys`. REQUIRES:
  // !is_reading().
  void Begin(std::vector<std::string> keys);
  void Advance(const StepContext& context);
  void OnDone(const absl::StatusOr<VersionedValue>& result);

  bool is_reading() const { return !keys_.empty() || calls_ > 0; }
  // The highest floor read since Begin, and the error of those reads, if any.
  // An error cancels the remaining reads.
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

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_FLOOR_MACHINE_H_

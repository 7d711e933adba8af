// SPDX-License-Identifier: Apache-2.0
// WaitFile: the file NAME-wait beside the database, through which processes
// wake each other and see which of them are alive. It holds no data, and mutual
// exclusion does not depend on it.
//
// Each backend has a random slot. It locks the byte at that offset, which the
// kernel unlocks when the process dies, and sleeps on a futex for the slot.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAIT_FILE_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAIT_FILE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/lock_descriptor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class WaitFile {
 public:
  static absl::StatusOr<std::unique_ptr<WaitFile>> Open(
      const std::string& database);
  ~WaitFile();
  WaitFile(const WaitFile&) = delete;
  WaitFile& operator=(const WaitFile&) = delete;

  int64_t slot() const { return slot_; }
  bool IsAlive(int64_t slot) const;
  void Wake(int64_t slot) const;

  // Returns once this slot has been woken since the previous call, or after
  // `timeout`. It may also return early. Only one thread may call it.
  void Wait(absl::Duration timeout);

 private:
  WaitFile() = default;
  uint32_t Counter(int64_t slot) const;

  std::unique_ptr<LockDescriptor> file_;
  char* counters_ = nullptr;
  int64_t slot_ = 0;
  uint32_t seen_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAIT_FILE_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locks/wait_file.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <ctime>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/file_checks.h"
#include "src/adapters/sqlite/lock_descriptor.h"
#include "src/internal/random.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Slots share 1,024 counters of 32 bits.
constexpr off_t kWaitFileSize = 4096;
off_t CounterOffset(int64_t slot) { return slot & (kWaitFileSize - 4); }

}  // namespace

absl::StatusOr<std::unique_ptr<WaitFile>> WaitFile::Open(
    const std::string& database) {
  const std::string path = database + "-wait";
  std::unique_ptr<WaitFile> wait(new WaitFile);
  wait->file_ = LockDescriptor::OpenSideFile(database, "-wait");
  if (wait->file_ == nullptr ||
      ftruncate(wait->file_->fd(), kWaitFileSize) != 0) {
    return FileError(path, errno);
  }
  wait->counters_ = wait->file_->Map(0, kWaitFileSize);
  if (wait->counters_ == nullptr) return FileError(path, errno);
  // The slot is at least 2^32, so it lies beyond the bytes that a
  // LockDescriptor locks when it closes.
  wait->slot_ = static_cast<int64_t>(RandomSeed() >> 2) | int64_t{1} << 32;
  const int error = wait->file_->SetLock(F_WRLCK, wait->slot_, 1);
  if (error != 0) return FileError(path, error);
  wait->seen_ = wait->Counter(wait->slot_);
  return wait;
}

WaitFile::~WaitFile() {
  if (counters_ != nullptr) munmap(counters_, kWaitFileSize);
}

bool WaitFile::IsAlive(int64_t slot) const {
  return slot == slot_ || file_->LockOfOthers(slot) == F_WRLCK;
}

// This uses pread, because a read through the mapping would raise SIGBUS if the
// file was truncated.
uint32_t WaitFile::Counter(int64_t slot) const {
  uint32_t counter = 0;
  const ssize_t got =
      pread(file_->fd(), &counter, sizeof counter, CounterOffset(slot));
  return got == sizeof counter ? counter : 0;
}

void WaitFile::Wake(int64_t slot) const {
  const uint32_t counter = Counter(slot) + 1;
  [[maybe_unused]] const ssize_t written =
      pwrite(file_->fd(), &counter, sizeof counter, CounterOffset(slot));
  syscall(SYS_futex, counters_ + CounterOffset(slot), FUTEX_WAKE, INT32_MAX,
          nullptr, nullptr, 0);
}

void WaitFile::Wait(absl::Duration timeout) {
  const timespec span = absl::ToTimespec(timeout);
  if (syscall(SYS_futex, counters_ + CounterOffset(slot_), FUTEX_WAIT, seen_,
              &span, nullptr, 0) != 0 &&
      errno != EAGAIN && errno != ETIMEDOUT) {
    // The futex call fails at once if the file was truncated. This sleep keeps
    // the caller from spinning.
    ppoll(nullptr, 0, &span, nullptr);
  }
  seen_ = Counter(slot_);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

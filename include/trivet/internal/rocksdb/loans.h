// SPDX-License-Identifier: Apache-2.0
//
// RocksDbLoans: counts the running calls of RocksDbStore::Use, so that the
// store never closes a database that such a call has borrowed.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INTERNAL_ROCKSDB_LOANS_H_
#define TRIVET_INTERNAL_ROCKSDB_LOANS_H_

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbLoans {
 public:
  // Begins a loan, unless loans are suspended.
  bool TryBegin() {
    const std::scoped_lock lock(mu_);
    if (is_suspended_) return false;
    ++running_;
    return true;
  }

  void End() {
    const std::scoped_lock lock(mu_);
    if (--running_ == 0) all_ended_.notify_all();
  }

  // Notes that the database has failed, and refuses new loans until Resume.
  void Suspend() {
    const std::scoped_lock lock(mu_);
    is_suspended_ = true;
    has_failed_ = true;
  }

  // Call it when the failed database has been closed.
  void ForgetFailure() {
    const std::scoped_lock lock(mu_);
    has_failed_ = false;
  }

  // Returns false if loans are suspended, and some keep running. The wait is
  // long enough for a read, but not for a checkpoint.
  bool AwaitEnd() {
    std::unique_lock lock(mu_);
    return all_ended_.wait_for(lock, std::chrono::milliseconds(100), [this] {
      return running_ == 0 || !is_suspended_;
    });
  }

  // Allows loans again, unless the new database has already failed too.
  void Resume() {
    const std::scoped_lock lock(mu_);
    is_suspended_ = has_failed_;
  }

 private:
  std::mutex mu_;
  std::condition_variable all_ended_;
  int running_ = 0;
  bool is_suspended_ = false;
  bool has_failed_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_LOANS_H_

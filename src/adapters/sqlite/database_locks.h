// SPDX-License-Identifier: Apache-2.0
// DatabaseLocks: implements SQLite's locking protocol for one connection, with
// LockDescriptors on the database file NAME and on NAME-shm. It locks the same
// bytes as SQLite does, so it works together with other programs. See SQLite's
// "Database File Format", 1.4, and "WAL-mode File Format", 2.3.
//
// Each method implements the sqlite3_io_methods entry of the same name and
// returns a SQLite result code.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_DATABASE_LOCKS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_DATABASE_LOCKS_H_

#include <sqlite3.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/adapters/sqlite/lock_descriptor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DatabaseLocks {
 public:
  explicit DatabaseLocks(std::string path) : path_(std::move(path)) {}
  ~DatabaseLocks() { ShmUnmap(0); }
  DatabaseLocks(const DatabaseLocks&) = delete;
  DatabaseLocks& operator=(const DatabaseLocks&) = delete;

  // Call this first. Returns SQLITE_NOLFS if the kernel has no open file
  // description locks.
  int Open();

  int Lock(int level);
  int Unlock(int level);
  int CheckReservedLock(int* reserved);
  int ShmMap(int region, int size, int extend, void volatile** address);
  int ShmLock(int first, int count, int flags);
  int ShmUnmap(int remove);

 private:
  int OpenShm();

  const std::string path_;
  std::unique_ptr<LockDescriptor> file_;
  int level_ = SQLITE_LOCK_NONE;
  std::unique_ptr<LockDescriptor> shm_;
  std::vector<char*> maps_;  // Consecutive parts of NAME-shm.
  size_t map_size_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_DATABASE_LOCKS_H_

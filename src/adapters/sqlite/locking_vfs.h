// SPDX-License-Identifier: Apache-2.0
//
// LockingVfs: SQLite's default VFS, with the locks of DatabaseLocks.
//
// SQLite's own locks vanish when any code in the process opens and closes the
// file, as a backup or a checksum does. Another process then deletes the
// write-ahead log, and the two processes see different databases.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKING_VFS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKING_VFS_H_

#include <sqlite3.h>

#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The VFS is registered with SQLite while this object exists. The object must
// outlive its connection.
class LockingVfs {
 public:
  LockingVfs();
  ~LockingVfs() { sqlite3_vfs_unregister(&vfs_); }
  LockingVfs(const LockingVfs&) = delete;
  LockingVfs& operator=(const LockingVfs&) = delete;

  // The name to pass to sqlite3_open_v2.
  const char* name() const { return name_.c_str(); }

 private:
  const std::string name_;
  sqlite3_vfs vfs_{};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKING_VFS_H_

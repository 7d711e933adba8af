// SPDX-License-Identifier: Apache-2.0
//
// LockDescriptor: an open file for byte-range locks that no other close()
// drops.
//
// These are open file description locks (F_OFD_SETLK). They conflict with POSIX
// locks, which a process loses when it closes any descriptor of the file.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCK_DESCRIPTOR_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCK_DESCRIPTOR_H_

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LockDescriptor {
 public:
  // Opens `path` for reading and writing. Returns null and sets errno on
  // failure.
  static std::unique_ptr<LockDescriptor> Open(const std::string& path);

  // Like Open, for the file whose name is `database` plus `suffix`. Creates
  // that file if it is missing.
  static std::unique_ptr<LockDescriptor> OpenSideFile(
      const std::string& database, const char* suffix);

  // Drops this object's locks. If the file has other locks, the descriptor
  // stays open for reuse. Those may be POSIX locks of the application's own
  // connection, which close() would drop. REQUIRES: not in a forked child,
  // where the descriptor is already closed.
  ~LockDescriptor();
  LockDescriptor(const LockDescriptor&) = delete;
  LockDescriptor& operator=(const LockDescriptor&) = delete;

  int fd() const { return fd_; }

  // Sets F_RDLCK, F_WRLCK or F_UNLCK without waiting. Returns 0 or the errno.
  int SetLock(int type, off_t offset, off_t size) const;

  // Returns the type of another descriptor's lock on this byte, F_UNLCK if
  // there is none, or -1 on failure.
  int LockOfOthers(off_t offset) const;

  // Maps a part of the file, or returns null on failure. A forked child does
  // not inherit the mapping, because that would keep the locks alive.
  char* Map(off_t offset, size_t size) const;

 private:
  explicit LockDescriptor(int fd) : fd_(fd) {}
  const int fd_;
};

// Gives the side file `fd` the owner, group and mode of `database`, as far as
// this user may. Side files persist, so they must follow a chmod or chgrp.
void CopyPermissions(const std::string& database, int fd);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCK_DESCRIPTOR_H_

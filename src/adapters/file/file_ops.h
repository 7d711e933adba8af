// SPDX-License-Identifier: Apache-2.0
//
// FileOps: the file log's system calls, one method each.
//
// All file access goes through this interface. A test can thus substitute a
// disk that fails the n-th call, tracks unsynced data, or stalls.
//
// Thread safety: implementations must allow calls from any thread.

#ifndef TRIVET_SRC_ADAPTERS_FILE_FILE_OPS_H_
#define TRIVET_SRC_ADAPTERS_FILE_FILE_OPS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Every method returns what its system call does, or -errno. Directories and
// files are descriptors; names have no '/' in them.
class TRIVET_EXPORT FileOps {
 public:
  // Returns the real implementation, which is never destroyed.
  static FileOps* Posix();

  virtual ~FileOps() = default;

  // Directories are opened by path. Sync also accepts their descriptors.
  virtual int OpenDirectory(const std::string& path) = 0;
  virtual int MakeDirectory(const std::string& path) = 0;  // Mode 0700.
  virtual int List(int directory, std::vector<std::string>* names) = 0;
  virtual int Rename(int directory, const std::string& from,
                     const std::string& to) = 0;
  virtual int Unlink(int directory, const std::string& name) = 0;

  // Files must be regular. They are opened with O_NOFOLLOW and O_CLOEXEC.
  virtual int OpenToRead(int directory, const std::string& name) = 0;
  virtual int CreateNew(int directory, const std::string& name) = 0;  // 0600.
  virtual int64_t Size(int file) = 0;
  // The number of hard links. A disk that has none may keep this default.
  virtual int64_t Links(int /*file*/) { return 1; }
  virtual int64_t Read(int file, char* to, size_t size, uint64_t offset) = 0;
  virtual int64_t Write(int file, const char* from, size_t size,
                        uint64_t offset) = 0;
  virtual int SyncData(int file) = 0;  // fdatasync
  virtual int Sync(int file) = 0;      // fsync; also of a directory
  virtual int Close(int file) = 0;

  // Opens and locks the file `name`, creating it if `create` is set. The lock
  // lasts until Close, and a forked child does not inherit it. Returns
  // -EWOULDBLOCK if this or another process already holds it.
  virtual int OpenLocked(int directory, const std::string& name,
                         bool create) = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_FILE_OPS_H_

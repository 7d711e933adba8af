// SPDX-License-Identifier: Apache-2.0
//
// RocksDB creates its files with mode 0644. In a folder that `mkdir` or a mount
// has made, every user of the machine could then read the rows.

#ifndef TRIVET_INTERNAL_ROCKSDB_PRIVATE_FILES_H_
#define TRIVET_INTERNAL_ROCKSDB_PRIVATE_FILES_H_

#include <fcntl.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/io_status.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "trivet/config.h"

// A RocksDB without RTTI lacks this symbol; see hooks.h.
__asm__(".weak _ZTIN7rocksdb17FileSystemWrapperE\n");

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Gives each new file mode 0640, so that only the folder's mode decides whether
// the file's group can read it.
class RocksDbPrivateFiles final : public rocksdb::FileSystemWrapper {
 public:
  // Returns an Env with the default threads and clock. It is never destroyed,
  // because a store may be closed while the program exits.
  static rocksdb::Env* Env() {
    static rocksdb::Env* const env =
        rocksdb::NewCompositeEnv(std::make_shared<RocksDbPrivateFiles>())
            .release();
    return env;
  }

  RocksDbPrivateFiles() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "TrivetPrivateFiles"; }

  // RocksDB keeps the mode of a file that exists, and reports any error.
  rocksdb::IOStatus NewWritableFile(
      const std::string& name, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override {
    const int fd =
        open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
    if (fd >= 0) close(fd);
    return target()->NewWritableFile(name, options, file, debug);
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_PRIVATE_FILES_H_

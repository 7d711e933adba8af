// SPDX-License-Identifier: Apache-2.0
//
// File and Directory: RAII wrappers over FileOps. Every error names the
// operation and the path.
//
// Thread safety: the same as FileOps.

#ifndef TRIVET_SRC_ADAPTERS_FILE_DIRECTORY_H_
#define TRIVET_SRC_ADAPTERS_FILE_DIRECTORY_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/file_ops.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An open file, closed by its destructor.
class TRIVET_EXPORT File {
 public:
  File(FileOps* ops, int file, std::string path);
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  absl::StatusOr<uint64_t> Size() const;
  bool HasOtherNames() const { return ops_->Links(file_) > 1; }

  // Reads exactly `size` bytes. Fails with kDataLoss if the file ends earlier.
  absl::Status Read(uint64_t offset, size_t size, std::string* to) const;
  absl::Status Write(uint64_t offset, std::string_view bytes);
  absl::Status WriteZeros(uint64_t offset, uint64_t end);

  absl::Status SyncData();
  absl::Status Sync();

  const std::string& path() const { return path_; }

 private:
  friend class Directory;  // Rename updates path_.
  FileOps* const ops_;
  const int file_;
  std::string path_;
};

// An open directory, and the lock on it.
class TRIVET_EXPORT Directory {
 public:
  // Fails with kNotFound if the directory does not exist.
  static absl::StatusOr<std::unique_ptr<Directory>> Open(FileOps* ops,
                                                         std::string path);

  // Like Open, but durably creates the directory if needed. Its parent must
  // exist.
  static absl::StatusOr<std::unique_ptr<Directory>> OpenOrMake(
      FileOps* ops, std::string path);

  ~Directory();
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  // Locks the directory until this object is destroyed. Fails with
  // kFailedPrecondition if it is already locked, and with kNotFound if the lock
  // file is missing and `create` is false.
  absl::Status Lock(bool create);

  absl::StatusOr<std::vector<std::string>> List() const;
  absl::StatusOr<std::shared_ptr<File>> OpenToRead(
      const std::string& name) const;
  absl::StatusOr<std::shared_ptr<File>> CreateNew(const std::string& name);
  // Renames `file` and updates its path. `from` is its current name.
  absl::Status Rename(File* file, const std::string& from,
                      const std::string& to);
  absl::Status Remove(const std::string& name);  // OK if it is not there.
  absl::Status Sync();

  const std::string& path() const { return path_; }

 private:
  Directory(FileOps* ops, int directory, std::string path);
  std::string PathOf(const std::string& name) const;

  FileOps* const ops_;
  const int directory_;
  const std::string path_;
  int lock_ = -1;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_DIRECTORY_H_

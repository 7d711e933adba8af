// SPDX-License-Identifier: Apache-2.0
//
// Factories that let tests run the file stores on their own FileOps.

#ifndef TRIVET_SRC_ADAPTERS_FILE_FILE_LOG_FACTORY_H_
#define TRIVET_SRC_ADAPTERS_FILE_FILE_LOG_FACTORY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/file/file_ops.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/file/file_versioned_store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LogFiles;

// See FileLogStore::Create and Open. `ops` is not owned and must outlive the
// store.
class TRIVET_EXPORT FileLogFactory {
 public:
  static absl::StatusOr<std::unique_ptr<FileLogStore>> Create(
      FileOps* ops, std::string directory, const FileLogOptions& options);
  static absl::StatusOr<std::unique_ptr<FileLogStore>> Open(
      FileOps* ops, std::string directory, const FileLogOptions& options);

 private:
  static absl::StatusOr<std::unique_ptr<FileLogStore>> Start(
      std::unique_ptr<LogFiles> files, const FileLogOptions& options);
};

// See FileVersionedStore::Create and Open.
class TRIVET_EXPORT FileVersionedFactory {
 public:
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> Create(
      FileOps* ops, std::string directory);
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> Open(
      FileOps* ops, std::string directory);

 private:
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> Start(
      absl::StatusOr<std::unique_ptr<FileLogStore>> log);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_FILE_LOG_FACTORY_H_

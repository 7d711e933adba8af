// SPDX-License-Identifier: Apache-2.0
//
// ToolLog: a log in one of the bundled stores. `trivet txn` reads it without
// disturbing its role.

#ifndef TRIVET_SRC_CLI_TXN_TOOL_LOG_H_
#define TRIVET_SRC_CLI_TXN_TOOL_LOG_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class ToolLog final : public internal::repair::StoredLog {
 public:
  using Reader = std::function<absl::Status(LogStore::Visitor)>;
  // Opens the log whose name is this log's name followed by `suffix`.
  using Opener = std::function<absl::StatusOr<std::unique_ptr<LogStore>>(
      const std::string& suffix)>;
  using PlaceReader = std::function<absl::StatusOr<std::string>()>;

  // Reads the log NAME.home of an elected role.
  using HomeReader = Reader;
  // Returns who holds the lease of an elected role, or "".
  using LeaderReader = std::function<std::string()>;

  ToolLog(std::string name, Reader read, Opener open,
          HomeReader read_home = nullptr, LeaderReader read_leader = nullptr,
          PlaceReader read_place = nullptr)
      : StoredLog(std::move(name)),
        read_(std::move(read)),
        open_(std::move(open)),
        read_home_(std::move(read_home)),
        read_leader_(std::move(read_leader)),
        read_place_(std::move(read_place)) {}

  static std::unique_ptr<ToolLog> InFolder(const std::string& directory);

  absl::Status Read() override;
  std::string ReadHome() const override;
  absl::Status WriteHome(const std::string& record) override;
  absl::StatusOr<std::string> ReadPlace() override {
    return read_place_ == nullptr ? std::string() : read_place_();
  }
  bool is_exclusive() const override { return !directory_.empty(); }
  absl::Status CheckIsStopped() override;
  absl::Status Lock(const char* if_in_use) override;

 private:
  absl::StatusOr<LogStore*> TakeOver() override;

  std::string directory_;  // Empty unless the log is a file log.
  Reader read_;
  Opener open_;
  HomeReader read_home_;
  LeaderReader read_leader_;
  PlaceReader read_place_;
  std::unique_ptr<LogStore> store_;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TOOL_LOG_H_

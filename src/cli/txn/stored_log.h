// SPDX-License-Identifier: Apache-2.0
//
// StoredLog: the log of a coordinator or participant, as `trivet txn` reads and
// amends it.

#ifndef TRIVET_SRC_CLI_TXN_STORED_LOG_H_
#define TRIVET_SRC_CLI_TXN_STORED_LOG_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/facades/role_format.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class StoredLog {
 public:
  using Reader = std::function<absl::Status(LogStore::Visitor)>;
  using Opener = std::function<absl::StatusOr<std::unique_ptr<LogStore>>()>;

  // Reads the log NAME.home of an elected role.
  using HomeReader = Reader;
  // Returns who holds the lease of an elected role, or "".
  using LeaderReader = std::function<std::string()>;

  StoredLog(std::string name, Reader read, Opener open,
            HomeReader read_home = nullptr, LeaderReader read_leader = nullptr)
      : name_(std::move(name)),
        read_(std::move(read)),
        open_(std::move(open)),
        read_home_(std::move(read_home)),
        read_leader_(std::move(read_leader)) {}

  static StoredLog InFolder(const std::string& directory);

  const std::string& name() const { return name_; }  // An elected role's too.
  bool is_read() const { return is_read_; }
  const std::vector<LoggedRecord>& records() const { return records_; }
  internal::PeerTable& peers() { return peers_; }

  // The last copy of each commit that a coordinator has not ended.
  std::map<TxnKey, CommitDecided> UnendedCommits() const;

  // Does not disturb the log's role.
  absl::Status Read();

  // Empty unless an elected role has used this log.
  internal::Home ReadHome() const;

  // Fails if its role is known to be running. Locks a file log.
  absl::Status CheckIsStopped();

  // Keeps the role of a file log from starting. If that is running, fails with
  // `if_in_use` in the message.
  absl::Status Lock(const char* if_in_use);

  // Claims the log at `epoch_min` or above, which deposes its role, and reads
  // it again. Then forces the records that `amendment` returns.
  absl::Status Amend(
      Epoch epoch_min,
      absl::FunctionRef<absl::StatusOr<std::vector<TxnRecord>>()> amendment);

 private:
  absl::Status Load(const Reader& read);

  std::string name_;
  std::string directory_;  // Of a file log.
  Reader read_;
  Opener open_;
  HomeReader read_home_;
  LeaderReader read_leader_;
  std::unique_ptr<LogStore> store_;
  bool is_read_ = false;
  internal::PeerTable peers_;
  std::vector<LoggedRecord> records_;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_STORED_LOG_H_

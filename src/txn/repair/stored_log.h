// SPDX-License-Identifier: Apache-2.0
//
// StoredLog: the log of a coordinator or participant, as a repair reads and
// amends it. The tool and the functions of repair.h reach a log in different
// ways.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REPAIR_STORED_LOG_H_
#define TRIVET_SRC_TXN_REPAIR_STORED_LOG_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

class TRIVET_EXPORT StoredLog {
 public:
  explicit StoredLog(std::string name) : name_(std::move(name)) {}
  virtual ~StoredLog() = default;

  const std::string& name() const { return name_; }  // An elected role's too.
  bool is_read() const { return is_read_; }
  const std::vector<LoggedRecord>& records() const { return records_; }
  PeerTable& peers() { return peers_; }

  // The last copy of each commit that a coordinator has not ended.
  std::map<TxnKey, CommitDecided> UnendedCommits() const;

  // Brings records() up to date, without a claim.
  virtual absl::Status Read() = 0;

  // The last record of an elected role's log NAME.home, or "".
  virtual std::string ReadHome() const { return ""; }
  // Appends a record to that log.
  virtual absl::Status WriteHome(const std::string& /*record*/) {
    return absl::UnimplementedError("only the tool can record a move");
  }
  // Where this log is, as a home records it. "" for a file, or if unknown.
  virtual absl::StatusOr<std::string> ReadPlace() { return std::string(); }

  // Whether its role cannot be running once Lock has succeeded.
  virtual bool is_exclusive() const = 0;

  // Fails if its role is known to be running. Locks an exclusive log.
  virtual absl::Status CheckIsStopped() = 0;

  // Keeps the role of an exclusive log from starting. If that is running, fails
  // with `if_in_use` in the message.
  virtual absl::Status Lock(const char* if_in_use) = 0;

  // Claims the log at `epoch_min` or above, which deposes its role, and reads
  // it again. Then forces the records that `amendment` returns.
  absl::Status Amend(
      Epoch epoch_min,
      absl::FunctionRef<absl::StatusOr<std::vector<TxnRecord>>()> amendment);

 protected:
  // Makes this object the log's writer, by Claim unless it is so already.
  virtual absl::StatusOr<LogStore*> TakeOver() = 0;

  absl::Status Load(absl::FunctionRef<absl::Status(LogStore::Visitor)> read);
  absl::Status Claim(LogStore* store, Epoch wanted);

  Epoch epoch_ = 0;  // Of the last Claim.
  std::vector<LoggedRecord> records_;

 private:
  const std::string name_;
  bool is_read_ = false;
  PeerTable peers_;
};

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_STORED_LOG_H_

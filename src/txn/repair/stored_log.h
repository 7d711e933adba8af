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

  // Returns the log's name. For an elected role, it is also the role's name.
  const std::string& name() const { return name_; }
  bool is_read() const { return is_read_; }
  const std::vector<LoggedRecord>& records() const { return records_; }
  PeerTable& peers() { return peers_; }

  // Returns the last copy of each CommitDecided that has no Ended record.
  std::map<TxnKey, CommitDecided> UnendedCommits() const;

  // Brings records() up to date without claiming the log, so a running role is
  // not deposed.
  virtual absl::Status Read() = 0;

  // An elected role NAME has a second log, NAME.home, which records where its
  // log and data are. Returns the last record of that log, or "" if it has
  // none.
  virtual std::string ReadHome() const { return ""; }
  // Appends a record to the log NAME.home.
  virtual absl::Status WriteHome(const std::string& /*record*/) {
    return absl::UnimplementedError("only the tool can record a move");
  }
  // Returns this log's location, in the form that NAME.home records. Returns ""
  // for a file, or if the location is unknown.
  virtual absl::StatusOr<std::string> ReadPlace() { return std::string(); }

  // Whether a successful Lock proves that the log's role is not running.
  virtual bool is_exclusive() const = 0;

  // Fails if the log's role is known to be running. Also locks the log if it is
  // exclusive.
  virtual absl::Status CheckIsStopped() = 0;

  // If the log is exclusive, keeps its role from starting. If the role is
  // already running, fails with `if_in_use` in the message.
  virtual absl::Status Lock(const char* if_in_use) = 0;

  // Claims the log at `epoch_min` or above, which deposes its role, and reads
  // it again. Then durably appends the records that `amendment` returns.
  absl::Status Amend(
      Epoch epoch_min,
      absl::FunctionRef<absl::StatusOr<std::vector<TxnRecord>>()> amendment);

 protected:
  // Makes this object the log's writer, and returns the store to write to. It
  // calls Claim, unless the log is already claimed.
  virtual absl::StatusOr<LogStore*> TakeOver() = 0;

  absl::Status Load(absl::FunctionRef<absl::Status(LogStore::Visitor)> read);
  absl::Status Claim(LogStore* store, Epoch wanted);

  Epoch epoch_ = 0;  // The epoch from the last Claim.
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

// SPDX-License-Identifier: Apache-2.0
//
// StoppedLog: the log of a coordinator or participant, in the store of a
// stopped node. Reading a log through LogStore raises the log's *epoch* (the
// number that fences off earlier writers). StoppedLog reads the log without
// raising the epoch. Changes to the log are buffered in the Edit that the
// repair keeps for the node's store.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_LOG_H_
#define TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_LOG_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class StoppedLog {
 public:
  // `edit` must outlive this object.
  absl::Status Read(Edit* edit, const std::string& role);

  // Returns the records that Read has found. Append does not add to this list.
  const std::vector<LoggedRecord>& records() const { return records_; }
  // Returns whether a compaction has deleted the log's oldest records.
  bool is_trimmed() const { return head_.first > 1; }
  internal::PeerTable& peers() { return peers_; }

  // Returns the epoch with which the coordinator or participant last ran. Its
  // next run gets a higher epoch.
  Epoch epoch() const { return head_.epoch; }
  void SetEpoch(Epoch epoch);

  void Append(const TxnRecord& record);

 private:
  Edit* edit_ = nullptr;
  NameId id_ = 0;
  LogHeadEntry head_;
  internal::PeerTable peers_;
  std::vector<LoggedRecord> records_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_LOG_H_

// SPDX-License-Identifier: Apache-2.0
//
// CommitCounts: how many commits a coordinator has logged for each participant.
//
// Each compaction ends by writing the counts, and a replay adds the commits
// that follow them. The counts have no record type of their own. They are
// stored as a finished transaction with the number 0.0:
//
//   Ended(0.0)  CommitDecided(0.0)...  Ended(0.0)
//
// CommitDecided::counts has the origin's epoch and sequence number, and then
// one count for each voter. In the log, these numbers are encoded as further
// voters, whose names are decimal digits.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_AUDIT_COMMIT_COUNTS_H_
#define TRIVET_SRC_TXN_AUDIT_COMMIT_COUNTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/types/span.h"
#include "src/txn/assumptions.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT CommitCounts {
 public:
  explicit CommitCounts(absl::Span<const LoggedRecord> recovered);

  // The transaction number at which counting began. It is nullopt if the log
  // has no counts, as when release 0.7 or older last compacted it.
  const std::optional<TxnNumber>& origin() const { return origin_; }
  // The index of the LogIdentity record from which the log must be kept, so
  // that the next replay can recover the counts; 0 if there are no counts.
  // After an interrupted compaction, this is not the last LogIdentity.
  LogIndex needed_from() const {
    return origin_.has_value() ? needed_from_ : 0;
  }
  bool MustRestart() const {
    return !origin_.has_value() || commits_.size() > kCountedParticipantsMax;
  }
  void Restart(TxnNumber origin);

  void Add(const CommitDecided& commit);
  uint64_t Of(PeerId participant) const;
  std::vector<PeerId> participants() const;

  // REQUIRES: origin() is set, and `voters_max` is positive.
  std::vector<TxnRecord> ToRecords(PeerId self, size_t voters_max) const;

 private:
  void Adopt(const std::vector<const CommitDecided*>& records);

  std::optional<TxnNumber> origin_;
  LogIndex needed_from_ = 0;
  absl::btree_map<PeerId, uint64_t> commits_;
};

inline bool HoldsCounts(const TxnKey& txn) { return txn.number == TxnNumber(); }

// The codec uses these functions to encode the counts as voters, and to decode
// them. SplitCountsFromVoters does not change a record that holds no counts.
std::vector<std::string> VotersWithCounts(const CommitDecided& record,
                                          const PeerTable& peers);
void SplitCountsFromVoters(const PeerTable& peers, CommitDecided* record);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_COMMIT_COUNTS_H_

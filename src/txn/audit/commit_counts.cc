// SPDX-License-Identifier: Apache-2.0

#include "src/txn/audit/commit_counts.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/hash_tables.h"
#include "src/txn/peer_table.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr size_t kOriginFields = 2;
constexpr TxnNumber kSinceTheFirstRecord = {0, 1};

}  // namespace

// A compaction copies commits, and each must be counted only once. So stored
// counts are adopted only if the log still has the LogIdentity that began their
// compaction. The log then also has the first record of every later commit.
CommitCounts::CommitCounts(absl::Span<const LoggedRecord> recovered) {
  if (recovered.empty() || recovered.front().index == 1)
    origin_ = kSinceTheFirstRecord;
  LogIndex identity = 0;
  std::vector<const CommitDecided*> stored;
  HashSet<TxnNumber> counted;
  for (const LoggedRecord& logged : recovered) {
    const auto* const commit = std::get_if<CommitDecided>(&logged.record);
    const auto* const ended = std::get_if<Ended>(&logged.record);
    if (std::holds_alternative<LogIdentity>(logged.record)) {
      identity = logged.index;
      if (identity == 1) needed_from_ = identity;
      stored.clear();
    } else if (commit != nullptr && HoldsCounts(commit->txn)) {
      stored.push_back(commit);
    } else if (commit != nullptr) {
      if (counted.insert(commit->txn.number).second) Add(*commit);
    } else if (ended != nullptr && HoldsCounts(ended->txn)) {
      if (identity != 0 && !stored.empty()) {
        Adopt(stored);
        needed_from_ = identity;
      }
      stored.clear();
    }
  }
}

void CommitCounts::Adopt(const std::vector<const CommitDecided*>& records) {
  commits_.clear();
  for (const CommitDecided* const record : records) {
    const std::vector<uint64_t>& counts = record->counts;
    // A host that encodes the records itself may have dropped `counts`.
    if (counts.size() != kOriginFields + record->yes_voters.size())
      return origin_.reset();
    origin_ = {counts[0], counts[1]};
    for (size_t i = 0; i < record->yes_voters.size(); ++i)
      commits_[record->yes_voters[i]] = counts[kOriginFields + i];
  }
}

void CommitCounts::Restart(TxnNumber origin) {
  origin_ = origin;
  commits_.clear();
}

void CommitCounts::Add(const CommitDecided& commit) {
  for (const PeerId voter : commit.yes_voters) ++commits_[voter];
}

uint64_t CommitCounts::Of(PeerId participant) const {
  const auto found = commits_.find(participant);
  return found == commits_.end() ? 0 : found->second;
}

std::vector<PeerId> CommitCounts::participants() const {
  std::vector<PeerId> all;
  all.reserve(commits_.size());
  for (const auto& [participant, count] : commits_) all.push_back(participant);
  return all;
}

std::vector<TxnRecord> CommitCounts::ToRecords(PeerId self,
                                               size_t voters_max) const {
  const TxnKey none = {self, {}};
  const TxnNumber origin = origin_.value_or(TxnNumber());
  std::vector<TxnRecord> records = {Ended{none}};
  auto next = commits_.begin();
  do {
    CommitDecided record = {none, {}, {origin.epoch, origin.sequence}};
    for (; next != commits_.end() && record.yes_voters.size() < voters_max;
         ++next) {
      record.yes_voters.push_back(next->first);
      record.counts.push_back(next->second);
    }
    records.emplace_back(std::move(record));
  } while (next != commits_.end());
  records.emplace_back(Ended{none});
  return records;
}

std::vector<std::string> VotersWithCounts(const CommitDecided& record,
                                          const PeerTable& peers) {
  std::vector<std::string> voters;
  voters.reserve(record.yes_voters.size() + record.counts.size());
  for (const PeerId voter : record.yes_voters)
    voters.push_back(peers.Name(voter));
  for (const uint64_t count : record.counts)
    voters.push_back(absl::StrCat(count));
  return voters;
}

void SplitCountsFromVoters(const PeerTable& peers, CommitDecided* record) {
  std::vector<PeerId>& voters = record->yes_voters;
  if (!HoldsCounts(record->txn) || voters.empty() || voters.size() % 2 != 0)
    return;
  const size_t names = (voters.size() - kOriginFields) / 2;
  std::vector<uint64_t> counts;
  for (size_t i = names; i < voters.size(); ++i) {
    const std::string& digits = peers.Name(voters[i]);
    if (!absl::SimpleAtoi(digits, &counts.emplace_back()) ||
        digits != absl::StrCat(counts.back()))
      return;
  }
  voters.resize(names);
  record->counts = std::move(counts);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

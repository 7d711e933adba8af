// SPDX-License-Identifier: Apache-2.0
//
// The top of mover.h explains the terms *sweep*, *page* and *mark*.

#include "src/parts/cluster/store/mover.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/bytes.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/cluster/store/survey.h"
#include "src/parts/cluster/store/throttle.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// A node counts as caught up only while its backlog of marked (changed) rows
// has at most this many bytes. The backlog must be small, because the write
// pause before the cutover lasts until the backlog has been copied.
constexpr int64_t kBacklogMax = 4 * kPageBytes;

// Returns how many bytes an entry counts against the size limit of a page, or
// of one step of the sweep. Each entry has a fixed overhead, so that the limit
// also bounds the number of tiny entries.
int64_t CostOf(size_t value_size) {
  return 256 + static_cast<int64_t>(value_size);
}

// How long a prepared branch may block the current stage before the node
// reports the branch as an obstacle.
constexpr uint64_t kStuckAfterMicros = 1'000'000;

Progress ProgressIn(Edit* edit) {
  return edit->Read<Progress>(KeyOf(Table::kProgress)).value_or(Progress());
}

}  // namespace

void BeginStage(const NodeTable& table, const std::string& node,
                bool has_copies, Edit* edit) {
  Progress progress;
  progress.has_copies = ProgressIn(edit).has_copies || has_copies;
  if (progress.has_copies || table.is_copying())
    progress.sweep_from = kLowestKey;
  if (table.moves_rows() && table.HasMember(node))
    progress.copy_from = kLowestKey;
  progress.marks_from = KeyOf(Table::kMark, edit->time());
  edit->Write(KeyOf(Table::kProgress), progress);
}

void Mover::Begin(Edit* edit) const {
  BeginStage(*view_, self_, view_->readmitted.count(self_) > 0, edit);
}

// Returns the ring token of the entry's group, or nullopt if the entry is in no
// group.
std::optional<Token> Mover::TokenOf(const std::string& key) const {
  if (IsIn(Table::kReceipt, key)) return Receipts::TokenIn(key);
  const std::string_view group = view_->groups.GroupOf(key);
  if (IsOwnKey(key) || group.empty()) return std::nullopt;
  return view_->TokenOf(group);
}

// Returns the node to which the entry is moving, or null if the entry is not
// leaving this node.
const std::string* Mover::ReceiverOf(const std::string& key) const {
  const std::optional<Token> token = TokenOf(key);
  if (!token.has_value() || view_->Owner(*token) != self_) return nullptr;
  const std::string& next = view_->NextOwner(*token);
  return next == self_ ? nullptr : &next;
}

// N5: a write during the sweep needs no mark, because the scan that copies the
// rows comes after the sweep, and will see the new value.
void Mover::Mark(const TouchedRows& rows, bool uses_credit, Edit* edit) {
  if (!view_->moves_rows() || !ProgressIn(edit).sweep_from.empty()) return;
  for (const auto& row : rows) {
    const std::optional<KeyValueStore::Value>& write = row.second;
    if (!write.has_value() || ReceiverOf(row.first) == nullptr) continue;
    edit->Write(KeyOf(Table::kMark, edit->time(), ++marks_),
                BytesEntry{row.first});
    const KeyValueStore::Value& value = *write;
    if (!uses_credit) continue;
    throttle_.Charge(TokenOf(row.first).value_or(0), row.first,
                     CostOf(value.has_value() ? value->size() : 0));
  }
}

// Returns a prepared branch that must commit or abort before this stage can
// finish, or null.
const BranchEntry* Mover::FindAwaitedBranch(Edit* edit) const {
  for (const BranchEntry* branch : core_->branches().List(edit->IdOf(self_))) {
    const bool is_of_host = !branch->key.empty();
    if (is_of_host ||
        view_->leavers.count(NodeOfRole(branch->id.coordinator)) > 0)
      return branch;
    for (const auto& [row, write] : branch->rows) {
      if (ReceiverOf(row) != nullptr) return branch;
    }
  }
  return nullptr;
}

ChoreResult Mover::Advance(const Chore& chore, Edit* edit) {
  ChoreResult result;
  Report& report = result.report;
  Progress progress = ProgressIn(edit);
  const std::string before = Seal(progress);
  if (!progress.sweep_from.empty()) {
    report.obstacle = Sweep(&progress, edit);
  } else {
    if (chore.has_delivered) FinishPage(&progress, edit);
    if (chore.wants_page) result.page = CutPage(&progress, edit);
    report.phase =
        is_caught_up_ ? Report::Phase::kCaughtUp : Report::Phase::kCopying;
    report.obstacle = refusal_;
  }
  if (has_lost_pages_) report.phase = Report::Phase::kLostPages;
  if (const BranchEntry* const branch = FindAwaitedBranch(edit)) {
    if (std::exchange(awaited_, branch->id) != branch->id)
      awaited_since_ = edit->time();
    if (edit->time() > awaited_since_ + kStuckAfterMicros)
      report.obstacle = "it awaits the decision of " + awaited_.ToString();
  }
  result.has_more = Seal(progress) != before;
  if (result.has_more) edit->Write(KeyOf(Table::kProgress), progress);
  report.scanned = progress.scanned;
  report.copied = progress.copied;
  report.sent = std::move(progress.sent);
  return result;
}

// Sweeps the next part of the store (N4). Returns the reason why the sweep
// cannot go on, or "".
std::string Mover::Sweep(Progress* progress, Edit* edit) const {
  // A prepared branch may write rows that other nodes own, if it was prepared
  // before the cluster was bootstrapped or was restored from a backup. Those
  // writes take effect only when the branch commits, so the sweep could miss
  // them. The sweep therefore waits until such a branch is decided.
  for (const BranchEntry* branch : core_->branches().List(edit->IdOf(self_))) {
    for (const auto& [row, write] : branch->rows) {
      const std::optional<Token> token = TokenOf(row);
      if (!branch->key.empty() ||
          (token.has_value() && view_->Owner(*token) != self_))
        return "it awaits the decision of " + branch->id.ToString();
    }
  }
  std::string obstacle;
  int64_t left = kPageBytes;
  const auto visit = [&](const std::string& key, const std::string& value) {
    if (left <= 0) return false;
    const std::optional<Token> token = TokenOf(key);
    const bool is_foreign = token.has_value() && view_->Owner(*token) != self_;
    if (is_foreign && !progress->has_copies) {
      obstacle =
          absl::StrCat("it has row ", internal::Quoted(key),
                       ", which the ring gives to node ",
                       internal::Quoted(view_->Owner(*token)),
                       view_->is_founded()
                           ? "; that row was written directly to the store, "
                             "so move it under KeyValueStore::kLocalPrefix"
                           : "; bootstrap the cluster with the nodes, ring and "
                             "groups that have placed the rows, and put a "
                             "node's own entries in local_prefixes");
      return false;
    }
    if (is_foreign && IsOwnKey(key)) Receipts(edit).Delete(key);
    if (is_foreign || IsIn(Table::kMark, key)) edit->Put(key, std::nullopt);
    left -= CostOf(value.size());
    ++progress->scanned;
    return true;
  };
  progress->sweep_from = ScanFrom(*core_, edit, progress->sweep_from, visit);
  if (progress->sweep_from.empty()) progress->has_copies = view_->moves_rows();
  return obstacle;
}

// --- Sending (N6) -----------------------------------------------------------

void Mover::FinishPage(Progress* progress, Edit* edit) const {
  for (const std::string& mark : outgoing_.marks) {
    edit->Put(mark, std::nullopt);
    progress->marks_from = mark;
  }
  for (const auto& [node, copies] : outgoing_.copies) {
    progress->sent[node] = progress->last_page;
    progress->copied += copies.size();
  }
  if (outgoing_.scanned > 0) progress->copy_from = outgoing_.copy_from;
  progress->scanned += outgoing_.scanned;
}

// Adds marked rows to the outgoing page. Returns whether the page had room for
// all marked rows.
bool Mover::TakeMarks(const Progress& progress, Edit* edit) {
  int64_t bytes = 0;
  // A row that is written often has many marks, but is added to the page only
  // once. Reading the extra marks still takes time, so `repeats` adds up their
  // cost, and has its own limit.
  int64_t repeats = 0;
  bool has_all = true;
  const auto visit = [&](const std::string& mark, const BytesEntry& row) {
    if (const std::string* const to = ReceiverOf(row.bytes)) {
      Copies& entries = outgoing_.copies[*to];
      const bool is_new = entries.count(row.bytes) == 0;
      has_all = (is_new ? bytes : repeats) < kPageBytes;
      if (!has_all) return false;
      if (is_new) {
        const KeyValueStore::Value& value = entries[row.bytes] =
            IsOwnKey(row.bytes) ? Receipts(edit).WithAge(row.bytes)
                                : edit->Get(row.bytes);
        bytes += CostOf(value.has_value() ? value->size() : 0);
      } else {
        repeats += CostOf(0);
      }
    }
    outgoing_.marks.push_back(mark);
    return true;
  };
  edit->ReadRange<BytesEntry>(progress.marks_from, EndOf(KeyOf(Table::kMark)),
                              visit);
  outgoing_.marked_bytes = bytes;
  return has_all;
}

void Mover::TakeRows(const Progress& progress, Edit* edit) {
  int64_t left = kPageBytes;
  const auto visit = [&](const std::string& key, const std::string& value) {
    if (left <= 0) return false;
    const std::string* const to = ReceiverOf(key);
    if (to != nullptr) {
      outgoing_.copies[*to][key] =
          IsOwnKey(key) ? Receipts(edit).WithAge(key) : value;
      outgoing_.scanned_bytes += CostOf(value.size());
    }
    if (view_->has_adopted) TakeHostKey(key, edit);
    left -= CostOf(value.size()) / (to != nullptr ? 1 : 2);
    ++outgoing_.scanned;
    return true;
  };
  outgoing_.copy_from = ScanFrom(*core_, edit, progress.copy_from, visit);
}

// N8: an embed::Host may have used this store before the cluster was
// bootstrapped. A Host stores each idempotency key without the groups of its
// request, so the Mover cannot tell which node would get a retry of that
// request. The Mover therefore copies the key to every node that can own
// groups.
void Mover::TakeHostKey(const std::string& key, Edit* edit) {
  constexpr size_t kTimeAt = kTableKeySize + sizeof(NameId);
  std::string copy = key;
  KeyValueStore::Value value;
  if (IsIn(Table::kKeyByAge, key) && key.size() > kTimeAt + 8) {
    const uint64_t time = internal::FromBigEndian(key.substr(kTimeAt, 8));
    copy = Receipts::KeyForHost(key.substr(kTimeAt + 8));
    value = Seal(Receipt{{}, {}, edit->time() - time}, copy);
  } else if (IsIn(Table::kReceipt, key) && !TokenOf(key).has_value()) {
    value = Receipts(edit).WithAge(key);
  }
  for (const auto& [node, weight] : view_->list.nodes) {
    if (value.has_value() && node != self_ && weight > 0)
      outgoing_.copies[node][copy] = value;
  }
}

// The cutover can happen only when the copying has caught up on all nodes at
// the same moment. In a busy cluster, that moment would hardly ever come if
// each write counted as falling behind. So a node that has caught up keeps that
// status during a short burst of writes.
void Mover::UpdateCaughtUp(const Progress& progress, bool has_all_marks) {
  backlog_ += outgoing_.marked_bytes;
  is_caught_up_ =
      (is_caught_up_ || has_all_marks) && progress.copy_from.empty();
  if (backlog_ > kBacklogMax) is_caught_up_ = false;
  if (has_all_marks) backlog_ = 0;
}

Page Mover::CutPage(Progress* progress, Edit* edit) {
  outgoing_ = {};
  const bool has_all_marks = !view_->moves_rows() || TakeMarks(*progress, edit);
  UpdateCaughtUp(*progress, has_all_marks);
  if (!progress->copy_from.empty()) TakeRows(*progress, edit);
  throttle_.OnPage(std::max(outgoing_.marked_bytes, outgoing_.scanned_bytes),
                   has_all_marks);
  if (outgoing_.scanned == 0) progress->copy_from.clear();
  if (outgoing_.copies.empty()) {
    FinishPage(progress, edit);
    return {};
  }
  // The page's number is stored before the page is sent, so that the number is
  // not reused after a crash.
  ++progress->last_page;
  edit->set_urgency(Edit::kSyncNow);
  Page page;
  for (const auto& [node, copies] : outgoing_.copies) {
    Piece& piece = page[node] = {view_->cluster, view_->number,
                                 progress->last_page, progress->sent[node]};
    piece.bytes = Seal(copies);
    piece.size = piece.bytes.size();
  }
  return page;
}

bool Mover::IsDone(Edit* edit) const {
  const Progress progress = ProgressIn(edit);
  if (!progress.sweep_from.empty() || !progress.copy_from.empty()) return false;
  return !edit->HasAny(progress.marks_from, EndOf(KeyOf(Table::kMark))) &&
         FindAwaitedBranch(edit) == nullptr;
}

// --- Receiving (N6) ---------------------------------------------------------

bool Mover::HasPages(const PageNumbers& pages, Edit* edit) {
  Progress progress = ProgressIn(edit);
  for (const auto& [node, page] : pages) {
    if (edit->ok() && progress.received[node] < page) has_lost_pages_ = true;
  }
  return !has_lost_pages_;
}

absl::StatusOr<uint64_t> Mover::Receive(const std::string& from,
                                        const Piece& piece, Edit* edit) {
  if (piece.cluster != view_->cluster || piece.table != view_->number)
    return Postponed("the page is for another table");
  Progress progress = ProgressIn(edit);
  if (!progress.sweep_from.empty()) return Postponed("the sweep comes first");
  if (piece.page < progress.received[from]) return Postponed("the page is old");
  if (!HasPages({{from, piece.previous_page}}, edit))
    return Postponed("an earlier page is lost");

  Incoming& incoming = incoming_[from];
  if (incoming.page != piece.page) incoming = {piece.page, ""};
  if (piece.offset == incoming.bytes.size()) incoming.bytes += piece.bytes;
  if (incoming.bytes.size() < piece.size) return incoming.bytes.size();
  std::optional<Copies> copies = Unseal<Copies>(incoming.bytes);
  incoming_.erase(from);
  if (!copies.has_value()) return Postponed("the page is damaged");
  if (absl::Status status = Store(*std::move(copies), edit); !status.ok())
    return status;
  progress.received[from] = piece.page;
  edit->Write(KeyOf(Table::kProgress), progress);
  return piece.size;
}

absl::Status Mover::Store(Copies copies, Edit* edit) {
  for (auto& [key, value] : copies) {
    if (key.size() > core_->key_size_max()) {
      refusal_ =
          absl::StrCat("the key of row ", internal::Quoted(key, 24), " has ",
                       key.size(), " bytes, but its KeySizeMax() is ",
                       core_->key_size_max(), "; raise that limit");
      return Postponed(refusal_);
    }
    edit->Put(key, std::move(value));
    if (IsIn(Table::kReceipt, key)) Receipts(edit).Stamp(key);
  }
  return absl::OkStatus();
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

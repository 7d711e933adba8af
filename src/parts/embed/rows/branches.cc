// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/branches.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/internal/bytes.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_locks.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

void Branches::Load(Edit* edit) {
  const std::string table = KeyOf(Table::kBranch);
  edit->ReadRange<BranchEntry>(
      table, EndOf(table), [&](const std::string& key, BranchEntry branch) {
        const auto resource = static_cast<NameId>(
            internal::FromBigEndian(key.substr(table.size(), sizeof(NameId))));
        if (locks_->HoldsAny(branch.rows)) {
          // A row is locked by at most one prepared branch. Finding a second
          // means that a write to the store was not atomic.
          edit->FailAsDamaged(key);
          return false;
        }
        Remember(resource, {key, std::move(branch)}, Rank());
        return true;
      });
}

const BranchEntry* Branches::Find(NameId resource, const TxnId& id) const {
  const auto found = branches_.find({resource, id});
  return found == branches_.end() ? nullptr : &found->second.branch;
}

std::vector<const BranchEntry*> Branches::List(NameId resource) const {
  std::vector<const BranchEntry*> list;
  for (const auto& [place, stored] : branches_) {
    if (place.first == resource) list.push_back(&stored.branch);
  }
  return list;
}

void Branches::Add(NameId resource, BranchEntry branch, const Rank& rank,
                   Edit* edit) {
  std::string key =
      KeyOf(Table::kBranch, resource, edit->IdOf(branch.id.coordinator),
            branch.id.number.epoch, branch.id.number.sequence);
  if (!edit->ok()) return;
  edit->Write(key, branch);
  Remember(resource, {std::move(key), std::move(branch)}, rank);
}

void Branches::Remove(NameId resource, const TxnId& id, Decision decision,
                      Edit* edit) {
  const auto found = branches_.find({resource, id});
  if (found == branches_.end()) return;
  const Stored& stored = found->second;
  edit->Put(stored.key, std::nullopt);
  locks_->Unlock(stored.branch, decision == Decision::kCommit, journal_->Now());
  keys_.erase({resource, stored.branch.key});
  branches_.erase(found);
}

void Branches::Remember(NameId resource, Stored stored, const Rank& rank) {
  Stored& kept = branches_[{resource, stored.branch.id}];
  kept = std::move(stored);
  if (!kept.branch.key.empty()) keys_.emplace(resource, kept.branch.key);
  locks_->Lock(kept.branch, rank, journal_->Now());
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

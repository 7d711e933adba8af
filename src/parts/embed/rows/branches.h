// SPDX-License-Identifier: Apache-2.0
//
// Branches: the prepared branches of all resources in a store. A *branch* is
// one participant's part of a transaction. This class keeps each branch's
// stored entry, in-memory copy and row locks consistent with each other.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_BRANCHES_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_BRANCHES_H_

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_locks.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT Branches {
 public:
  // Creates an object that stays empty, for the repair of a stopped node. Do
  // not add branches to it.
  Branches() = default;
  Branches(RowLocks* locks, const Journal* journal)
      : locks_(locks), journal_(journal) {}

  void Load(Edit* edit);

  // Each returned pointer is valid until its branch is removed.
  const BranchEntry* Find(NameId resource, const TxnId& id) const;
  std::vector<const BranchEntry*> List(NameId resource) const;
  bool HasKey(NameId resource, const std::string& key) const {
    return keys_.count({resource, key}) > 0;
  }

  // Add and Remove write to `edit`, and also change the state in memory. The
  // caller must not discard `edit` afterwards, or the memory and the store
  // would disagree. Add does nothing if `edit` has already failed. Remove
  // cannot fail.
  void Add(NameId resource, BranchEntry branch, const Rank& rank, Edit* edit);
  void Remove(NameId resource, const TxnId& id, Decision decision, Edit* edit);

 private:
  struct Stored {
    std::string key;
    BranchEntry branch;
  };

  void Remember(NameId resource, Stored stored, const Rank& rank);

  RowLocks* const locks_ = nullptr;
  const Journal* const journal_ = nullptr;
  std::map<std::pair<NameId, TxnId>, Stored> branches_;
  std::set<std::pair<NameId, std::string>> keys_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_BRANCHES_H_

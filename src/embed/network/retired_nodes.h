// SPDX-License-Identifier: Apache-2.0
//
// RetiredNodes: the nodes that RetireParticipant has recorded in a Host's
// store. A participant would otherwise ask their coordinators for an audit for
// ever.
//
// Thread safety: thread-safe after Load.

#ifndef TRIVET_SRC_EMBED_NETWORK_RETIRED_NODES_H_
#define TRIVET_SRC_EMBED_NETWORK_RETIRED_NODES_H_

#include <optional>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/embed/journal/edit.h"
#include "src/embed/journal/journal.h"
#include "src/embed/journal/layout.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class RetiredNodes {
 public:
  absl::Status Load(Journal* journal) {
    journal_ = journal;
    return journal->Call([this](Edit& edit) {
      const std::string table = KeyOfRetired("");
      edit.Scan(table, EndOf(table),
                [&](const std::string& key, const std::string&) {
                  const internal::MutexLock lock(&mu_);
                  nodes_.insert(key.substr(table.size()));
                  return true;
                });
      return edit.status();
    });
  }

  bool Has(const std::string& node) const {
    const internal::MutexLock lock(&mu_);
    return nodes_.count(node) > 0;
  }

  // A node that was retired by mistake must be able to finish its transactions.
  void NoteFrameFrom(const std::string& node) {
    const internal::MutexLock lock(&mu_);
    if (nodes_.erase(node) == 0) return;
    journal_->Post([journal = journal_, key = KeyOfRetired(node)] {
      Edit edit = journal->Begin();
      edit.Put(key, std::nullopt);
      journal->Keep(edit);
    });
  }

 private:
  Journal* journal_ = nullptr;
  mutable internal::Mutex mu_;
  std::set<std::string> nodes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_EMBED_NETWORK_RETIRED_NODES_H_

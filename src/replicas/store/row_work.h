// SPDX-License-Identifier: Apache-2.0
//
// Runs requests on a leader's copy.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_REPLICAS_STORE_ROW_WORK_H_
#define TRIVET_SRC_REPLICAS_STORE_ROW_WORK_H_

#include <cstddef>
#include <string>
#include <vector>

#include "src/embed/journal/edit.h"
#include "src/replicas/entries.h"
#include "src/replicas/messages.h"
#include "src/replicas/store/context.h"
#include "src/replicas/store/copy.h"
#include "trivet/config.h"
#include "trivet/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// R1, R7: collects the writes and receipts of several requests.
class BatchBuilder {
 public:
  BatchBuilder(Context* context, const Copy& copy)
      : context_(*context), prefix_(copy.prefix()) {}

  // A read or a list adds nothing.
  Reply Run(const Request& request);

  bool is_empty() const { return writes_.empty(); }
  bool is_full() const { return bytes_ >= context_.settings.piece_bytes; }

  // Also deletes some expired receipts. `swept` is where that search resumes.
  void Finish(Batch* batch, std::string* swept);

 private:
  class Session;

  KeyValueStore::Value Get(const std::string& key, Edit& edit) const;
  Reply RunOnce(const Request& request, Edit& edit);
  Reply RunWork(const Request& request, Edit& edit);
  Reply List(const Request& request, Edit& edit) const;

  Context& context_;
  const std::string prefix_;
  KeyValueStore::Writes writes_;
  std::vector<std::string> receipts_;
  size_t bytes_ = 0;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_REPLICAS_STORE_ROW_WORK_H_

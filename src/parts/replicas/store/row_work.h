// SPDX-License-Identifier: Apache-2.0
//
// BatchBuilder: runs requests against the leader's replica of a shard.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_ROW_WORK_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_ROW_WORK_H_

#include <cstddef>
#include <string>
#include <vector>

#include "src/parts/embed/journal/edit.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// R1, R7: a BatchBuilder collects the writes of several requests into one
// batch. It also adds a *receipt* for each request: the outcome, stored under
// the request's idempotency key.
class BatchBuilder {
 public:
  BatchBuilder(Context* context, const Copy& copy)
      : context_(*context), prefix_(copy.prefix()) {}

  // Runs one request. A request that reads or lists adds nothing to the batch.
  Reply Run(const Request& request);

  bool is_empty() const { return writes_.empty(); }
  bool is_full() const { return bytes_ >= context_.settings.piece_bytes; }

  // Moves the collected writes into `batch`, and adds writes that delete some
  // expired receipts. The search for those receipts starts at the key `*swept`.
  // Finish advances `*swept`, so that the next batch resumes the search there.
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

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_ROW_WORK_H_

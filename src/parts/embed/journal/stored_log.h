// SPDX-License-Identifier: Apache-2.0
//
// A LogStore that is kept in a KeyValueStore. Each record is one entry, and one
// more entry, the *head*, holds the log's epoch and its first and last index.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_STORED_LOG_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_STORED_LOG_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "src/parts/embed/core.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Fails with kNotFound if the store lacks the log `name`, unless `create` lets
// this call create it. Blocks.
absl::Status FindLog(Core& core, const std::string& name, bool create);

// The log is created by its first Claim, if it does not exist yet.
std::unique_ptr<LogStore> MakeLog(std::shared_ptr<Core> core, std::string name);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_STORED_LOG_H_

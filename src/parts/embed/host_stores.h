// SPDX-License-Identifier: Apache-2.0
//
// HostStores: the coordinator's log, the participant's log and the resource of
// one node, all in one KeyValueStore. Host and StoppedHost both use them.

#ifndef TRIVET_SRC_PARTS_EMBED_HOST_STORES_H_
#define TRIVET_SRC_PARTS_EMBED_HOST_STORES_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

TRIVET_EXPORT absl::Status CheckNodeName(const char* field,
                                         const std::string& name);

struct HostStores {
  // Records in a new store that it belongs to the node `name`. Fails if the
  // store already belongs to another node.
  static absl::StatusOr<std::unique_ptr<HostStores>> Open(
      KeyValueStore* store, StoreUser user, const std::string& name,
      const StorageOptions& options, RowWork work,
      std::shared_ptr<RowRules> rules);

  std::string name;
  std::shared_ptr<Core> core;
  std::unique_ptr<LogStore> coordinator_log;
  std::unique_ptr<LogStore> participant_log;
  std::unique_ptr<Resource> resource;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_HOST_STORES_H_

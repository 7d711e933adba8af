// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/host_stores.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/journal/stored_log.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/rows/row_resource.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::Status CheckNodeName(const char* field, const std::string& name) {
  if (!absl::EndsWith(name, kCoordinatorSuffix))
    return internal::CheckSize(field, name, 1, 256);
  return internal::InvalidValue(
      field, internal::Quoted(name),
      absl::StrCat("a name that does not end in ", kCoordinatorSuffix));
}

absl::StatusOr<std::unique_ptr<HostStores>> HostStores::Open(
    KeyValueStore* store, StoreUser user, const std::string& name,
    const StorageOptions& options, RowWork work,
    std::shared_ptr<RowRules> rules) {
  const auto core = Core::Open(store, user, options, std::move(rules));
  if (!core.ok()) return core.status();
  absl::Status status = (*core)->journal().Call([&](Edit& edit) {
    const auto owner = edit.Read<BytesEntry>(KeyOf(Table::kHost));
    if (!owner.has_value()) edit.Write(KeyOf(Table::kHost), BytesEntry{name});
    if (!owner.has_value() || owner->bytes == name) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the store belongs to node ", internal::Quoted(owner->bytes),
        ", and not to ", internal::Quoted(name),
        "; check the name and the store's location"));
  });
  if (!status.ok()) return status;
  return std::make_unique<HostStores>(HostStores{
      name, *core, MakeLog(*core, CoordinatorOf(name)), MakeLog(*core, name),
      MakeResource(*core, name, std::move(work), /*is_hosted=*/true)});
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/store/refusals.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/internal/crc32c.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/request_keys.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/parts/embed/rows/row_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// Returns the key under which a *refusal* (a rejection by the user's handler)
// is stored. This key includes a checksum of the request's payloads. A stored
// refusal therefore does not block a request that has the same idempotency key
// but different payloads.
std::string KeyOfRefusal(const RowSession& session, const TableView& view,
                         const ByGroup::value_type& share) {
  const auto& [group, parts] = share;
  const uint32_t of_commit = internal::Crc32c(group);
  uint32_t checksum = of_commit;
  for (const std::string& part : parts)
    checksum = internal::ExtendCrc32c(checksum + 1, part);
  // Two checksums are reserved, because other entries use them in their keys.
  // The results of this group's commits use `of_commit`. The idempotency keys
  // from before the cluster's bootstrap use 0.
  while (checksum == of_commit || checksum == 0) ++checksum;
  return KeyOf(Table::kReceipt, view.TokenOf(group), checksum) +
         session.context().key;
}

// N8: finds a refusal from the time when the nodes were Hosts. Only the store
// that has refused the request has its payload and reason. The other nodes get
// just the key, with the first change of nodes.
absl::Status FindRefusalOfHost(const RowSession& session,
                               const std::string& self, const ByGroup& work) {
  Edit* const edit = session.edit();
  const std::string& request = session.context().key;
  const std::optional<RefusalEntry> refusal =
      RequestKeys(edit, edit->IdOf(self)).FindRefusal(request);
  if (refusal.has_value()) {
    if (work.size() > 1 || work.begin()->second != std::vector{refusal->work})
      return OtherWork();
    return RepeatedRefusal(refusal->code, refusal->reason);
  }
  const std::string copy =
      Receipts::KeyForHost(RequestKeys::NameOfRefusal(request));
  return edit->Get(copy).has_value() ? OtherWork() : absl::OkStatus();
}

}  // namespace

absl::Status Refusals::Find(const RowSession& session, const TableView& view,
                            const std::string& self,
                            const ByGroup& work) const {
  if (!is_enabled_) return absl::OkStatus();
  for (const auto& share : work) {
    const std::optional<Receipt> entry =
        session.edit()->Read<Receipt>(KeyOfRefusal(session, view, share));
    if (!entry.has_value() || !IsRefusal(*entry)) continue;
    const auto refusal = Unseal<Refusal>(entry->results.front());
    if (refusal.has_value() && refusal->work == share.second)
      return RepeatedRefusal(refusal->code, refusal->reason);
  }
  return view.has_adopted ? FindRefusalOfHost(session, self, work)
                          : absl::OkStatus();
}

void Refusals::BeginGroup(const RowSession& session, const TableView& view,
                          const ByGroup::value_type& share) {
  running_key_ = KeyOfRefusal(session, view, share);
  running_parts_ = share.second;
}

TouchedRows Refusals::EntryFor(const absl::Status& why) const {
  TouchedRows rows;
  if (running_key_.empty()) return rows;
  const Refusal refusal = {running_parts_, why.code(),
                           std::string(why.message())};
  rows[running_key_] = Seal(Receipt{{}, {Seal(refusal)}}, running_key_);
  return rows;
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_status.h"

#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/cli/json_text.h"
#include "src/cli/lock/holders.h"
#include "src/cli/text.h"
#include "src/lock/shared_names.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

const char* ModeOf(const ShownHolder& shown) {
  if (shown.slot != internal::kNoSlot) return "shared";
  return shown.is_waiting ? "waiting" : "exclusive";
}

std::string WholeSeconds(absl::Duration time) {
  if (time <= absl::ZeroDuration()) return "0s";
  return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1)));
}

std::string TableOf(const std::vector<ShownHolder>& holders) {
  if (holders.empty()) return "no lock is held\n";
  std::vector<std::vector<std::string>> rows = {
      {"LOCK", "MODE", "TOKEN", "REMAINING", "HOLDER"}};
  for (const ShownHolder& shown : holders) {
    const LeaseHolder& holder = shown.holder;
    std::string mode = ModeOf(shown);
    if (shown.slot != internal::kNoSlot)
      absl::StrAppend(&mode, ", slot ", shown.slot);
    if (holder.is_broken) mode += ", broken";
    rows.push_back(
        {Shown(shown.lock), mode,
         shown.is_foreign() ? "-" : ToString(holder.token),
         holder.remaining.has_value() ? WholeSeconds(*holder.remaining) : "-",
         shown.is_foreign() ? shown.Foreigner() : Shown(holder.owner)});
  }
  return Columns(rows);
}

std::string JsonOf(const std::vector<ShownHolder>& holders) {
  Json all = Json::array();
  for (const ShownHolder& shown : holders) {
    const LeaseHolder& holder = shown.holder;
    all.push_back(Json{
        {"lock", JsonText(shown.lock)},
        {"mode", ModeOf(shown)},
        {"slot", shown.slot == internal::kNoSlot ? Json() : Json(shown.slot)},
        {"holder", shown.is_foreign() ? Json() : JsonText(holder.owner)},
        {"token", shown.is_foreign() ? Json() : Json(ToString(holder.token))},
        {"remaining_seconds",
         holder.remaining.has_value()
             ? Json(absl::ToDoubleSeconds(
                   absl::Trunc(*holder.remaining, absl::Milliseconds(1))))
             : Json()},
        {"broken", holder.is_broken}});
    if (!holder.foreign_name.empty())
      all.back()["foreign_holder"] = JsonText(holder.foreign_name);
  }
  return all.dump(2) + "\n";
}

}  // namespace

int ShowLocks(const LockStatus& status, std::ostream& out) {
  return HolderStore::With(status.store, out, [&](const HolderStore& store) {
    for (const std::string& lock : status.locks) {
      const auto holders = store.Of(lock);
      if (!holders.ok()) return holders.status();
      if (holders->empty()) out << Shown(lock) << ": free\n";
      for (const ShownHolder& holder : *holders) out << holder.Line();
    }
    return absl::OkStatus();
  });
}

int ListLocks(const LockList& list, std::ostream& out) {
  return HolderStore::With(list.store, out, [&](const HolderStore& store) {
    const auto holders = store.Under(list.prefix);
    if (holders.ok()) out << (list.json ? JsonOf(*holders) : TableOf(*holders));
    return holders.status();
  });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

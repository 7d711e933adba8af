// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_output.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "src/cli/json_text.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_source.h"
#include "src/txn/peer_table.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// A display name has spaces, which need no quotes.
std::string NameShown(std::string_view name, const std::string& display_name) {
  if (display_name.empty()) return Shown(name);
  return std::all_of(display_name.begin(), display_name.end(),
                     absl::ascii_isprint)
             ? display_name
             : Shown(display_name);
}

// Does not shorten the payload, because a manual repair needs all of it.
std::string Quoted(const std::string& work) {
  const std::string shown = Shown(work);
  return shown == work ? "\"" + work + "\"" : shown;
}

Json JsonOf(const TxnId& id, const TxnReport& report, bool with_work) {
  Json branches = Json::array();
  for (const auto& [name, branch] : report.branches) {
    Json& item = branches.emplace_back(Json{{"name", JsonText(name)},
                                            {"state", branch.state},
                                            {"age_seconds", nullptr}});
    if (!branch.display_name.empty())
      item["database"] = JsonText(branch.display_name);
    if (branch.age.has_value())
      item["age_seconds"] = absl::ToDoubleSeconds(*branch.age);
    if (with_work && branch.work.has_value())
      item["work"] = JsonText(*branch.work);
  }
  return {{"id", JsonText(id.ToString())},
          {"coordinator", JsonText(internal::AddressOf(id.coordinator))},
          {"decision", NameOf(report.decision)},
          {"branches", branches}};
}

}  // namespace

std::string TxnText(const TxnId& id, const TxnReport& report, bool with_work) {
  std::vector<std::vector<std::string>> rows = {
      {"  coordinator",
       NameShown(internal::AddressOf(id.coordinator), report.commit_point)},
      {"  decision", NameOf(report.decision)}};
  const bool has_ages = std::any_of(
      report.branches.begin(), report.branches.end(),
      [](const auto& entry) { return entry.second.age.has_value(); });
  for (const auto& [name, branch] : report.branches) {
    rows.push_back(
        {"  branch", NameShown(name, branch.display_name), branch.state});
    if (branch.age.has_value()) {
      const absl::Duration age = absl::Trunc(*branch.age, absl::Seconds(1));
      rows.back().push_back(age < absl::Seconds(1)
                                ? "for 0s"
                                : "for " + absl::FormatDuration(age));
    }
    if (!with_work || !branch.work.has_value()) continue;
    if (has_ages && !branch.age.has_value()) rows.back().emplace_back();
    rows.back().push_back(Quoted(*branch.work));
  }
  return Shown(id.ToString()) + "\n" + Columns(rows);
}

std::string TxnJson(const TxnId& id, const TxnReport& report) {
  return JsonOf(id, report, /*with_work=*/true).dump(2) + "\n";
}

std::string TxnJson(const TxnReports& reports) {
  Json all = Json::array();
  for (const auto& [id, report] : reports)
    all.push_back(JsonOf(id, report, /*with_work=*/false));
  return all.dump(2) + "\n";
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

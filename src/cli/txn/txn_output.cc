// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_output.h"

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/cli/json_text.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_source.h"
#include "src/txn/peer_table.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {
namespace {

Json JsonOf(const TxnId& id, const TxnReport& report, bool with_work) {
  Json branches = Json::array();
  for (const auto& [name, branch] : report.branches) {
    Json& item = branches.emplace_back(Json{{"name", JsonText(name)},
                                            {"state", branch.state},
                                            {"age_seconds", nullptr}});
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
      {"  coordinator", Shown(internal::AddressOf(id.coordinator))},
      {"  decision", NameOf(report.decision)}};
  for (const auto& [name, branch] : report.branches) {
    rows.push_back({"  branch", Shown(name), branch.state});
    if (branch.age.has_value())
      rows.back().push_back("for " + absl::FormatDuration(absl::Trunc(
                                         *branch.age, absl::Seconds(1))));
    if (with_work && branch.work.has_value())
      rows.back().push_back(Brief(*branch.work));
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
}  // namespace v0_1
}  // namespace trivet

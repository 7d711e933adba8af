// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/store/group_work.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/cluster/store/refusals.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/request_keys.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

class GroupRows final : public Rows {
 public:
  GroupRows(RowSession* rows, const GroupRule* rule, std::string_view group)
      : rows_(rows), rule_(rule), group_(group) {}

  std::optional<std::string> Get(const std::string& key) override {
    return Allows(key) ? rows_->Get(key) : std::nullopt;
  }
  void Put(const std::string& key, std::string value) override {
    if (Allows(key)) rows_->Put(key, std::move(value));
  }
  void Delete(const std::string& key) override {
    if (Allows(key)) rows_->Delete(key);
  }
  const TxnContext& context() const override { return rows_->context(); }

 private:
  bool Allows(const std::string& key) {
    const std::string_view group =
        HasLocalPrefix(key) ? "" : rule_->GroupOf(key);
    if (group == group_) return true;
    rows_->Refuse(absl::InvalidArgumentError(absl::StrCat(
        "the work for group ", internal::Quoted(group_), " uses row ",
        internal::Quoted(key), ", which is in group ", internal::Quoted(group),
        group.empty() ? "; use TransactAsync for local rows"
                      : "; give that group a part of its own")));
    return false;
  }

  RowSession* const rows_;
  const GroupRule* const rule_;
  const std::string_view group_;
};

// Returns the results of the request's earlier commit, or an empty map if there
// was none. A commit stores its results in a *receipt* in each group.
absl::StatusOr<ByGroup> FindReceipts(RowSession& session, const TableView& view,
                                     const std::string& self,
                                     const ByGroup& work) {
  Edit* const edit = session.edit();
  const std::string& request = session.context().key;
  ByGroup results;
  bool is_same = true;
  for (const auto& [group, parts] : work) {
    const std::string key =
        Receipts::KeyFor(view.TokenOf(group), group, request);
    // Lock the receipt's key like a row, so that this attempt waits while
    // another attempt of the same request is prepared.
    session.touched().try_emplace(key);
    std::optional<Receipt> receipt = edit->Read<Receipt>(key);
    if (!receipt.has_value()) continue;
    is_same = is_same && receipt->work == parts;
    results[group] = std::move(receipt->results);
  }
  if (results.empty() && !view.has_adopted) return results;
  if (results.empty()) {  // N8
    const auto of_host = RequestKeys(edit, edit->IdOf(self)).Find(request);
    if (of_host.has_value()) {
      is_same = work.begin()->second == std::vector{of_host->work};
      results[work.begin()->first] = {of_host->result};
    } else if (!edit->Get(Receipts::KeyForHost(request)).has_value()) {
      return results;
    }
  }
  if (is_same && results.size() == work.size()) return results;
  return OtherWork();
}

}  // namespace

absl::StatusOr<std::string> RunConfined(
    RowSession& session, const GroupRule& rule, const std::string& group,
    absl::FunctionRef<absl::StatusOr<std::string>(Rows&)> work) {
  GroupRows confined(&session, &rule, group);
  return work(confined);
}

absl::StatusOr<ByGroup> RunParts(RowSession& session, const TableView& view,
                                 const std::string& self,
                                 const GroupOrder& order, const RowWork& work,
                                 Refusals* refusals) {
  if (order.verb == Verb::kRun) {
    absl::StatusOr<ByGroup> first =
        FindReceipts(session, view, self, order.work);
    if (!first.ok() || !first->empty()) return first;
    absl::Status refused = refusals->Find(session, view, self, order.work);
    if (!refused.ok()) return refused;
  }
  ByGroup results;
  for (const auto& share : order.work) {
    const auto& [group, parts] = share;
    if (order.verb == Verb::kRun) refusals->BeginGroup(session, view, share);
    for (const std::string& part : parts) {
      absl::StatusOr<std::string> result =
          RunConfined(session, view.groups, group,
                      [&](Rows& rows) { return work(rows, part); });
      if (!result.ok()) return result.status();
      results[group].push_back(*std::move(result));
    }
    if (order.verb == Verb::kRun) {
      const std::string key =
          Receipts::KeyFor(view.TokenOf(group), group, session.context().key);
      session.touched()[key] = Seal(Receipt{parts, results[group]}, key);
    } else if (HasWrite(session.touched())) {
      return absl::InvalidArgumentError(
          "the work of ReadAsync writes a row; use CommitAsync");
    }
  }
  return results;
}

bool HasWrite(const TouchedRows& rows) {
  return std::any_of(rows.begin(), rows.end(),
                     [](const auto& row) { return row.second.has_value(); });
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/store/survey.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// Returns the key of the first row that belongs to a group, or "". trivet's own
// entries and node-local rows belong to no group, so the search jumps over
// their key ranges.
std::string FindRow(const Core& core, Edit* edit, const GroupRule& rule) {
  const auto first_from = [&](const std::string& from) {
    return ScanFrom(core, edit, from,
                    [](const auto&, const auto&) { return false; });
  };
  Names skipped = rule.local_prefixes;
  skipped.emplace(KeyValueStore::kReservedPrefix);
  std::string key = first_from(std::string(kLowestKey));
  for (const std::string& prefix : skipped) {
    if (!absl::StartsWith(key, prefix)) continue;
    if (prefix.find_first_not_of('\xFF') == std::string::npos) return "";
    key = first_from(EndOf(prefix));
  }
  return key;
}

}  // namespace

std::string ScanFrom(
    const Core& core, Edit* edit, const std::string& first,
    absl::FunctionRef<bool(const std::string& key, const std::string& value)>
        visit) {
  return ScanStore(core.key_size_max(), edit, first, visit);
}

std::string ScanStore(
    size_t key_size_max, Edit* edit, const std::string& first,
    absl::FunctionRef<bool(const std::string& key, const std::string& value)>
        visit) {
  // Scan needs an upper bound, and a store may reject a bound that exceeds its
  // limit on key size. So use the highest key that the store allows, but cut
  // that key to at most 64 KiB.
  const std::string last(std::min<size_t>(key_size_max, 1 << 16), '\xFF');
  std::string stop;
  edit->Scan(first, last,
             [&](const std::string& key, const std::string& value) {
               if (!visit(key, value)) stop = key;
               return stop.empty();
             });
  if (!stop.empty()) return stop;
  const KeyValueStore::Value value = edit->Get(last);
  return value.has_value() && !visit(last, *value) ? last : "";
}

void SurveyStore(Core& core, Edit* edit, const std::string& self,
                 Report* report) {
  const std::string keys = KeyOf(Table::kRequestKey);
  if (edit->HasAny(keys, EndOf(keys)))
    report->datum = "the request keys of a Host";
  for (const BranchEntry* branch : core.branches().List(edit->IdOf(self))) {
    if (!branch->key.empty())
      report->datum = "a branch of " + branch->id.ToString();
  }
  const std::string row = FindRow(core, edit, report->groups);
  if (!row.empty()) report->datum = "the row " + internal::Quoted(row);

  const std::string names = KeyOf(Table::kName);
  edit->ReadRange<BytesEntry>(
      names, EndOf(names), [&](const std::string&, const BytesEntry& role) {
        const std::string node = NodeOfRole(role.bytes);
        if (node != role.bytes && !edit->Get(KeyOfRetired(node)).has_value())
          report->partners.insert(node);
        return true;
      });
}

std::string NodeOfRole(const std::string& role) {
  absl::string_view node = role;
  node = node.substr(0, node.rfind('#'));
  const bool has_log_id = node.size() < role.size();
  if (has_log_id && absl::ConsumeSuffix(&node, kCoordinatorSuffix))
    return std::string(node);
  return role;
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

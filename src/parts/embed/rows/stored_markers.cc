// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/stored_markers.h"

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/parts/embed/journal/layout.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

uint64_t BitOf(TxnNumber number) {
  return uint64_t{1} << number.sequence % MarkersEntry::kNumbers;
}

TxnNumber FirstBeside(TxnNumber number) {
  return {number.epoch,
          number.sequence - number.sequence % MarkersEntry::kNumbers};
}

}  // namespace

std::vector<std::string> StoredMarkers::Coordinators() {
  std::vector<std::string> names;
  const std::string table = KeyOf(Table::kTally, resource_);
  edit_->ReadRange<TallyEntry>(table, EndOf(table),
                               [&](const std::string&, TallyEntry tally) {
                                 names.push_back(std::move(tally.coordinator));
                                 return true;
                               });
  std::sort(names.begin(), names.end());
  return names;
}

bool StoredMarkers::CoverTerm(Epoch epoch) {
  const auto term = edit_->Read<TermEntry>(KeyOf(Table::kTerm, resource_));
  return epoch == 0 || (term && term->epoch == epoch && term->has_markers);
}

internal::MarkerTables* StoredMarkers::Of(const std::string& coordinator) {
  coordinator_ = coordinator;
  coordinator_id_ = edit_->IdOf(coordinator);
  return this;
}

std::optional<StoredMarkers::Marker> StoredMarkers::FindMarker(
    const TxnId& id) {
  if (!Of(id.coordinator)->HasMarker(id.number)) return std::nullopt;
  return Marker{std::nullopt,
                (EntryFor(id.number).lost & BitOf(id.number)) != 0};
}

bool StoredMarkers::DeleteExpired(uint64_t cutoff, int limit) {
  for (const std::string& name : Coordinators()) {
    Of(name);
    edit_->ReadRange<MarkersEntry>(
        KeyFor({}), KeyFor(Horizon()),
        [&](const std::string& key, const MarkersEntry& entry) {
          if (entry.time >= cutoff) return false;
          edit_->Put(key, std::nullopt);
          return --limit > 0;
        });
    if (limit == 0) return true;
  }
  return false;
}

std::optional<internal::Tally> StoredMarkers::ReadTally() {
  auto stored =
      edit_->Read<TallyEntry>(KeyOf(Table::kTally, resource_, coordinator_id_));
  if (!stored.has_value()) return std::nullopt;
  internal::Tally tally = {stored->horizon, std::nullopt, stored->origin,
                           std::move(stored->finding)};
  if (const auto count = stored->count)
    tally.count = static_cast<int64_t>(*count);
  return tally;
}

void StoredMarkers::WriteTally(const internal::Tally& tally) {
  TallyEntry entry = {coordinator_, tally.horizon, std::nullopt, tally.origin,
                      tally.finding};
  if (tally.count) entry.count = static_cast<uint64_t>(*tally.count);
  edit_->Write(KeyOf(Table::kTally, resource_, coordinator_id_), entry);
}

std::vector<TxnNumber> StoredMarkers::ListBranches() {
  std::vector<TxnNumber> numbers;
  for (const BranchEntry* branch : branches_->List(resource_)) {
    if (branch->id.coordinator == coordinator_)
      numbers.push_back(branch->id.number);
  }
  return numbers;
}

int64_t StoredMarkers::CountMarkers(TxnNumber first, TxnNumber end,
                                    const std::vector<TxnNumber>& except) {
  std::map<TxnNumber, uint64_t> omitted;
  omitted[FirstBeside(first)] |= BitOf(first) - 1;
  omitted[FirstBeside(end)] |= ~(BitOf(end) - 1);
  for (const TxnNumber number : except)
    omitted[FirstBeside(number)] |= BitOf(number);
  size_t count = 0;
  edit_->ReadRange<MarkersEntry>(
      KeyFor(first), EndOf(KeyFor(end)),
      [&](const std::string&, const MarkersEntry& entry) {
        const auto found = omitted.find(entry.first);
        const uint64_t mask = found == omitted.end() ? 0 : found->second;
        count +=
            std::bitset<MarkersEntry::kNumbers>(entry.marked & ~mask).count();
        return true;
      });
  return static_cast<int64_t>(count);
}

bool StoredMarkers::HasMarker(TxnNumber number) {
  return (EntryFor(number).marked & BitOf(number)) != 0;
}

// The scan starts at the horizon, the transaction number below which markers
// may already have been deleted.
std::optional<TxnNumber> StoredMarkers::LastMarker() {
  MarkersEntry last;
  edit_->ReadRange<MarkersEntry>(
      KeyFor(Horizon()),
      EndOf(KeyOf(Table::kMarkers, resource_, coordinator_id_)),
      [&](const std::string&, const MarkersEntry& entry) {
        last = entry;
        return true;
      });
  if (last.marked == 0) return std::nullopt;
  TxnNumber number = last.first;
  for (uint64_t above = last.marked >> 1; above != 0; above >>= 1)
    ++number.sequence;
  return number;
}

void StoredMarkers::Mark(TxnNumber number, bool is_lost) {
  MarkersEntry entry = EntryFor(number);
  if ((entry.marked & BitOf(number)) != 0) return;
  entry.marked |= BitOf(number);
  if (is_lost) entry.lost |= BitOf(number);
  entry.time = edit_->time();
  edit_->Write(KeyFor(number), entry);
}

std::string StoredMarkers::KeyFor(TxnNumber number) const {
  return KeyOf(Table::kMarkers, resource_, coordinator_id_, number.epoch,
               FirstBeside(number).sequence);
}

MarkersEntry StoredMarkers::EntryFor(TxnNumber number) {
  return edit_->Read<MarkersEntry>(KeyFor(number))
      .value_or(MarkersEntry{FirstBeside(number)});
}

TxnNumber StoredMarkers::Horizon() {
  return ReadTally().value_or(internal::Tally()).horizon;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_moves.h"

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/text.h"
#include "src/parts/roles/role_format.h"
#include "src/txn/repair/losses.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Returns "" unless exactly one place among `sources` has the role's data.
absl::StatusOr<std::string> PlaceOfData(
    const internal::repair::TxnSources& sources, const std::string& role,
    const internal::Home& home) {
  std::string place;
  for (const auto& source : sources) {
    internal::ResourceData* const data = source->data();
    if (data == nullptr || data->participant() != role) continue;
    const absl::StatusOr<Resource::Identity> identity = data->Identify();
    if (!identity.ok()) return identity.status();
    if (identity->id != home.data_id || identity->place == place) continue;
    if (!place.empty()) return std::string();
    place = identity->place;
  }
  return place;
}

// Replaces `stored` if `now` is known and differs, and describes that.
void Move(const char* what, const std::string& now, std::string* stored,
          std::string* text) {
  if (now.empty() || stored->empty() || now == *stored ||
      absl::StartsWith(now, "/"))
    return;
  absl::StrAppend(text, text->empty() ? "" : ", and ", "its ", what, " from ",
                  Shown(*stored), " to ", Shown(now));
  *stored = now;
}

}  // namespace

absl::StatusOr<std::vector<internal::repair::Repair>> PlanMoves(
    const internal::repair::TxnSources& sources) {
  std::vector<internal::repair::Repair> moves;
  for (const auto& source : sources) {
    internal::repair::StoredLog* const log = source->log();
    if (log == nullptr) continue;
    // Only an elected role has a home, which is the recorded location of its
    // log and data; see src/parts/roles/home.h.
    absl::StatusOr<internal::Home> home = internal::DecodeHome(log->ReadHome());
    if (!home.ok()) continue;
    const absl::StatusOr<std::string> log_place = log->ReadPlace();
    if (!log_place.ok()) return log_place.status();
    const auto data_place = PlaceOfData(sources, log->name(), *home);
    if (!data_place.ok()) return data_place.status();
    std::string text;
    Move("log", *log_place, &home->log, &text);
    Move("data", *data_place, &home->data, &text);
    if (text.empty()) continue;
    moves.push_back({absl::StrCat(Brief(log->name()), " has moved ", text),
                     [log, record = internal::EncodeHome(*home)] {
                       return log->WriteHome(record);
                     }});
  }
  return moves;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

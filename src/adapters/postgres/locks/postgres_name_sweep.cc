// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_name_sweep.h"

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/store/name_sweep.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void PostgresNameSweep::Step(const std::optional<std::string>& after) {
  if (!after.has_value()) return;
  client_.Run(
      {{sql_.read_page.c_str(), {*after}}}, PostgresClient::Durability::kAsync,
      [this, from = *after](const absl::StatusOr<PostgresResult>& found) {
        if (!found.ok()) return Step(sweep_.OnStep(found.status()));
        const Page page = {from, std::string(found->Bytes(0).value_or("")),
                           found->Int(1) == NameSweep::kRowsPerStep,
                           found->Int(2).value_or(0)};
        page.old_before > 0 ? RaiseBound(page) : EndStep(page);
      });
}

// This is a request of its own, because the server record comes first in the
// order in which a batch locks rows.
void PostgresNameSweep::RaiseBound(const Page& page) {
  client_.Run({{sql_.raise_bound.c_str(), {std::string(), page.old_before}}},
              PostgresClient::Durability::kAsync,
              [this, page](const absl::StatusOr<PostgresResult>& raised) {
                raised.ok() ? Delete(page)
                            : Step(sweep_.OnStep(raised.status()));
              });
}

void PostgresNameSweep::Delete(const Page& page) {
  client_.Run(
      {{sql_.clock.c_str(), {PostgresClient::LastSortKey()}},
       {sql_.delete_old.c_str(), {page.after, page.last, page.old_before}}},
      PostgresClient::Durability::kAsync,
      [this, page](const absl::StatusOr<PostgresResult>& deleted) {
        deleted.ok() ? EndStep(page) : Step(sweep_.OnStep(deleted.status()));
      });
}

void PostgresNameSweep::EndStep(const Page& page) {
  Step(sweep_.OnStep(page.is_full ? page.last : ""));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/shards/node/partial_opens.h"

#include <algorithm>
#include <cstddef>

#include "src/shards/node/step_context.h"
#include "src/shards/node/table_queries.h"
#include "src/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A new epoch of the shard does not by itself restart the timer
// `failing_since_`. The leader cancels each planned move of a shard that does
// not open, and each cancellation starts a new epoch. If that restarted the
// timer, repeated moves could postpone the partial Opens for ever.
void PartialOpens::Observe(const StepContext& context, const ShardRow& row) {
  const bool leads = row.IsLedBy(context.me);
  const size_t copies = row.Has(context.me) ? row.copies.size() : 0;
  const bool was_passed =
      leads != leads_ && copies == copies_ && copies > 1 && !row.is_offered();
  leads_ = leads;
  copies_ = copies;
  if (was_passed && !leads) passed_at_ = context.now;
  if (!leads || context.table.LiveCopies(row) < copies) {
    RestartTimer();
  } else if (was_passed &&
             context.now > passed_at_ + context.options.avoid_for) {
    // The former leader has handed the lead to this node. It has already waited
    // for EvictionDelay, so this node may begin its partial Opens without that
    // wait. The condition above excludes a node that has itself handed the lead
    // on recently. The lead is then going round, as when the whole network is
    // down, and each node waits for the full delay.
    failing_since_ = context.now - EvictionDelay(context.options);
  }
}

void PartialOpens::OnOpenDone(MonotonicTime now, bool ok) {
  if (ok && !is_partial()) RestartTimer();
  if (ok) return;
  failing_since_ = std::min(failing_since_, now);
  left_out_ = 0;
}

bool PartialOpens::IsDue(const StepContext& context,
                         const ShardRow& row) const {
  if (context.now - EvictionDelay(context.options) < failing_since_ ||
      tried_ + 1 >= row.copies.size())
    return false;
  // `keeps_leftovers` is true just after this node has joined. A follower that
  // the table shows as live may then still be booting, and should not lose its
  // copy for that. So if the shard has all its copies, begin no partial Open
  // yet.
  if (context.keeps_leftovers && row.copies.size() >= context.table.replicas)
    return false;
  return MayEvict(context, row) ||
         AvailableNodes(context.table, row) > row.copies.size();
}

bool PartialOpens::MayEvict(const StepContext& context, const ShardRow& row) {
  const size_t copies = row.copies.size();
  return copies > context.options.min_copies &&
         (copies > 2 || AvailableNodes(context.table, row) == copies);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

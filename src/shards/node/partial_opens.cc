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

// A new epoch alone does not restart the timer `failing_since_`. Each cancelled
// move starts a new epoch, so the keeper could otherwise postpone the partial
// Opens for ever by planning moves that the leader must cancel.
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
    // The former leader has already waited for EvictionDelay, so this node need
    // not wait. The exception is a node that has recently passed the lead on
    // itself. The lead is then going round, as when the whole network is down,
    // and each node waits for the full delay.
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
  // Just after this node's start, a follower may be down although the table
  // shows it as live. That follower may be booting too. So if the shard has all
  // its copies, do not open it without a follower yet.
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

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/partial_opens.h"

#include <algorithm>
#include <cstddef>

#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Updates the timer `failing_since_`, which measures how long Open has been
// failing. The timer does not restart merely because the shard has a new epoch.
// The leader cancels each planned move of a shard that does not open, and each
// cancellation starts a new epoch. If that restarted the timer, repeated moves
// could postpone the partial Opens for ever.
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
    // The former leader has handed the lead to this node, after waiting for
    // EvictionDelay. So backdate the timer, which spares this node a second
    // such wait.
    //
    // The test of `passed_at_` excludes a node that has itself handed the lead
    // on recently. The lead is then circling among the nodes, as when the whole
    // network is down, and each node waits for the full delay.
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
  // Just after this node has joined the cluster, `keeps_leftovers` is true. A
  // follower that counts as live may then still be booting, and a partial Open
  // would cost that follower its copy. So if the shard has all its copies,
  // begin no partial Open yet.
  if (context.keeps_leftovers && row.copies.size() >= context.table.replicas)
    return false;
  // A partial Open helps only if the shard has enough copies without the faulty
  // follower, or another node can replace that follower.
  return row.copies.size() > context.options.min_copies ||
         AvailableNodes(context.table, row) > row.copies.size();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

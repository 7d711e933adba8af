// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_takeover.h"

#include <algorithm>
#include <array>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_info.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RedisTakeover::RedisTakeover(const RedisOptions& options)
    : is_cluster_(!options.cluster_nodes.empty()),
      is_single_(options.sentinels.empty() && !is_cluster_),
      waits_for_replicas_(!is_single_ || options.min_replicas > 0) {}

bool RedisTakeover::OnInfo(const RedisInfo& info, MonotonicTime now) {
  // A start from a snapshot looks like the promotion of a replica that has
  // never reached its master. Assume whichever begins the later grace period.
  const bool is_promotion = !info.former_master.empty() &&
                            (info.has_replicated || !waits_for_replicas_);
  const std::string& id = is_promotion ? info.former_master : info.run_id;
  if (id == id_) return false;
  const bool knew_another = !id_.empty() && !id.empty();
  id_ = id;
  if (!is_promotion) {
    at_ = now - info.uptime;
  } else if (waits_for_replicas_) {
    at_ = MonotonicTime::InfinitePast();
  } else {
    at_ = MonotonicTime::InfiniteFuture();
  }
  const bool has_witnessed =
      !is_cluster_ && knew_another && at_ > MonotonicTime::InfinitePast();
  is_witness_ = is_witness_ || has_witnessed;
  return has_witnessed;
}

std::array<std::string, 3> RedisTakeover::Arguments(MonotonicTime now) const {
  const absl::Duration age =
      std::clamp(now - at_, absl::ZeroDuration(), kStoreTtlMax);
  return {id_, absl::StrCat(absl::ToInt64Milliseconds(age)),
          is_witness_ || !is_single_ ? "1" : ""};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

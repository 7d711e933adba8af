// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_successor_watch.h"

#include <string>

#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_info.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The probe has the kind of a subscriber, because that kind does not log.
RedisSuccessorWatch::RedisSuccessorWatch(const RedisOptions& options,
                                         const RedisTarget& target,
                                         RedisClient* client)
    : target_(target),
      interval_(KeepAliveInterval(options.answer_timeout)),
      client_(*client),
      probe_(options, target, RedisConnection::Kind::kSubscriber) {}

PollLoop::Wait RedisSuccessorWatch::Next() {
  if (is_probing_) return probe_.Next(/*pending=*/0);
  return {-1, 0, probe_at_};
}

void RedisSuccessorWatch::Ready(int events) {
  const MonotonicTime now = PollLoop::Now();
  const std::string master = client_.replication_id();
  if (!is_probing_) {
    probe_at_ = now + interval_;
    if (master.empty()) return;
  }
  const bool came_up = probe_.Advance(events, /*pending=*/0, now).came_up;
  is_probing_ = !came_up && probe_.status().ok();
  if (is_probing_) return;
  const RedisInfo& found = probe_.info();
  if (came_up && !found.replication.is_replica && !master.empty() &&
      found.former_master == master)
    client_.SwitchServer("the address now leads to a promoted replica");
  probe_.Retarget(target_, now);  // Closes the connection.
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

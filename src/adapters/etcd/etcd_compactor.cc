// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_compactor.h"

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr int64_t kCompactFromBytes = int64_t{1} << 30;
constexpr int64_t kKeptRevisions = 1'000'000;
constexpr absl::Duration kSizeCheckInterval = absl::Minutes(10);

}  // namespace

// Errors are ignored. The usual one says that the revision is already
// compacted.
void EtcdCompactor::OnWrite(int64_t revision) {
  if (revision <= kKeptRevisions) return;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PollLoop::Now();
    if (now < check_at_) return;
    check_at_ = now + kSizeCheckInterval;
  }
  client_.Send<trivet_etcd::StatusResponse>(
      "/etcdserverpb.Maintenance/Status", trivet_etcd::StatusRequest(),
      [this,
       revision](const absl::StatusOr<trivet_etcd::StatusResponse>& status) {
        if (!status.ok() || status->db_size_in_use() < kCompactFromBytes)
          return;
        trivet_etcd::CompactionRequest request;
        request.set_revision(revision - kKeptRevisions);
        client_.Send<trivet_etcd::AnyResponse>("/etcdserverpb.KV/Compact",
                                               request, [](const auto&) {});
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

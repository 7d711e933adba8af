// SPDX-License-Identifier: Apache-2.0

#include "src/lock/inspect_all.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct Inspection {
  using Answer = absl::StatusOr<std::optional<LeaseHolder>>;

  InspectOne inspect;
  size_t batch = 0;
  LockBackend::Done<std::vector<HeldLease>> done;
  std::vector<LeaseKey> keys;
  // Each callback writes only its own element, so no mutex is needed.
  std::vector<Answer> answers;
  std::atomic<size_t> unanswered{0};
  std::vector<HeldLease> held;
};

// Collects the answers from `collected` to `begin`, and asks for the next ones.
void ContinueInspection(const std::shared_ptr<Inspection>& all,
                        size_t collected, size_t begin) {
  // A distant store with few connections fails the last requests of a large
  // batch. Those requests are then repeated in batches of this size.
  constexpr size_t kSmallBatch = 16;
  for (size_t i = collected; i < begin; ++i) {
    if (absl::IsUnavailable(all->answers[i].status()) && i > collected &&
        all->batch > kSmallBatch) {
      all->batch = kSmallBatch;
      begin = i;
      break;
    }
    if (!all->answers[i].ok())
      return std::move(all->done)(all->answers[i].status());
    const std::optional<LeaseHolder>& holder = *all->answers[i];
    if (holder.has_value()) all->held.push_back({all->keys[i].lock, *holder});
  }
  const size_t end = std::min(begin + all->batch, all->keys.size());
  if (begin == end) return std::move(all->done)(std::move(all->held));
  all->unanswered = end - begin;
  for (size_t i = begin; i < end; ++i) {
    all->inspect(all->keys[i], [all, i, begin, end](Inspection::Answer answer) {
      all->answers[i] = std::move(answer);
      if (--all->unanswered == 0) ContinueInspection(all, begin, end);
    });
  }
}

}  // namespace

std::vector<std::string> NumberedLocks(const std::string& prefix, int count) {
  std::vector<std::string> locks;
  locks.reserve(static_cast<size_t>(std::max(count, 0)));
  for (int i = 0; i < count; ++i) locks.push_back(prefix + std::to_string(i));
  return locks;
}

void InspectAll(LockBackend* backend, const std::vector<std::string>& locks,
                MonotonicTime deadline,
                LockBackend::Done<std::vector<HeldLease>> done) {
  InspectEach(
      [backend, deadline](const LeaseKey& key,
                          LockBackend::Done<std::optional<LeaseHolder>> one) {
        backend->Inspect(key, deadline, std::move(one));
      },
      locks, /*batch=*/128, std::move(done));
}

void InspectEach(InspectOne inspect, const std::vector<std::string>& locks,
                 size_t batch, LockBackend::Done<std::vector<HeldLease>> done) {
  const auto all = std::make_shared<Inspection>();
  all->inspect = std::move(inspect);
  all->batch = batch;
  all->done = std::move(done);
  for (const std::string& lock : locks) all->keys.push_back({lock, "", ""});
  all->answers.resize(locks.size());
  ContinueInspection(all, 0, 0);
}

LockBackend::Done<std::vector<std::string>> ThenInspectAll(
    LockBackend* backend, MonotonicTime deadline,
    LockBackend::Done<std::vector<HeldLease>> done) {
  return [backend, deadline, done = std::move(done)](
             const absl::StatusOr<std::vector<std::string>>& locks) mutable {
    if (!locks.ok()) return std::move(done)(locks.status());
    InspectAll(backend, *locks, deadline, std::move(done));
  };
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// LeaseRegisters: the VersionedStore in which an HTTP store keeps its locks,
// with one register (a versioned value) for each lock. While a lock is being
// renewed, its requests are urgent (see lanes.h) and have a shorter timeout.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_LEASE_REGISTERS_H_
#define TRIVET_SRC_STORE_LEASE_REGISTERS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/http_client.h"
#include "src/store/lanes.h"
#include "src/store/merged_reads.h"
#include "src/store/object_session.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LeaseRegisters final : public VersionedStore {
 public:
  explicit LeaseRegisters(std::shared_ptr<Lanes<ObjectSession>> lanes)
      : owner_(std::move(lanes)) {}

  void BeginRenewal(const std::string& key, absl::Duration timeout) {
    const MutexLock lock(&mu_);
    renewals_.emplace(key, timeout);
  }
  void EndRenewal(const std::string& key) {
    const MutexLock lock(&mu_);
    renewals_.erase(renewals_.find(key));
  }

  void Get(std::string key, Done<VersionedValue> done) override {
    auto read = [key](ObjectSession& session) { return session.Get(key); };
    if (const auto timeout = RenewalOf(key))
      return AddUrgent(key, *timeout, std::move(read), std::move(done));
    reads_.Add(lanes_, key, std::move(read), std::move(done));
  }

  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override {
    const std::optional<absl::Duration> timeout = RenewalOf(key);
    auto write = [key, expected_version, is_urgent = timeout.has_value(),
                  value = std::move(value)](
                     ObjectSession& session) -> absl::StatusOr<uint64_t> {
      // The session has seen a later version, so this write would fail. Skip
      // the request; the caller then reads again, and can share that read with
      // the other callers that lost the race.
      if (!is_urgent && session.HasSeenLater(key, expected_version))
        return absl::AbortedError("the object has another version");
      return session.CompareAndSet(key, expected_version, value);
    };
    reads_.OnWrite(key);
    if (timeout.has_value())
      return AddUrgent(key, *timeout, std::move(write), std::move(done));
    lanes_.Add(key, std::move(write), std::move(done));
  }

  void ReadClock(const std::string& key, Done<absl::Time> done) {
    clock_reads_.Add(
        lanes_, key,
        [key](ObjectSession& session) { return session.ReadClock(key); },
        std::move(done));
  }

 private:
  std::optional<absl::Duration> RenewalOf(const std::string& key) {
    const MutexLock lock(&mu_);
    const auto found = renewals_.find(key);
    if (found == renewals_.end()) return std::nullopt;
    return found->second;
  }

  template <typename Call, typename Callback>
  void AddUrgent(const std::string& key, absl::Duration limit, Call call,
                 Callback done) {
    lanes_.AddUrgent(
        key,
        [call = std::move(call), limit](ObjectSession& session) {
          const HttpClient::Urgency urgency(&session.http(), limit);
          return call(session);
        },
        std::move(done));
  }

  Mutex mu_;
  std::multimap<std::string, absl::Duration> renewals_ ABSL_GUARDED_BY(mu_);
  MergedReads<VersionedValue> reads_;
  MergedReads<absl::Time> clock_reads_;
  const std::shared_ptr<Lanes<ObjectSession>> owner_;
  // Callbacks that run while `owner_` is being destroyed use this reference,
  // because they must not access the shared_ptr then.
  Lanes<ObjectSession>& lanes_ = *owner_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_LEASE_REGISTERS_H_

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/prometheus/lock_metrics.h"

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

class LockMetrics final : public LockObserver {
 public:
  LockMetrics(prometheus::Registry* registry, std::string client)
      : registry_(*registry), client_(std::move(client)) {}

  void OnWait(std::string_view) override {
    waits_.Increment();
    waiting_.Increment();
  }
  void OnGrant(std::string_view, FencingToken, absl::Duration waited) override {
    EndWait(grants_, waited);
    held_.Increment();
  }
  void OnGiveUp(std::string_view, const absl::Status&,
                absl::Duration waited) override {
    EndWait(give_ups_, waited);
  }
  void OnRenewal(std::string_view, const absl::Status& result,
                 absl::Duration latency) override {
    renewals_.Increment();
    if (!result.ok()) failed_renewals_.Increment();
    renewal_seconds_.Observe(absl::ToDoubleSeconds(latency));
  }
  void OnRelease(std::string_view, absl::Duration held) override {
    EndLease(releases_, held);
  }
  void OnLoss(std::string_view, const absl::Status&,
              absl::Duration held) override {
    EndLease(losses_, held);
  }
  void OnFailedAcquireRequest(std::string_view, const absl::Status&) override {
    failed_attempts_.Increment();
  }

 private:
  void EndWait(prometheus::Counter& outcome, absl::Duration waited) {
    outcome.Increment();
    waiting_.Decrement();
    wait_seconds_.Observe(absl::ToDoubleSeconds(waited));
  }
  void EndLease(prometheus::Counter& outcome, absl::Duration held) {
    outcome.Increment();
    held_.Decrement();
    hold_seconds_.Observe(absl::ToDoubleSeconds(held));
  }

  template <typename Builder, typename... Arguments>
  auto& Add(Builder builder, const std::string& name, const char* help,
            const Arguments&... arguments) {
    return builder.Name("trivet_lock_" + name)
        .Help(help)
        .Register(registry_)
        .Add({{"client", client_}}, arguments...);
  }
  prometheus::Counter& Counter(const char* name, const char* help) {
    return Add(prometheus::BuildCounter(), name, help);
  }
  prometheus::Gauge& Gauge(const char* name, const char* help) {
    return Add(prometheus::BuildGauge(), name, help);
  }
  prometheus::Histogram& Histogram(const char* name, const char* help) {
    const prometheus::Histogram::BucketBoundaries seconds = {
        0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 300, 3600};
    return Add(prometheus::BuildHistogram(), name, help, seconds);
  }

  prometheus::Registry& registry_;
  const std::string client_;

  prometheus::Counter& waits_ = Counter("waits_total", "Acquisitions begun.");
  prometheus::Counter& grants_ = Counter("grants_total", "Locks acquired.");
  prometheus::Counter& give_ups_ =
      Counter("give_ups_total", "Waits that ended without the lock.");
  prometheus::Counter& releases_ =
      Counter("releases_total", "Leases released.");
  prometheus::Counter& losses_ =
      Counter("losses_total", "Leases lost while in use.");
  prometheus::Counter& renewals_ =
      Counter("renewals_total", "Replies to renewals.");
  prometheus::Counter& failed_renewals_ =
      Counter("failed_renewals_total", "Renewals that failed or were refused.");
  prometheus::Counter& failed_attempts_ = Counter(
      "failed_attempts_total", "Requests to acquire that got an error.");
  prometheus::Gauge& waiting_ = Gauge("waiting", "Waits in progress.");
  prometheus::Gauge& held_ = Gauge("held", "Leases held.");
  prometheus::Histogram& wait_seconds_ =
      Histogram("wait_seconds", "Duration of waits.");
  prometheus::Histogram& hold_seconds_ =
      Histogram("hold_seconds", "Duration of leases.");
  prometheus::Histogram& renewal_seconds_ =
      Histogram("renewal_seconds", "Latency of renewals.");
};

}  // namespace

std::unique_ptr<LockObserver> NewLockMetrics(prometheus::Registry* registry,
                                             const std::string& client) {
  return std::make_unique<LockMetrics>(registry, client);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

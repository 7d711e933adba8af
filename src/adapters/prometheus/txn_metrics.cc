// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/prometheus/txn_metrics.h"

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/prometheus/scrape.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
inline namespace v0_1 {
namespace {

class TxnScrape : public internal::Scrape {
 public:
  TxnScrape() : Scrape("trivet_txn_") {}

  void Add(const std::string& name, const Coordinator& coordinator) {
    Begin("coordinator", name, coordinator.Health());
    const TxnCounters counters = coordinator.Counters();
    AddOutcomes(counters);
    AddTraffic(counters);
  }

  void Add(const std::string& name, const Participant& participant) {
    Begin("participant", name, participant.Health());
    AddTraffic(participant.Counters());
    const auto doubts = participant.InDoubt();
    absl::Duration oldest;
    for (const auto& doubt : doubts) oldest = std::max(oldest, doubt.age);
    Sample("in_doubt", "Branches that await their decision.", doubts.size());
    Sample("oldest_in_doubt_seconds", "Age of the oldest such branch.",
           absl::ToDoubleSeconds(oldest));
  }

  void Add(const std::string& name, const Databases& databases) {
    Begin("databases", name, databases.Health());
    const DatabaseCounters counters = databases.Counters();
    AddOutcomes(counters);
    Sample("recovered_total", "Transactions finished by recovery.",
           counters.recovered);
    Sample("stuck", "Transactions that recovery cannot finish.",
           databases.Stuck().size());
    Sample("lost", "Committed branches that are missing.",
           databases.Lost().size());
  }

 private:
  void Begin(const char* role, const std::string& name,
             const absl::Status& health) {
    SetLabels({{"name", name}, {"role", role}});
    Sample("healthy", "1 if Health() is OK.", health.ok());
  }

  template <typename Counters>
  void AddOutcomes(const Counters& counters) {
    Sample("commits_total", "Commits reported.", counters.commits);
    Sample("aborts_total", "Aborts reported.", counters.aborts);
    Sample("unknown_outcomes_total", "Outcomes without a decision.",
           counters.unknown_outcomes);
  }

  void AddTraffic(const TxnCounters& c) {
    Sample("envelopes_sent_total", "Envelopes sent.", c.envelopes_sent);
    Sample("messages_sent_total", "Messages sent.", c.messages_sent);
    Sample("envelopes_received_total", "Envelopes received.",
           c.envelopes_received);
    Sample("messages_received_total", "Messages received.",
           c.messages_received);
    Sample("appends_total", "Appends to the log.", c.appends);
    Sample("records_forced_total", "Forced log records.", c.records_forced);
    Sample("records_lazy_total", "Lazy log records.", c.records_lazy);
    Sample("misaddressed_total", "Dropped for a wrong address.",
           c.misaddressed);
    Sample("malformed_total", "Undecodable envelopes.", c.malformed);
    Sample("bad_names_total", "Dropped for an invalid name.", c.bad_names);
  }
};

class TxnMetrics final : public prometheus::Collectable {
 public:
  explicit TxnMetrics(TxnMetricSources sources)
      : sources_(std::move(sources)) {}

  std::vector<prometheus::MetricFamily> Collect() const override {
    TxnScrape scrape;
    for (const auto& [name, role] : sources_.coordinators)
      scrape.Add(name, *role);
    for (const auto& [name, role] : sources_.participants)
      scrape.Add(name, *role);
    for (const auto& [name, all] : sources_.databases) scrape.Add(name, *all);
    return scrape.Families();
  }

 private:
  const TxnMetricSources sources_;
};

}  // namespace

std::shared_ptr<prometheus::Collectable> NewTxnMetrics(
    TxnMetricSources sources) {
  return std::make_shared<TxnMetrics>(std::move(sources));
}

}  // namespace v0_1
}  // namespace trivet

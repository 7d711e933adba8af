// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/prometheus/txn_metrics.h"

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/prometheus/scrape.h"
#include "trivet/host/transport.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

class TxnScrape : public internal::Scrape {
 public:
  TxnScrape() : Scrape("trivet_txn_") {}

  void Add(const std::string& name, const Coordinator& coordinator) {
    AddCoordinator(name, coordinator.Status(), coordinator.Counters());
  }

  void Add(const std::string& name, const ElectedMetricSource& role) {
    if (role.is_coordinator) {
      AddCoordinator(name, role.status(), role.counters());
    } else {
      AddParticipant(name, role.status(), role.counters());
    }
    Sample("standby", "1 if IsStandby().", role.is_standby());
  }

  void Add(const std::string& name, const Transport& transport) {
    const TransportStatus status = transport.Diagnose();
    SetLabels({{"name", name}, {"role", "transport"}});
    AddExpiry(status.certificate_expiry);
    Sample("transport_received_total", "Envelopes delivered to a role.",
           status.received);
    for (const auto& [cause, count] : status.dropped) {
      Sample("transport_dropped_total", "Envelopes dropped outside of a link.",
             count, {{"cause", cause}});
    }
    for (const TransportStatus::Link& link : status.links) {
      const Labels to = {{"peer", link.role}, {"address", link.address}};
      Sample("link_connected", "1 if the link is connected.", link.connected,
             to);
      Sample("link_queued", "Envelopes that wait to be sent.", link.queued, to);
      Sample("link_written_total", "Envelopes sent.", link.written, to);
      Sample("link_dropped_total", "Envelopes dropped.", link.dropped, to);
    }
  }

  void Add(const std::string& name, const Participant& participant) {
    AddParticipant(name, participant.Status(), participant.Counters());
  }

  void Add(const std::string& name, const Databases& databases) {
    const DatabasesStatus status = databases.Status();
    Begin("databases", name, status.health);
    AddUnfinished(status);
    const DatabaseCounters counters = databases.Counters();
    AddOutcomes(counters);
    Sample("recovered_total", "Transactions finished by recovery.",
           counters.recovered);
    Sample("stuck", "Transactions that recovery cannot finish.",
           databases.Stuck().size());
    Sample("lost", "Committed branches that are missing.",
           databases.Lost().size());
  }

  void Add(const std::string& name, const ClusterMetricSource& node) {
    using Stage = embed::ClusterStatus::Stage;
    embed::ClusterStatus status;
    node.read_status(&status);
    const embed::HostStatus& host = status.host;
    AddCoordinator(name, host.coordinator, host.coordinator_counters);
    AddParticipant(name, host.participant, host.participant_counters);
    Begin("cluster", name, host.health);
    Sample("store_syncs_total", "Calls of WriteAndSync.", host.syncs);
    Sample("store_failed_seconds", "How long the store has been failing.",
           absl::ToDoubleSeconds(host.store_failed_for));
    Sample("cluster_members", "Nodes that serve.", status.members.size());
    Sample("cluster_list_version", "Version of the membership list.",
           status.list.number);
    Sample("cluster_rebalancing", "1 while the nodes are changing.",
           status.stage == Stage::kCopying || status.stage == Stage::kSwitched);
    Sample("cluster_entries_scanned", "Entries read in this stage of a change.",
           status.entries_scanned);
    Sample("cluster_entries_copied", "Entries sent in this stage of a change.",
           status.entries_copied);
  }

 private:
  void AddCoordinator(const std::string& name, const RoleStatus& status,
                      const TxnCounters& counters) {
    BeginRole("coordinator", name, status);
    AddBranches("unacknowledged", "Committed branches without an ack.", status,
                UnfinishedBranch::kUnacknowledged);
    AddOutcomes(counters);
    for (const auto& [ending, count] :
         {std::pair("committed", counters.requests_committed),
          {"refused", counters.requests_refused},
          {"overloaded", counters.requests_overloaded},
          {"unanswered", counters.requests_unanswered},
          {"not_served", counters.requests_not_served}})
      Sample("requests_total", "Calls of Commit.", count, {{"ending", ending}});
    AddTraffic(counters);
  }

  void AddParticipant(const std::string& name, const RoleStatus& status,
                      const TxnCounters& counters) {
    BeginRole("participant", name, status);
    AddTraffic(counters);
    AddUnfinished(status);
  }

  void Begin(const char* role, const std::string& name,
             const absl::Status& health) {
    SetLabels({{"name", name}, {"role", role}});
    Sample("healthy", "1 if Health() is OK.", health.ok());
  }

  void BeginRole(const char* role, const std::string& name,
                 const RoleStatus& status) {
    Begin(role, name, status.health);
    Sample("warnings", "Warnings in Status().", status.warnings.size());
    Sample("failing", "Unfinished branches with an error.",
           std::count_if(status.unfinished.begin(), status.unfinished.end(),
                         [](const auto& b) { return !b.last_error.ok(); }));
    AddExpiry(status.certificate_expiry);
  }

  // For a RoleStatus or a DatabasesStatus.
  template <typename Status>
  void AddUnfinished(const Status& status) {
    using Branch = typename decltype(status.unfinished)::value_type;
    AddBranches("in_doubt", "Branches that await their decision.", status,
                Branch::kInDoubt);
    AddBranches("unapplied", "Decided branches that are not applied.", status,
                Branch::kUnapplied);
    AddBranches("mixed", "Branches that contradict their decision.", status,
                Branch::kMixed);
  }

  template <typename Status, typename State>
  void AddBranches(const std::string& name, const char* help,
                   const Status& status, State state) {
    size_t count = 0;
    absl::Duration oldest;
    for (const auto& branch : status.unfinished) {
      if (branch.state != state) continue;
      ++count;
      oldest = std::max(oldest, branch.age);
    }
    Sample(name, help, count);
    Sample("oldest_" + name + "_seconds", "Age of the oldest such branch.",
           absl::ToDoubleSeconds(oldest));
  }

  void AddExpiry(absl::Time expiry) {
    if (expiry == absl::InfiniteFuture()) return;
    Sample("certificate_expiry_timestamp_seconds",
           "When the certificate expires, in Unix time.",
           absl::ToUnixSeconds(expiry));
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
    for (const auto& [name, net] : sources_.transports) scrape.Add(name, *net);
    for (const auto& [name, role] : sources_.elected) scrape.Add(name, role);
    for (const auto& [name, node] : sources_.clusters) scrape.Add(name, node);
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

TRIVET_NAMESPACE_END
}  // namespace trivet

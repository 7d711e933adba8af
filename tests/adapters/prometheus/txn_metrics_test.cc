// SPDX-License-Identifier: Apache-2.0
//
// The counters of transactions reach Prometheus.

#include "trivet/adapters/prometheus/txn_metrics.h"

#include <prometheus/collectable.h>  // IWYU pragma: keep
#include <prometheus/text_serializer.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
namespace txn_metrics_test {
namespace {

TEST(TxnMetricsTest, ExportsOutcomesDoubtsAndHealth) {
  const TempDir folder(WhereSyncsAreCheap());
  FileResource files(folder.path());
  const auto executor = ThreadExecutor::Create().value();
  InProcessTransport net(executor.get());
  const auto bank_log = FileLogStore::Create(folder.Sub("bank")).value();
  const auto a_log = FileLogStore::Create(folder.Sub("a")).value();
  const auto bank =
      Coordinator::Open(executor.get(), &net, bank_log.get(), "bank", {})
          .value();
  const auto a =
      Participant::Open(executor.get(), &net, a_log.get(), &files, "a", {})
          .value();
  const Databases invalid({}, {absl::ZeroDuration()});
  const auto metrics = NewTxnMetrics(
      {{{"bank", bank.get()}}, {{"a", a.get()}}, {{"db", &invalid}}});

  net.Register("a", [&](Envelope e) { a->Receive(std::move(e)); });
  CommitOptions options;
  options.prepare_timeout = kPatience;
  bank->TryCommitAsync(
      {{"a", "w"}, {"absent", "w"}}, [](const auto&) {}, options);
  Eventually([&] { return !a->InDoubt().empty(); });
  net.Unregister("a");
  options.prepare_timeout = absl::Milliseconds(1);
  EXPECT_TRUE(
      absl::IsAborted(bank->TryCommit({{"absent", "w"}}, options).status()));

  const std::string text =
      prometheus::TextSerializer().Serialize(metrics->Collect());
  for (const char* const line :
       {"# TYPE trivet_txn_aborts_total counter",
        R"(trivet_txn_aborts_total{name="bank",role="coordinator"} 1)",
        R"(trivet_txn_in_doubt{name="a",role="participant"} 1)",
        R"(trivet_txn_healthy{name="db",role="databases"} 0)"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(line));
  }
}

// Reports a certificate and a link that is down.
class BrokenLink final : public Transport {
 public:
  void Send(Envelope) override {}
  TransportStatus Diagnose() const override {
    return {
        {{"bank", "unix:b", false, 1, 2, 3, absl::UnavailableError("down")}},
        4,
        {{"forged", 5}},
        absl::FromUnixSeconds(6)};
  }
};

TEST(TxnMetricsTest, ExportsStuckBranchesAndTheTransport) {
  DriverWorld world({"a", "b", "c"});
  DriverWorld::Shard& a = world.shards["a"];
  a.resource.apply_status = absl::UnavailableError("read-only");
  world.shards["c"].resource.hold = true;
  world.Begin({{"a", "w"}, {"b", "w"}, {"c", "w"}});
  world.executor.RunUntilIdle();
  ASSERT_TRUE(
      a.role->Resolve(a.role->InDoubt().at(0).id, Decision::kAbort).ok());
  world.CrashShard("b");
  world.shards["c"].resource.Release();
  world.executor.AdvanceBy(absl::Seconds(7));

  const BrokenLink net;
  const std::string text = prometheus::TextSerializer().Serialize(
      NewTxnMetrics({{{"bank", world.bank.get()}},
                     {{"a", a.role.get()}},
                     {},
                     {{"net", &net}}})
          ->Collect());
  for (const char* const line :
       {R"(_unapplied{name="a",role="participant"} 1)",
        R"(_oldest_unapplied_seconds{name="a",role="participant"} 7)",
        R"(_mixed{name="a",role="participant"} 1)",
        R"(_failing{name="a",role="participant"} 1)",
        R"(_warnings{name="a",role="participant"} 0)",
        R"(_unacknowledged{name="bank",role="coordinator"} 2)",
        R"(_received_total{name="net",role="transport"} 4)",
        R"(_dropped_total{name="net",role="transport",cause="forged"} 5)",
        R"(_expiry_timestamp_seconds{name="net",role="transport"} 6)",
        R"(role="transport",peer="bank",address="unix:b"} 3)"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(line));
  }
}

struct StandbyRole final {
  static bool IsStandby() { return true; }
  static RoleStatus Status() {
    return {absl::UnavailableError("it stands by"), {}, {}};
  }
  static TxnCounters Counters() { return {/*envelopes_sent=*/7}; }
};

TEST(TxnMetricsTest, AnElectedRoleHasMetricsAsAStandby) {
  const StandbyRole role;
  TxnMetricSources sources;
  sources.elected["east"] = &role;
  const std::string text =
      prometheus::TextSerializer().Serialize(NewTxnMetrics(sources)->Collect());
  for (const char* const line :
       {R"(_standby{name="east",role="participant"} 1)",
        R"(_healthy{name="east",role="participant"} 0)",
        R"(_envelopes_sent_total{name="east",role="participant"} 7)"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(line));
  }
}

}  // namespace
}  // namespace txn_metrics_test
}  // namespace trivet

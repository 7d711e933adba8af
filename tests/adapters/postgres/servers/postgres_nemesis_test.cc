// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

class Postgres final : public NemesisSubject {
 public:
  explicit Postgres(const std::vector<std::string>& settings)
      : server_(settings) {
    standby_.Kill();
  }

  std::vector<int> ports() const override { return {server_.port()}; }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    PostgresOptions options;
    options.connection =
        ConnectionTo(ports[0]) + " sslmode=disable host=" + kTestHost;
    options.answer_timeout = absl::Milliseconds(500);
    return *PostgresLockBackend::Open(options);
  }

  std::vector<Fault> faults() override {
    Fault failover = {"a lagging standby is promoted", [this] { FallBehind(); },
                      [this] { Promote(); }};
    failover.forgets_jobs = true;
    return {
        failover,
        {"PostgreSQL is stopped", [this] { server_.Pause(); },
         [this] { server_.Continue(); }},
        {"PostgreSQL is killed", [this] { server_.Kill(); },
         [this] { server_.Start(); }},
        {"PostgreSQL restarts", [this] { server_.Stop(); },
         [this] { server_.Start(); }},
        {"a process of PostgreSQL's is killed", [this] { server_.KillOne(); }},
        {"PostgreSQL loses its data",
         [this] {
           server_.Kill();
           server_.LoseData();
         },
         [this] { server_.Start(); }, true},
    };
  }

  FenceStrength fence() const override { return FenceStrength::kMonotonic; }

 private:
  // The standby has trivet's first use of the server, and then stops.
  void FallBehind() {
    AcquireWhenUp(trivet::Open(At(server_)).get(), {"first use", "1", ""},
                  kNemesisTtl)
        .IgnoreError();
    standby_.Follow(&server_);
    standby_.Kill();
  }

  void Promote() {
    server_.ReplaceWith(&standby_);
    EXPECT_EQ(Session(server_).Run("SELECT pg_promote()"), "t");
  }

  PostgresServer server_;
  PostgresServer standby_;
};

TEST(PostgresNemesisTest, NothingIsViolatedOnAStockServer) {
  Postgres postgres({});
  ExpectNoViolations("a stock postgres", &postgres);
}

TEST(PostgresNemesisTest, NothingIsViolated) {
  // Nothing but what we ask for is on disk when it is told.
  Postgres postgres({"synchronous_commit=off", "wal_writer_delay=10s"});
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&postgres, NemesisDuration(), seed);
  std::printf("nemesis of postgres, seed %llu: %s",
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

}  // namespace
}  // namespace trivet

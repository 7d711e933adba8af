// SPDX-License-Identifier: Apache-2.0
//
// The status of a Cluster's nodes reaches Prometheus.

#include <prometheus/collectable.h>  // IWYU pragma: keep
#include <prometheus/text_serializer.h>

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/cluster/cluster_test.h"
#include "trivet/adapters/prometheus/txn_metrics.h"

namespace trivet::embed::cluster {
namespace {

using ClusterMetricsTest = ClusterTest;

TEST_F(ClusterMetricsTest, ExportsBothRolesAndTheRebalancing) {
  Found();
  TxnMetricSources sources;
  sources.clusters["a"] = &At('a');
  sources.clusters["d"] = &At('d');
  const auto metrics = NewTxnMetrics(sources);
  const auto expect = [&metrics](const std::string& line) {
    EXPECT_THAT(prometheus::TextSerializer().Serialize(metrics->Collect()),
                ::testing::HasSubstr(line + "\n"));
  };
  expect(R"({name="a",role="coordinator",ending="committed"} 12)");
  expect(R"(trivet_txn_mixed{name="a",role="participant"} 0)");
  expect(R"(trivet_txn_healthy{name="a",role="cluster"} 1)");
  expect(R"(trivet_txn_healthy{name="d",role="cluster"} 0)");
  expect(R"(trivet_txn_cluster_rebalancing{name="a",role="cluster"} 0)");

  CopyHalf();
  expect(R"(trivet_txn_cluster_rebalancing{name="a",role="cluster"} 1)");
  expect(R"(trivet_txn_cluster_list_version{name="a",role="cluster"} 2)");
  expect(R"(trivet_txn_cluster_members{name="a",role="cluster"} 3)");
}

}  // namespace
}  // namespace trivet::embed::cluster

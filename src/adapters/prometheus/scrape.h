// SPDX-License-Identifier: Apache-2.0
//
// Scrape: collects the samples that a Collectable returns.

#ifndef TRIVET_SRC_ADAPTERS_PROMETHEUS_SCRAPE_H_
#define TRIVET_SRC_ADAPTERS_PROMETHEUS_SCRAPE_H_

#include <prometheus/client_metric.h>
#include <prometheus/metric_family.h>
#include <prometheus/metric_type.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Scrape {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  explicit Scrape(std::string prefix) : prefix_(std::move(prefix)) {}

  // Sets the labels of the following samples.
  void SetLabels(Labels labels) { labels_ = std::move(labels); }

  // A name that ends in "_total" is a counter, and any other a gauge.
  template <typename Number>
  void Sample(const std::string& name, const char* help, Number value,
              const Labels& extra = {}) {
    prometheus::MetricFamily& family = families_[name];
    family.name = prefix_ + name;
    family.help = help;
    family.type = absl::EndsWith(name, "_total")
                      ? prometheus::MetricType::Counter
                      : prometheus::MetricType::Gauge;
    prometheus::ClientMetric& metric = family.metric.emplace_back();
    metric.label = labels_;
    metric.label.insert(metric.label.end(), extra.begin(), extra.end());
    metric.counter.value = metric.gauge.value = static_cast<double>(value);
  }

  std::vector<prometheus::MetricFamily> Families() const {
    std::vector<prometheus::MetricFamily> all;
    all.reserve(families_.size());
    for (const auto& [name, family] : families_) all.push_back(family);
    return all;
  }

 private:
  const std::string prefix_;
  Labels labels_;
  std::map<std::string, prometheus::MetricFamily> families_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_PROMETHEUS_SCRAPE_H_

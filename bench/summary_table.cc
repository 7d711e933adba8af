// SPDX-License-Identifier: Apache-2.0
//
//   summary_table FILE
//
// Reads the JSON that summary_bench wrote, and prints one Markdown table with
// aligned columns.

#include <algorithm>
#include <array>
#include <cstdint>
#include <fstream>
#include <iomanip>
#include <ios>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/match.h"

namespace trivet::bench {
namespace {

using nlohmann::json;

// The nanoseconds of each round, by "trivet/latency/nodes:90".
using Results = std::map<std::string, std::vector<double>>;

struct Comparison {
  const char* title;
  int64_t nodes;
  const char* theirs;
  const char* ours;
};

constexpr Comparison kComparisons[] = {
    {"libmemcached", 90, "libmemcached", "trivet"},
    {"libmemcached, same owners", 90, "libmemcached", "trivet_ketama"},
    {"std::lower_bound", 1000, "lower_bound", "trivet"},
    {"branch-free search", 90, "branch_free", "trivet"},
    {"branch-free search", 1000, "branch_free", "trivet"},
    {"branch-free search", 10000, "branch_free", "trivet"},
};

Results ResultsOf(const json& runs) {
  Results results;
  for (const json& run : runs) {
    if (run.value("run_type", "") != "iteration") continue;
    const std::string name = run.value("run_name", "");
    const bool wall = absl::StrContains(name, "/manual_time");
    results[name.substr(0, name.find("/vnodes:"))].push_back(
        run.value(wall ? "real_time" : "cpu_time", 0.0));
  }
  return results;
}

double MedianOf(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

// At least three digits.
std::string Format(double value) {
  const int decimals = value < 9.995 ? 2 : value < 99.95 ? 1 : 0;
  std::ostringstream text;
  text << std::fixed << std::setprecision(decimals) << value;
  return text.str();
}

void PrintSummaryRow(const std::array<std::string, 5>& cells, char fill,
                     std::ostream& out) {
  constexpr int kWidths[] = {25, 5, 19, 19, 19};
  const int* width = kWidths;
  out << std::left << std::setfill(fill);
  for (const std::string& cell : cells) {
    out << "| " << std::setw(*width++) << cell << " ";
  }
  out << "|\n";
}

void PrintSummary(const json& context, const Results& results,
                  std::ostream& out) {
  out << context.value("processor", "") << ", " << context.value("num_cpus", 0)
      << " processors; " << context.value("compiler", "") << ", "
      << context.value("trivet_build_type", "") << "; median of "
      << results.begin()->second.size() << ".\n";
  out << "Speed-up of a lookup (their ns / trivet's ns), hashing included;\n"
         "16-byte keys, 160 points a node.\n\n";
  PrintSummaryRow({"against", "nodes", "throughput", "latency", "cold caches"},
                  ' ', out);
  PrintSummaryRow({}, '-', out);
  for (const Comparison& row : kComparisons) {
    const auto cell = [&](const std::string& mode) -> std::string {
      const std::string rest = mode + "/nodes:" + std::to_string(row.nodes);
      if (!results.count(row.theirs + rest) || !results.count(row.ours + rest))
        return "not measured";
      const double theirs = MedianOf(results.at(row.theirs + rest));
      const double ours = MedianOf(results.at(row.ours + rest));
      return Format(theirs / ours) + "x (" + Format(theirs) + " / " +
             Format(ours) + ")";
    };
    PrintSummaryRow({row.title, std::to_string(row.nodes), cell("/throughput"),
                     cell("/latency"), cell("/cold")},
                    ' ', out);
  }
  if (!results.count("libmemcached/latency/nodes:90")) {
    out << "\nTo measure libmemcached, install it (Debian: "
           "libmemcached-dev).\n";
  }
}

}  // namespace
}  // namespace trivet::bench

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: summary_table FILE\n";
    return 1;
  }
  auto all = nlohmann::json::parse(std::ifstream(argv[1]), nullptr, false);
  const auto results = all.is_object()
                           ? trivet::bench::ResultsOf(all["benchmarks"])
                           : trivet::bench::Results();
  if (results.empty()) {
    std::cerr << "summary_table: " << argv[1]
              << " has no results; write it with summary_bench "
                 "--benchmark_out=FILE\n";
    return 1;
  }
  trivet::bench::PrintSummary(all["context"], results, std::cout);
}

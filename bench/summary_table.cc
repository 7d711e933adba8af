// SPDX-License-Identifier: Apache-2.0
//
// Prints the results of summary_bench as one Markdown table with aligned
// columns.

#include <array>
#include <cstdint>
#include <iomanip>
#include <ios>
#include <ostream>
#include <string>

#include "bench/results.h"
#include "bench/tables.h"

namespace trivet::bench {
namespace {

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

}  // namespace

void PrintSummary(const Results& results, std::ostream& out) {
  out << "Speed-up of a lookup (their ns / trivet's ns), hashing included;\n"
         "16-byte keys, 160 points a node.\n\n";
  PrintSummaryRow({"against", "nodes", "throughput", "latency", "cold caches"},
                  ' ', out);
  PrintSummaryRow({}, '-', out);
  for (const Comparison& row : kComparisons) {
    const auto cell = [&](const char* mode) -> std::string {
      const std::string program = "summary/";
      const RingSize size = {row.nodes, 160};
      const Value theirs = results.Time(program + row.theirs + mode, size);
      const Value ours = results.Time(program + row.ours + mode, size);
      if (!theirs || !ours) return "not measured";
      return Format(Quotient(theirs, ours)) + "x (" + Format(theirs) + " / " +
             Format(ours) + ")";
    };
    PrintSummaryRow({row.title, std::to_string(row.nodes), cell("/throughput"),
                     cell("/latency"), cell("/cold")},
                    ' ', out);
  }
  if (results.SizesOf("summary/libmemcached/latency").empty()) {
    out << "\nTo measure libmemcached, install it (Debian: "
           "libmemcached-dev).\n";
  }
}

}  // namespace trivet::bench

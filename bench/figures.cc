// SPDX-License-Identifier: Apache-2.0
//
// The figures that the ring is to reach. Each is a ratio, a difference or a
// count of rows that were measured in one process, so that the machine falls
// out of it.

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "bench/results.h"
#include "bench/tables.h"

namespace trivet {
namespace bench {
namespace {

constexpr RingSize kTypical = {1000, 160};

struct Goal {
  enum Kind { kAtLeast, kAtMost, kBelow } kind;
  double limit;

  bool IsMetBy(double value) const {
    switch (kind) {
      case kAtLeast:
        return value >= limit;
      case kAtMost:
        return value <= limit;
      case kBelow:
        return value < limit;
    }
    return false;
  }
  // Whether `a` is further from the goal than `b`.
  bool IsWorse(double a, double b) const {
    return kind == kAtLeast ? a < b : a > b;
  }
  std::string Text() const {
    static const char* const kSigns[] = {">= ", "<= ", "< "};
    std::string text = Format(limit);
    if (text.find('.') != text.npos) {  // 8.00 is 8.
      text.erase(text.find_last_not_of('0') + 1);
      if (text.back() == '.') text.pop_back();
    }
    return kSigns[kind] + text;
  }
};

class Printer {
 public:
  explicit Printer(const Results& results, std::ostream& out)
      : results_(results), out_(out) {
    out << "\n| | figure | goal | reached | |\n|---|---|---|---|---|\n";
  }

  using Measure = std::function<Value(const RingSize&)>;

  // The worst over `sizes` of each of `measures`, of which all have to meet the
  // goal. What has a name is printed with it.
  struct Named {
    std::string name;
    Measure measure;
  };
  void Print(const std::string& number, const std::string& what,
             const Goal& goal, const std::vector<RingSize>& sizes,
             const std::vector<Named>& measures) {
    std::string reached;
    bool measured = true;
    bool met = true;
    for (const Named& named : measures) {
      Value worst;
      RingSize at = {};
      for (const RingSize& size : sizes) {
        const Value value = named.measure(size);
        if (!value || (worst && !goal.IsWorse(*value, *worst))) continue;
        worst = value;
        at = size;
      }
      if (!reached.empty()) reached += ", ";
      if (!named.name.empty()) reached += named.name + " ";
      reached += Format(worst);
      if (worst && sizes.size() > 1) reached += " (" + Format(at) + ")";
      measured = measured && worst.has_value();
      met = met && worst.has_value() && goal.IsMetBy(*worst);
    }
    Line(number, what, goal.Text(), reached,
         !measured ? "not measured"
         : met     ? "met"
                   : "**not met**");
  }

  void Line(const std::string& number, const std::string& what,
            const std::string& goal, const std::string& reached,
            const std::string& met) {
    out_ << "| " << number << " | " << what << " | " << goal << " | " << reached
         << " | " << met << " |\n";
  }

  // How many times as long as `below` does `series` take?
  Measure Ratio(const std::string& series, const std::string& below) const {
    return [this, series, below](const RingSize& size) {
      return Quotient(results_.Time(series, size), results_.Time(below, size));
    };
  }

  // The same for hot ones and for fresh ones.
  std::vector<Named> Ratios(const std::string& series,
                            const std::string& below) const {
    return {{"hot", Ratio(series + "/hot", below + "/hot")},
            {"fresh", Ratio(series + "/fresh", below + "/fresh")}};
  }

 private:
  const Results& results_;
  std::ostream& out_;
};

// Those that are large.
template <typename IsLarge>
std::vector<RingSize> Only(const std::vector<RingSize>& sizes,
                           IsLarge is_large) {
  std::vector<RingSize> large;
  std::copy_if(sizes.begin(), sizes.end(), std::back_inserter(large), is_large);
  return large;
}

void PrintLookups(const Results& results, Printer& printer) {
  const struct {
    const char* name;
    const char* series;
    double goal;
  } peers[] = {{"sorted vector", "lookup/vector/token", 8},
               {"std::map", "lookup/map/token", 20},
               {"Envoy model", "lookup/envoy/token", 20},
               {"gRPC model", "lookup/grpc/token", 12}};
  for (const auto& peer : peers) {
    printer.Print("1", std::string(peer.name) + " / `LookupToken`, 1000x160",
                  {Goal::kAtLeast, peer.goal}, {kTypical},
                  printer.Ratios(peer.series, "lookup/trivet/token"));
  }
  const std::vector<RingSize> sizes = results.SizesOf("lookup/limit/key/hot");
  printer.Print("2", "`Lookup` / the limit with hashing, every size",
                {Goal::kAtMost, 1.7}, sizes,
                printer.Ratios("lookup/trivet/key", "lookup/limit/key"));
  printer.Print("2", "`LookupBatch` / the limit, from 1M vnodes on",
                {Goal::kBelow, 1},
                Only(sizes,
                     [](const RingSize& size) {
                       return size.nodes * size.vnodes >= 1000000;
                     }),
                printer.Ratios("lookup/batch/key", "lookup/limit/key"));
}

void PrintMemory(const Results& results, Printer& printer) {
  const auto counter = [&](const std::string& name) {
    return [&results, name](const RingSize& size) {
      return results.Counter("balance/trivet", name, size);
    };
  };
  const std::vector<RingSize> sizes =
      Only(results.SizesOf("balance/trivet"), [](const RingSize& size) {
        return size.nodes >= 1000 && size.vnodes >= 40;
      });
  printer.Print("3", "hot bytes per vnode, from 1000x40 on", {Goal::kAtMost, 7},
                sizes, {{"", counter("hot_per_vnode")}});
  printer.Print("3", "bytes per vnode, from 1000x40 on", {Goal::kAtMost, 17},
                sizes, {{"", counter("bytes_per_vnode")}});
}

void PrintChanges(const Results& results, Printer& printer) {
  printer.Print(
      "4", "`std::map` / to build, 1000x160", {Goal::kAtLeast, 4}, {kTypical},
      {{"", printer.Ratio("change/build_map", "change/build_trivet")}});
  printer.Print(
      "4", "`std::sort` / to build, 1000x160", {Goal::kAtLeast, 2}, {kTypical},
      {{"", printer.Ratio("change/build_sort", "change/build_trivet")}});
  const std::vector<RingSize> sizes =
      Only(results.SizesOf("change/add"),
           [](const RingSize& size) { return size.nodes >= 1000; });
  const auto changes = [&](const std::string& anew) {
    return std::vector<Printer::Named>{
        {"add", printer.Ratio(anew, "change/add")},
        {"remove", printer.Ratio(anew, "change/remove")}};
  };
  printer.Print("4", "to build anew / `Update` by a node, from 1000 nodes on",
                {Goal::kAtLeast, 30}, sizes, changes("change/build_trivet"));
  printer.Print("4", "`std::sort` / `Update` by a node, from 1000 nodes on",
                {Goal::kAtLeast, 50}, sizes, changes("change/build_sort"));
}

void PrintReaders(const Results& results, Printer& printer) {
  const std::vector<RingSize> sizes = results.SizesOf("snapshot/reader/quiet");
  printer.Print(
      "5", "`SharedRing::Reader` over a plain ring, ns", {Goal::kAtMost, 2},
      sizes, {{"", [&](const RingSize& size) {
                 return Difference(results.Time("snapshot/reader/quiet", size),
                                   results.Time("snapshot/plain/quiet", size));
               }}});
}

void PrintSuccessors(const Results& results, Printer& printer) {
  const std::vector<RingSize> sizes = results.SizesOf("successor/lookup");
  printer.Print(
      "6", "`PreferenceList` of 3 / one lookup", {Goal::kAtMost, 4}, sizes,
      {{"", printer.Ratio("successor/preference_list", "successor/lookup")}});
  printer.Print(
      "6", "`BoundedLoad` / one lookup", {Goal::kAtMost, 2.5}, sizes,
      {{"", printer.Ratio("successor/bounded_load", "successor/lookup")}});
  printer.Print(
      "6", "allocations of any of these", {Goal::kAtMost, 0}, sizes,
      {{"", [&](const RingSize& size) {
          Value sum = 0.0;
          for (const char* name : {"lookup", "preference_list", "prefer_zones",
                                   "first_where", "bounded_load"}) {
            const Value count = results.Counter(
                std::string("successor/") + name, "allocations", size);
            sum = count && sum ? Value(*sum + *count) : std::nullopt;
          }
          return sum;
        }}});
}

}  // namespace

void PrintFigures(const Results& results, std::ostream& out) {
  out << "\n### Figures to reach\n";
  Printer printer(results, out);
  PrintLookups(results, printer);
  PrintMemory(results, printer);
  PrintChanges(results, printer);
  PrintReaders(results, printer);
  PrintSuccessors(results, printer);
  printer.Line("7", "moves between old nodes; share that moves", "0; 3 sigma",
               "`ctest -R RingMovement`", "a test");
  printer.Line("8", "largest share over the mean, 1000x160; 1000x1000",
               "<= 1.30; 1.11", "`ctest -R RingShares`", "a test");
}

}  // namespace bench
}  // namespace trivet

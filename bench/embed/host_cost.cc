// SPDX-License-Identifier: Apache-2.0
//
// The cost of a request on a Host and on a Cluster, beside code written by
// hand.
//
//   host_cost                    medians of five interleaved rounds
//   host_cost stores             RocksDbStore beside a plain wrapper
//   host_cost WAY SHAPE COUNT    one run, for instructions.sh

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/embed/by_hand.h"
#include "bench/embed/by_trivet.h"
#include "bench/embed/rig.h"
#include "bench/embed/rocks.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/host.h"

namespace trivet::embed {
namespace {

struct Load {
  // "local", "remote", "transfer", "hot" or "hot remote".
  std::string shape;
  size_t clients = 0;
  size_t requests = 0;
};

struct Cost {
  double rate = 0;
  double syncs = 0;
  double messages = 0;
};

// Clients share no row, except the hot one.
Request NewRequest(Rig* rig, const Load& load, size_t client) {
  const auto draw = [&] {
    const std::string row =
        absl::StrCat("account", absl::StartsWith(load.shape, "hot")
                                    ? 0
                                    : client * 300 + rig->random.Next() % 300);
    return Request::Row{FirstOwnerOf(row), row};
  };
  Request request = {rig->NewKey(), 0, {draw()}, nullptr};
  const size_t owner = request.rows[0].node;
  request.entry =
      absl::EndsWith(load.shape, "remote") ? (owner + 1) % 3 : owner;
  if (load.shape != "transfer") return request;
  request.entry = rig->random.Next() % 3;
  request.rows.push_back(draw());
  while (request.rows[1].node == owner) request.rows[1] = draw();
  return request;
}

// Adds the number of changed rows to `changes`.
template <typename Way>
Cost Run(Way way, Rig* rig, const Load& load, size_t* changes) {
  Cost cost;
  for (const size_t requests : {size_t{30}, load.requests}) {  // It warms up.
    size_t begun = 0;
    size_t ended = 0;
    const std::function<void(size_t)> next = [&](size_t client) {
      if (begun++ >= requests) return;
      Request request = NewRequest(rig, load, client);
      *changes += request.rows.size();
      request.done = [&, client] {
        ++ended;
        next(client);
      };
      way.Start(std::move(request));
    };
    const size_t syncs = rig->Syncs();
    rig->messages = 0;
    const absl::Time begin = absl::Now();
    for (size_t client = 0; client < load.clients; ++client) next(client);
    // NOLINTNEXTLINE(bugprone-infinite-loop): the tasks count.
    while (ended < requests) rig->loop.Run();
    const auto count = static_cast<double>(requests);
    cost = {count / absl::ToDoubleSeconds(absl::Now() - begin),
            static_cast<double>(rig->Syncs() - syncs) / count,
            static_cast<double>(rig->messages) / count};
  }
  return cost;
}

Cost Measure(const std::string& way, const Load& load, bool is_patient,
             Rocks::Kind kind = Rocks::Kind::kPlain) {
  Rig rig(3, kind);
  Cost cost;
  size_t changes = 0;
  if (way == "hand") cost = Run(ByHand(&rig), &rig, load, &changes);
  if (way == "Host")
    cost = Run(ByTrivet<Host>(&rig, is_patient), &rig, load, &changes);
  if (way == "Cluster")
    cost = Run(ByTrivet<Cluster>(&rig, is_patient), &rig, load, &changes);
  Require(changes > 0, "the way must be hand, Host or Cluster");
  Require(rig.Sum() == changes, "a request has not taken effect once");
  return cost;
}

void Compare(const Load& load) {
  const std::vector<std::string> ways = {"hand", "Host", "Cluster"};
  std::map<std::string, std::vector<Cost>> costs;
  for (int round = 0; round < 5; ++round) {
    for (const std::string& way : ways)
      costs[way].push_back(Measure(way, load, /*is_patient=*/false));
  }
  std::printf("| %s | %zu |", load.shape.c_str(), load.clients);
  for (const std::string& way : ways) {
    std::vector<Cost>& runs = costs[way];
    std::sort(runs.begin(), runs.end(),
              [](const Cost& a, const Cost& b) { return a.rate < b.rate; });
    const Cost& median = runs[runs.size() / 2];
    std::printf(" %.0f; %.2f; %.1f |", median.rate, median.syncs,
                median.messages);
  }
  std::printf("\n");
}

double Median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

// The two runs of a round follow each other, so their ratio is steadier than
// either rate. They take turns to be the first.
void CompareStores(const Load& load) {
  const auto rate_with = [&](Rocks::Kind kind) {
    return Measure("Cluster", load, /*is_patient=*/false, kind).rate;
  };
  std::vector<double> plain;
  std::vector<double> adapter;
  std::vector<double> ratios;
  for (int round = 0; round < 15; ++round) {
    const bool is_plain_first = round % 2 == 0;
    if (is_plain_first) plain.push_back(rate_with(Rocks::Kind::kPlain));
    adapter.push_back(rate_with(Rocks::Kind::kRocksDbStore));
    if (!is_plain_first) plain.push_back(rate_with(Rocks::Kind::kPlain));
    ratios.push_back(adapter.back() / plain.back());
  }
  std::printf("| %s | %zu | %.0f | %.0f | %.2f |\n", load.shape.c_str(),
              load.clients, Median(plain), Median(adapter), Median(ratios));
}

void PrintStores() {
  std::printf(
      "| request | in flight | plain wrapper | `RocksDbStore` | ratio |\n"
      "|---|---|---|---|---|\n");
  CompareStores({"local", 1, 500});
  CompareStores({"local", 32, 3000});
  CompareStores({"transfer", 1, 200});
  CompareStores({"transfer", 32, 1000});
}

}  // namespace

}  // namespace trivet::embed

int main(int argc, char** argv) {
  size_t count = 0;
  if (argc == 4 && absl::SimpleAtoi(argv[3], &count)) {
    trivet::embed::Measure(argv[1], {argv[2], 32, count}, /*is_patient=*/true);
    return 0;
  }
  if (argc == 2 && std::string(argv[1]) == "stores") {
    trivet::embed::PrintStores();
    return 0;
  }
  trivet::embed::Require(argc == 1,
                         "usage: host_cost [stores | WAY SHAPE COUNT]");
  std::printf(
      "Requests a second; syncs for each; messages for each.\n\n"
      "| request | in flight | by hand | `Host` | `Cluster` "
      "|\n|---|---|---|---|---|\n");
  for (const char* const shape : {"local", "remote", "transfer"}) {
    trivet::embed::Compare({shape, 1, 200});
    trivet::embed::Compare({shape, 32, 3000});
  }
  trivet::embed::Compare({"hot", 32, 3000});
  trivet::embed::Compare({"hot remote", 32, 3000});
}

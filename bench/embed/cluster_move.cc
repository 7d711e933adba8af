// SPDX-License-Identifier: Apache-2.0
//
// The time, pause and memory of a change from three to five nodes, while eight
// clients make transfers. Each row has 1,000 random bytes.
//
//   cluster_move [MEGABYTES...]    by default 50 and 500

#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/attributes.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/embed/by_trivet.h"
#include "bench/embed/rig.h"
#include "bench/embed/rocks.h"
#include "src/internal/bytes.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {
namespace {

// The heap that the loop and the stores' threads hold outside of RocksDB.
std::atomic<size_t> heap{0};
std::atomic<size_t> heap_peak{0};

// The last word of a block has the size with which it was counted.
size_t& CountedSize(void* block) {
  return static_cast<size_t*>(
      block)[malloc_usable_size(block) / sizeof(size_t) - 1];
}

void Fill(Rig* rig, size_t megabytes) {
  for (size_t batch = 0; batch < megabytes; ++batch) {
    std::map<size_t, KeyValueStore::Writes> writes;
    for (size_t i = 0; i < 1000; ++i) {
      const std::string row =
          absl::StrCat("row", absl::Dec(batch * 1000 + i, absl::kZeroPad9));
      std::string value;
      while (value.size() < 1000)
        value += internal::ToBigEndian(rig->random.Next(), 8);
      writes[FirstOwnerOf(row)][row] = std::move(value);
    }
    for (const auto& [node, rows] : writes)
      rig->stores[node].WriteAndSync(rows).IgnoreError();
  }
}

size_t CountRows(Rig* rig) {
  size_t count = 0;
  for (Rocks& store : rig->stores) {
    for (auto rows = *store.Scan("r", "s", 1000); !rows.empty();
         rows = *store.Scan(rows.back().first + '\0', "s", 1000))
      count += rows.size();
  }
  return count;
}

// Returns the number of transfers.
size_t Change(Rig* rig, size_t megabytes) {
  ByTrivet<Cluster> cluster(rig);
  size_t transfers = 0;
  size_t clients = 8;
  bool has_ended = false;
  absl::Duration longest;
  const std::function<void()> next = [&] {
    const auto draw = [rig] {
      return Request::Row{
          0, absl::StrCat("account", rig->random.Next() % 100'000)};
    };
    const auto done = [&, begin = absl::Now()] {
      longest = std::max(longest, absl::Now() - begin);
      ++transfers;
      if (!has_ended) return next();
      --clients;
    };
    cluster.Start({rig->NewKey(), transfers % 3, {draw(), draw()}, done});
  };
  for (size_t i = 0; i < clients; ++i) next();
  while (transfers < 2000) rig->loop.Run();
  const absl::Duration longest_before = std::exchange(longest, {});
  heap_peak = 0;
  const absl::Time begin = absl::Now();
  cluster.SetNodes(2, 5);
  has_ended = true;
  while (clients > 0) rig->loop.Run();
  std::printf("| %zu MB | %.1f s | %.0f ms | %.0f ms | %zu MB |\n", megabytes,
              absl::ToDoubleSeconds(absl::Now() - begin),
              absl::ToDoubleMilliseconds(longest_before),
              absl::ToDoubleMilliseconds(longest), heap_peak / 1'000'000);
  return transfers;
}

void Measure(const std::string& argument) {
  size_t megabytes = 0;
  Require(absl::SimpleAtoi(argument, &megabytes),
          "usage: cluster_move [MEGABYTES...]");
  is_outside_rocksdb = false;
  Rig rig(5);
  Fill(&rig, megabytes);
  const size_t transfers = Change(&rig, megabytes);
  Require(rig.Sum() == 2 * transfers, "a request has not taken effect once");
  Require(CountRows(&rig) == 1000 * megabytes, "a row is lost or doubled");
}

}  // namespace

}  // namespace trivet::embed

ABSL_ATTRIBUTE_NOINLINE void* operator new(size_t size) {
  namespace bench = trivet::embed;
  void* const block = std::malloc(size + 2 * sizeof(size_t));
  if (block == nullptr) std::abort();
  bench::CountedSize(block) = bench::is_outside_rocksdb ? size : 0;
  const size_t held = bench::heap += bench::CountedSize(block);
  if (held > bench::heap_peak) bench::heap_peak = held;
  return block;
}

ABSL_ATTRIBUTE_NOINLINE void operator delete(void* pointer) noexcept {
  if (pointer == nullptr) return;
  trivet::embed::heap -= trivet::embed::CountedSize(pointer);
  std::free(pointer);
}

void operator delete(void* pointer, size_t /*size*/) noexcept {
  operator delete(pointer);
}

int main(int argc, char** argv) {
  std::vector<std::string> sizes(argv + 1, argv + argc);
  if (sizes.empty()) sizes = {"50", "500"};
  std::printf(
      "| rows | change | longest request before it | during it | heap of all "
      "nodes |\n|---|---|---|---|---|\n");
  for (const std::string& size : sizes) trivet::embed::Measure(size);
}

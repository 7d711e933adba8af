// SPDX-License-Identifier: Apache-2.0
//
// lock_cost [STORE...]: what a lock costs on real servers, beside each store's
// own client library, and above them all. Prints tables of Markdown.
// lock_cost contention: only the table of one hot lock.

#include <algorithm>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "bench/locks/contention.h"
#include "bench/locks/layers.h"
#include "bench/locks/short_form.h"
#include "bench/locks/stores.h"

int main(int argc, char** argv) {
  const std::map<std::string,
                 std::function<std::vector<trivet::bench::Contest>()>>
      stores = {
#ifdef TRIVET_BENCH_ETCD
          {"etcd", trivet::bench::EtcdContests},
#endif
#ifdef TRIVET_BENCH_KUBERNETES
          {"kubernetes", trivet::bench::KubernetesContests},
#endif
#ifdef TRIVET_BENCH_MYSQL
          {"mysql", trivet::bench::MysqlContests},
#endif
#ifdef TRIVET_BENCH_POSTGRES
          {"postgres", trivet::bench::PostgresContests},
#endif
#ifdef TRIVET_BENCH_REDIS
          {"redis", trivet::bench::RedisContests},
          {"locks", trivet::bench::ShortFormContests},
#endif
#ifdef TRIVET_BENCH_S3
          {"s3", trivet::bench::S3Contests},
#endif
#ifdef TRIVET_BENCH_SQLITE
          {"sqlite", trivet::bench::SqliteContests},
#endif
#ifdef TRIVET_BENCH_ZOOKEEPER
          {"zookeeper", trivet::bench::ZooKeeperContests},
#endif
      };
  std::vector<std::string> chosen(argv + 1, argv + argc);
  if (chosen == std::vector<std::string>{"contention"}) {
    trivet::bench::ShowContention();
    return 0;
  }
  if (chosen.empty()) {
    for (const auto& store : stores) chosen.push_back(store.first);
  }
  std::vector<trivet::bench::Contest> contests;
  for (const std::string& name : chosen) {
    const auto store = stores.find(name);
    if (store == stores.end()) {
      std::cerr << "lock_cost: no store '" << name << "' here\n";
      return 2;
    }
    for (auto& contest : store->second())
      contests.push_back(std::move(contest));
  }
  trivet::bench::Hold(contests);
  trivet::bench::ShowLayers();
#ifdef TRIVET_BENCH_REDIS
  if (std::count(chosen.begin(), chosen.end(), "locks") > 0) {
    trivet::bench::ShowManyLocks();
  }
#endif
  if (argc == 1) trivet::bench::ShowContention();
  return 0;
}

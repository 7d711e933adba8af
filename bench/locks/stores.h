// SPDX-License-Identifier: Apache-2.0
//
// The contests of each store. What they need lives as long as they do.

#ifndef TRIVET_BENCH_LOCKS_STORES_H_
#define TRIVET_BENCH_LOCKS_STORES_H_

#include <vector>

#include "bench/locks/contest.h"

namespace trivet {
namespace bench {

std::vector<Contest> EtcdContests();
std::vector<Contest> KubernetesContests();
std::vector<Contest> MysqlContests();
std::vector<Contest> PostgresContests();
std::vector<Contest> RedisContests();
std::vector<Contest> S3Contests();
std::vector<Contest> SqliteContests();
std::vector<Contest> ZooKeeperContests();

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_STORES_H_

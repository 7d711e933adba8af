// SPDX-License-Identifier: Apache-2.0
//
// The code of "Take a lock" in src/manual/data/cluster.md.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/hosts.h"
#include "tests/servers/etcd_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/embed.h"

namespace trivet {
namespace {

TEST(EtcdOnAHostTest, LocksRunOnTheLoopAndKeepTheirTokensWithoutAMember) {
  EtcdServer servers(3);
  std::vector<std::string> endpoints;
  for (const int port : servers.ports())
    endpoints.push_back(absl::StrCat("127.0.0.1:", port));
  embed::Hosts nodes;
  nodes.OpenAll();
  embed::Host* const host = &nodes["a"];
  // [etcd]
  trivet::EtcdOptions etcd;
  etcd.endpoints = endpoints;
  const auto backend = trivet::EtcdLockBackend::Open(etcd).value();
  const auto locks =
      trivet::LockClient::Create(host->executor(), backend.get(), "a", {})
          .value();
  // [/etcd]
  const auto take = [&] {
    Awaiter<uint64_t> token;
    locks->LockAsync("job", kPatience / 2, [&](absl::StatusOr<Lease> lease) {
      EXPECT_FALSE(host->executor()->MayBlock());
      token.Done()(lease.value().fencing_token().value);
    });
    return nodes.Await(token);
  };
  const uint64_t first = take();
  servers.Kill((servers.Leader() + 1) % 3);
  EXPECT_GT(take(), first);
}

}  // namespace
}  // namespace trivet

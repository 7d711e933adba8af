// SPDX-License-Identifier: Apache-2.0
//
// What the tests of the etcd adapter share.

#ifndef TRIVET_TESTS_ADAPTERS_ETCD_ETCD_TEST_SUPPORT_H_
#define TRIVET_TESTS_ADAPTERS_ETCD_ETCD_TEST_SUPPORT_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {

inline EtcdOptions At(const std::vector<int>& ports,
                      const std::string& host = "127.0.0.1") {
  EtcdOptions options;
  options.answer_timeout = absl::Seconds(30);  // For a machine that is busy.
  options.endpoints.clear();
  for (const int port : ports) {
    options.endpoints.push_back(absl::StrCat(host, ":", port));
  }
  return options;
}

inline EtcdOptions At(const EtcdServer& server) { return At(server.ports()); }

inline std::unique_ptr<EtcdLockBackend> Open(const EtcdOptions& options) {
  auto backend = EtcdLockBackend::Open(options);
  EXPECT_TRUE(backend.ok()) << backend.status();
  return *std::move(backend);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ETCD_ETCD_TEST_SUPPORT_H_

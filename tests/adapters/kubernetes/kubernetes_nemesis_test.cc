// SPDX-License-Identifier: Apache-2.0
//
// Clients contend for Leases while they, the API server and its etcd fail.

#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/store_at_url.h"

namespace trivet {
namespace kubernetes_nemesis_test {
namespace {

TEST(KubernetesNemesisTest, NothingIsViolated) {
  NemesisAtUrl<KubernetesServer> subject;
  EtcdServer& etcd = subject.server.etcd();
  subject.more_faults = {
      {"etcd is stopped", [&] { etcd.Pause(); }, [&] { etcd.Continue(); }},
      {"etcd is killed", [&] { etcd.Kill(); }, [&] { etcd.Start(); }}};
  ExpectNoViolations("Kubernetes", &subject);
}

}  // namespace
}  // namespace kubernetes_nemesis_test
}  // namespace trivet

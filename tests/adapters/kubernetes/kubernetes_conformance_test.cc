// SPDX-License-Identifier: Apache-2.0
//
// The conformance suites, on a real API server.

#include <memory>

#include "absl/time/time.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/store_at_url.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet {
namespace kubernetes_conformance_test {
namespace {

using testing::LockBackendSuite;
using testing::VersionedStoreSuite;

TRIVET_TEST_CONFORMANCE(KubernetesLockBackend, LockBackendSuite, [] {
  // The suite does not wait for the default minute.
  return LocksAtUrl<OwnNamespace>(absl::Seconds(2), "&clock_skew=0");
});

TRIVET_TEST_CONFORMANCE(KubernetesVersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<OwnNamespace>>();
});

}  // namespace
}  // namespace kubernetes_conformance_test
}  // namespace trivet

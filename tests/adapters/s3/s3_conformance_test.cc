// SPDX-License-Identifier: Apache-2.0
//
// The conformance suites, on MinIO.

#include <memory>
#include <string>

#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/store_at_url.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet {
namespace s3_conformance_test {
namespace {

using testing::LockBackendSuite;
using testing::VersionedStoreSuite;

struct OwnPrefix : SharedServer<S3Server> {
  std::string Url() const {
    return absl::StrReplaceAll(server().Url(), {{"/app?", "/" + name() + "?"}});
  }
};

// The suite does not wait for the default clock_skew of a minute.
TRIVET_TEST_CONFORMANCE(S3LockBackend, LockBackendSuite, [] {
  return LocksAtUrl<OwnPrefix>(absl::Seconds(2), "&clock_skew=0");
});

TRIVET_TEST_CONFORMANCE(S3VersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<OwnPrefix>>();
});

}  // namespace
}  // namespace s3_conformance_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Clients contend for locks while they and MinIO fail.

#include "gtest/gtest.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/store_at_url.h"

namespace trivet {
namespace s3_nemesis_test {
namespace {

TEST(S3NemesisTest, NothingIsViolated) {
  NemesisAtUrl<S3Server> subject;
  ExpectNoViolations("MinIO", &subject);
}

}  // namespace
}  // namespace s3_nemesis_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The stored form of an audit's finding.

#include <fstream>
#include <string>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "src/txn/codec.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace finding_test {
namespace {

TEST(FindingTest, WritesAndReadsTheGoldenBytesWithALastCommit) {
  std::string golden;
  ASSERT_TRUE(std::ifstream("tests/golden/audit_finding_v2.txt") >> golden);
  AuditRequest request;
  request.horizon = {3, 4};
  request.statement = {{0, 1}, {5, 6}, {}, {}, 7};
  request.last_commit = {3, 9};
  std::string bytes = internal::EncodeAudit(request);
  ASSERT_EQ(absl::BytesToHexString(bytes), golden);

  const AuditRequest read =
      internal::DecodeAudit(bytes).value_or(AuditRequest());
  EXPECT_EQ(read.last_commit, TxnNumber({3, 9}));
  EXPECT_EQ(internal::EncodeAudit(read), bytes);
  bytes.pop_back();
  EXPECT_FALSE(internal::DecodeAudit(bytes).has_value());
}

}  // namespace
}  // namespace finding_test
}  // namespace trivet

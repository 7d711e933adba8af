// SPDX-License-Identifier: Apache-2.0

#include "src/txn/calls/call_format.h"

#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/hex.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace call_format_test {
namespace {

using internal::DecodeCall;
using internal::DecodeReply;
using internal::RemoteCall;
using internal::RemoteReply;
using internal::Stamp;

std::string Golden(const std::string& wanted,
                   const std::string& format = "coordinator_call_v1") {
  std::ifstream file("tests/golden/" + format + ".txt");
  for (std::string name, hex; file >> name >> hex;) {
    if (name == wanted) return BytesFromHex(hex);
  }
  ADD_FAILURE() << "no golden " << wanted;
  return "";
}

RemoteCall CallOf(const std::string& bytes) {
  return DecodeCall(bytes).value_or(RemoteCall());
}
RemoteReply ReplyOf(const std::string& bytes) {
  return DecodeReply(bytes).value_or(RemoteReply());
}

TEST(CallFormatTest, TheGoldenCallWithALine) {
  const std::string bytes = Golden("call", "coordinator_call_line_v1");
  EXPECT_EQ(CallOf(bytes).options.line, "item 42");
  EXPECT_EQ(EncodeCall(CallOf(bytes)), bytes);
}

TEST(CallFormatTest, TheGoldenCallThatReturnsAtTheDecision) {
  const std::string bytes = Golden("call", "coordinator_call_await_v1");
  RemoteCall call = CallOf(bytes);
  EXPECT_FALSE(call.options.await_apply);
  EXPECT_EQ(EncodeCall(call), bytes);
  call.options.await_apply = true;
  EXPECT_EQ(EncodeCall(call), Golden("call"));
}

TEST(CallFormatTest, ARepeatedRefusalKeepsItsCauseAndItsOwnWords) {
  RemoteReply reply = ReplyOf(Golden("refusal"));
  reply.result.value().cause = Vote::kRepeatedRefusal;
  const absl::Status error =
      ReplyOf(EncodeReply(reply)).result.value().ToStatus();
  EXPECT_TRUE(IsRepeatedRefusal(error)) << error;
  EXPECT_EQ(RefusalOf(error), absl::OutOfRangeError("sold out"));
}

TEST(CallFormatTest, TheGoldenCall) {
  const RemoteCall call = CallOf(Golden("call"));
  EXPECT_EQ(call.coordinator, "bank");
  EXPECT_EQ(call.stamp, Stamp(3, 1000));
  EXPECT_EQ(call.timeout, absl::Seconds(30));
  EXPECT_EQ(call.options.key, "order-1");
  EXPECT_EQ(call.options.trace, "00-4bf9-01");
  EXPECT_EQ(call.options.prepare_timeout, absl::Seconds(2));
  EXPECT_TRUE(call.options.await_apply);
  ASSERT_EQ(call.branches.size(), 2U);
  EXPECT_EQ(call.branches[0].participant + call.branches[0].work, "east-40");
  EXPECT_EQ(EncodeCall(call), Golden("call"));
}

TEST(CallFormatTest, TheGoldenReplies) {
  const RemoteReply commit = ReplyOf(Golden("commit"));
  EXPECT_EQ(commit.stamp, Stamp(3, 2000));
  EXPECT_EQ(commit.result.value().ToStatus(), absl::OkStatus());
  EXPECT_THAT(commit.result->results, ::testing::ElementsAre("60", ""));
  const RemoteReply refusal = ReplyOf(Golden("refusal"));
  EXPECT_EQ(RefusalOf(refusal.result.value().ToStatus()),
            absl::OutOfRangeError("sold out"));
  EXPECT_EQ(refusal.result->no_voter, "east");
  const RemoteReply failure = ReplyOf(Golden("failure"));
  EXPECT_EQ(failure.result.status(), absl::DeadlineExceededError("no vote"));
  for (const char* const name : {"commit", "refusal", "failure"})
    EXPECT_EQ(EncodeReply(ReplyOf(Golden(name))), Golden(name)) << name;
}

TEST(CallFormatTest, SkipsUnknownFieldsAndRejectsACutOne) {
  const std::string call = Golden("call");
  EXPECT_EQ(EncodeCall(CallOf(call + BytesFromHex("a00605aa060178"))), call);
  EXPECT_FALSE(DecodeCall(call.substr(0, 3)).has_value());
  EXPECT_FALSE(DecodeReply("<html>").has_value());
}

}  // namespace
}  // namespace call_format_test
}  // namespace trivet

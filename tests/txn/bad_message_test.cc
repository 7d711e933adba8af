// SPDX-License-Identifier: Apache-2.0
//
// What a role logs about the frames that it cannot decode.

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "tests/support/recorded_log.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
namespace bad_message_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

// Returns a frame with the right size and checksum.
std::string FrameWith(char version, char type) {
  const std::string body = "secret";
  std::string frame = {version, type};
  const auto checksum = internal::Crc32c(frame + body);
  internal::ByteWriter writer(&frame);
  writer.U32(6);
  writer.U32(checksum);
  return frame + body;
}

struct BadMessageTest : ::testing::Test {
  BadMessageTest() {
    ParticipantOptions participant;
    participant.event_log = &events;
    world.OpenShard("a", participant);
    CoordinatorOptions coordinator;
    coordinator.event_log = &events;
    world.CrashBank();
    world.OpenBank(coordinator);
  }

  Participant& participant() { return *world.shards["a"].role; }
  void Wait(int seconds) { world.executor.AdvanceBy(absl::Seconds(seconds)); }

  RecordedLog events;
  DriverWorld world{{}};
};

TEST_F(BadMessageTest, BothRolesNameTheSenderAndTheVersion) {
  participant().Receive({"bank", "a", FrameWith(2, 1)});
  world.bank->Receive({"a", "bank", FrameWith(3, 2)});
  Wait(2);
  EXPECT_THAT(events.Text(),
              HasSubstr(R"(warning txn.bad_message: role "a": it has dropped )"
                        R"(a message from "bank" with version 2 and type 1)"));
  EXPECT_THAT(events.Text(),
              HasSubstr(R"(role "bank": it has dropped a message from "a" )"
                        "with version 3 and type 2"));
  EXPECT_THAT(events.Text(), Not(HasSubstr("secret")));
  EXPECT_THAT(participant().Status().warnings,
              ElementsAre(HasSubstr("version 2")));
}

TEST_F(BadMessageTest, EachKindOfFaultIsExplained) {
  participant().Receive({"unknown type", "a", FrameWith(1, 99)});
  participant().Receive({"wrong body", "a", FrameWith(1, 4)});
  participant().Receive(
      {"x flipped", "a", FrameWith(1, 4).replace(10, 1, "S")});
  participant().Receive({"y one byte", "a", "\7"});
  EXPECT_THAT(
      participant().Status().warnings,
      ElementsAre(HasSubstr("version 1 and type 99, which trivet"),
                  HasSubstr("version 1 and type 4, which trivet"),
                  HasSubstr("version 1, because its size or checksum"),
                  HasSubstr("version 7, because its size or checksum")));
}

TEST_F(BadMessageTest, ASteadyStreamIsLoggedAtItsStartAndItsEnd) {
  for (int second = 0; second < 600; ++second) {
    participant().Receive({"bank", "a", FrameWith(2, 1)});
    Wait(1);
  }
  EXPECT_THAT(events.Names(), ElementsAre("txn.bad_message"));
  Wait(125);
  EXPECT_THAT(events.Names(),
              ElementsAre("txn.bad_message", "txn.bad_message_ended"));
  EXPECT_THAT(participant().Status().warnings, IsEmpty());
}

TEST_F(BadMessageTest, OnlyEightSendersAreRememberedAtATime) {
  for (int sender = 0; sender < 1000; ++sender) {
    participant().Receive({absl::StrCat(sender), "a", FrameWith(2, 1)});
    if (sender % 10 == 0) Wait(1);
  }
  EXPECT_THAT(participant().Status().warnings, SizeIs(8));
  EXPECT_THAT(events.Names(), Contains("txn.bad_message").Times(8));
  EXPECT_EQ(participant().Counters().malformed, 1000U);

  Wait(125);
  participant().Receive({"later", "a", FrameWith(2, 1)});
  EXPECT_THAT(participant().Status().warnings, ElementsAre(HasSubstr("later")));
}

TEST_F(BadMessageTest, AMessageAboutAnotherCoordinatorIsNotCalledUndecodable) {
  internal::PeerTable peers;
  std::string payload;
  internal::AppendFrame(
      DecisionNotice{{peers.Intern("till"), {1, 1}}, Decision::kAbort}, peers,
      &payload);
  participant().Receive({"bank", "a", payload});
  Wait(2);
  EXPECT_EQ(participant().Counters().misaddressed, 1U);
  EXPECT_THAT(events.Names(), IsEmpty());
}

}  // namespace
}  // namespace bad_message_test
}  // namespace trivet

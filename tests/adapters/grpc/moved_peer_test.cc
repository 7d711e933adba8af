// SPDX-License-Identifier: Apache-2.0
//
// The transport asks address_of again, and follows a peer that has moved.

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/host/transport.h"

namespace trivet {
namespace moved_peer_test {
namespace {

class MovedPeerTest : public ::testing::Test {
 protected:
  GrpcTransportOptions Asking() {
    GrpcTransportOptions options = OnLoopback();
    options.retry_min = options.retry_max = absl::Milliseconds(5);
    options.dead_after = kPatience;
    options.address_of = [this](const std::string&) {
      std::string address;
      state_.Update([&] {
        ++questions_;
        address = address_;
      });
      return address;
    };
    return options;
  }

  void Publish(const std::string& address) {
    state_.Update([&] { address_ = address; });
  }

  int Questions() {
    int questions = 0;
    state_.Update([&] { questions = questions_; });
    return questions;
  }

  void SendUntilAsked(int times) {
    const int goal = Questions() + times;
    Eventually([&] {
      a_.net->Send({"a", "b", "lost"});
      return Questions() >= goal;
    });
  }

  SharedState state_;
  std::string address_;
  int questions_ = 0;
  GrpcSide first_{"b"};
  GrpcSide second_{"b"};
  GrpcSide a_{"a", Asking()};
};

TEST_F(MovedPeerTest, APeerIsReachedAtItsNewAddress) {
  Publish(first_.address());
  ASSERT_TRUE(a_.Reach(first_, "before"));
  first_.net->Stop();
  Publish(second_.address());
  EXPECT_TRUE(a_.Reach(second_, "after"));
  EXPECT_EQ(a_.net->Peers().size(), 1U);
}

TEST_F(MovedPeerTest, APeerIsReachedAfterAnotherProcessHasTakenItsAddress) {
  const GrpcSide other("c");
  Publish(other.address());
  Eventually([&] {
    a_.net->Send({"a", "b", "lost"});
    return other.net->Counters().unserved > 0;
  });
  Publish(second_.address());
  EXPECT_TRUE(a_.Reach(second_, "moved"));
}

TEST_F(MovedPeerTest, AnUnchangedAnswerKeepsTheConnection) {
  Publish(first_.address());
  ASSERT_TRUE(a_.Reach(first_, "connected"));
  Eventually([&] { return a_.peer().written > 0; });
  const int goal = Questions() + 2;
  Eventually([&] {
    EXPECT_EQ(a_.net->CheckRoute("a", "b", 1), absl::OkStatus());
    return Questions() >= goal;
  });
  EXPECT_GT(a_.peer().written, 0U);  // A new peer would count from zero.
}

TEST_F(MovedPeerTest, AnEmptyAnswerKeepsTheAddress) {
  const std::string address = first_.address();
  Publish(address);
  ASSERT_TRUE(a_.Reach(first_, "before"));
  Publish("");
  first_.net->Stop();
  SendUntilAsked(2);
  EXPECT_EQ(a_.peer().address, address);
}

TEST_F(MovedPeerTest, AnInvalidAnswerCanBeCorrected) {
  Publish("no port");
  SendUntilAsked(1);
  EXPECT_TRUE(absl::IsInvalidArgument(a_.net->CheckRoute("a", "b", 1)));
  Publish(first_.address());
  // A coordinator sends nothing while this check fails.
  Eventually([&] { return a_.net->CheckRoute("a", "b", 1).ok(); });
  EXPECT_TRUE(a_.Reach(first_, "corrected"));
}

TEST_F(MovedPeerTest, SetPeerOverridesAddressOfUntilItIsUndone) {
  Publish(first_.address());
  ASSERT_TRUE(a_.Reach(first_, "before"));
  const std::string address = second_.address();
  second_.net->Stop();
  a_.net->SetPeer("b", address);
  Eventually([&] {
    a_.net->Send({"a", "b", "lost"});
    return a_.peer().queued >= 3;
  });
  EXPECT_EQ(a_.peer().address, address);
  a_.net->SetPeer("b", "");
  EXPECT_TRUE(a_.Reach(first_, "after"));
}

TEST_F(MovedPeerTest, AnUnusedPeerThatHasLeftIsForgottenUntilTheNextSend) {
  GrpcTransportOptions options = Asking();
  options.dead_after = options.queue_age_max = absl::Milliseconds(200);
  const GrpcSide sender("a", options);
  Publish(first_.address());
  // These two roles fall silent first, but their addresses are configured.
  sender.net->SetPeer("c", first_.address());
  sender.net->Send({"a", "c", "lost"});
  sender.net->Send({"a", "d", "lost"});
  sender.net->SetPeer("d", first_.address());
  ASSERT_TRUE(sender.Reach(first_, "before"));

  first_.net->Stop();
  Eventually([&] { return sender.peer().role != "b"; });
  sender.net->ConnectToAllPeers();
  EXPECT_EQ(sender.net->Diagnose().links.size(), 2U);

  Eventually([&] {
    sender.net->Send({"a", "b", "lost"});
    const TransportStatus::Link link = sender.net->Diagnose().links.at(0);
    return link.role == "b" && !link.error.ok();
  });
  Publish(second_.address());
  EXPECT_TRUE(sender.Reach(second_, "after"));
}

TEST_F(MovedPeerTest, TheTransportMayEndBeforeAReplacedPeerHasStopped) {
  Publish(first_.address());
  ASSERT_TRUE(a_.Reach(first_, "before"));
  const auto proceed = std::make_shared<Event>();
  a_.executor->Post([proceed] { proceed->Wait(); });
  first_.net->Stop();
  Publish(second_.address());
  Eventually([&] {
    a_.net->Send({"a", "b", "lost"});
    return a_.peer().address == second_.address();
  });
  a_.net = nullptr;
  proceed->Notify();
}

}  // namespace
}  // namespace moved_peer_test
}  // namespace trivet

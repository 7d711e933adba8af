// SPDX-License-Identifier: Apache-2.0
//
// Queues, addresses, limits, shutdown and fork.

#include "trivet/adapters/grpc/grpc_transport.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <cstddef>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/support/fork.h"
#include "tests/support/hex.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace grpc_transport_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(GrpcTransportTest, ReadsTheGoldenBatchAfterAMalformedOne) {
  std::string method;
  std::string hex;
  std::ifstream("tests/golden/grpc_batch_v1.txt") >> method >> hex;
  GrpcSide b("b");
  grpc::ChannelArguments direct;
  direct.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  grpc::GenericStub stub(grpc::CreateCustomChannel(
      b.address(), grpc::InsecureChannelCredentials(), direct));
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  void* tag = nullptr;
  bool ok = false;
  const auto call = stub.PrepareCall(&context, method, &queue);
  call->StartCall(&b);
  ASSERT_TRUE(queue.Next(&tag, &ok) && ok);
  for (const std::string& bytes : {BytesFromHex("0aff"), BytesFromHex(hex)}) {
    const grpc::Slice slice(bytes);
    call->Write(grpc::ByteBuffer(&slice, 1), &b);
    ASSERT_TRUE(queue.Next(&tag, &ok) && ok);
  }
  b.Await("two");  // Its sender's name is not UTF-8.
  EXPECT_THAT(b.Inbox(), ElementsAre("one", "two"));
  EXPECT_EQ(b.net->Counters().malformed, 1U);
}

// Sends one message of zeros, and returns the status that ends its stream.
grpc::Status SendZeros(const GrpcSide& to, size_t megabytes,
                       grpc_compression_algorithm compression) {
  grpc::ChannelArguments direct;
  direct.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  grpc::GenericStub stub(grpc::CreateCustomChannel(
      to.address(), grpc::InsecureChannelCredentials(), direct));
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  context.set_compression_algorithm(compression);
  const auto call =
      stub.PrepareCall(&context, "/trivet_transport.v1.Transport/Send", &queue);
  const std::vector<grpc::Slice> slices(
      megabytes, grpc::Slice(std::string(size_t{1} << 20, '\0')));
  grpc::Status status;
  void* tag = nullptr;
  bool ok = false;
  call->StartCall(&status);
  EXPECT_TRUE(queue.Next(&tag, &ok));
  call->WriteLast(grpc::ByteBuffer(slices.data(), slices.size()), {}, &status);
  EXPECT_TRUE(queue.Next(&tag, &ok));
  call->Finish(&status, &status);
  EXPECT_TRUE(queue.Next(&tag, &ok));
  return status;
}

TEST(GrpcTransportTest, AHugeMessageIsRefusedBeforeItIsReadWhole) {
  const GrpcSide a("a");
  GrpcSide b("b");
  // gRPC names a message's size only if it has read the whole message.
  EXPECT_THAT(SendZeros(b, 5, GRPC_COMPRESS_NONE).error_message(),
              HasSubstr("larger than max"));
  const grpc::Status huge = SendZeros(b, 1000, GRPC_COMPRESS_NONE);
  EXPECT_FALSE(huge.ok());
  EXPECT_THAT(huge.error_message(), ::testing::Not(HasSubstr("larger than")));
  EXPECT_EQ(SendZeros(b, 5, GRPC_COMPRESS_GZIP).error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
  a.net->SetPeer("b", b.address());
  EXPECT_TRUE(a.Reach(b, "small"));
}

TEST(GrpcTransportTest, EachAddressGetsACopyUntilItIsRemoved) {
  GrpcSide self("b");
  GrpcSide one("b");
  GrpcSide two("b");
  self.net->SetPeer(
      "b", one.address() + ", " + two.address() + "," + self.address());
  EXPECT_EQ(self.net->Peers().size(), 2U);
  self.net->Send({"a", "b", "all"});
  EXPECT_TRUE(self.Await("all") && one.Await("all") && two.Await("all"));
  self.net->SetPeer("b", two.address());
  EXPECT_TRUE(self.peer().connected);
  EXPECT_TRUE(self.Reach(two, "later"));
  EXPECT_THAT(one.Inbox(), ElementsAre("all"));
  self.net->SetPeer("b", "");
  EXPECT_TRUE(self.net->Peers().empty());
}

TEST(GrpcTransportTest, AFullQueueDropsItsOldestAndALatePeerGetsTheRest) {
  for (const bool by_size : {false, true}) {
    const TempDir folder;
    GrpcTransportOptions options;
    options.envelope_size_max = 3;
    (by_size ? options.queue_size_max : options.queue_length_max) =
        by_size ? 6 : 2;
    options.peers["b"] = "unix:" + folder.Sub("b");
    const GrpcSide a("a", options);
    for (const char* const payload : {"1", "2", "3", "4", "5"})
      a.net->Send({"a", "b", payload});
    EXPECT_THAT(a.AwaitError(), HasSubstr("UNAVAILABLE"));
    EXPECT_EQ(a.peer().dropped, 3U);
    EXPECT_EQ(a.peer().queued, 2U);
    EXPECT_EQ(a.peer().written, 0U);
    options.listen = options.peers["b"];
    GrpcSide b("b", options);
    b.Await("5");
    EXPECT_THAT(b.Inbox(), ElementsAre("4", "5"));
    Eventually([&] { return a.peer().written == 2; });
  }
}

TEST(GrpcTransportTest, DroppedEnvelopesAreCountedAndHarmNoOthers) {
  GrpcTransportOptions strict = OnLoopback();
  strict.envelope_size_max = 100;
  const GrpcSide a("a");
  GrpcSide b("b", strict);
  a.net->SetPeer("b", b.address());
  a.net->SetPeer("c", b.address());
  a.net->Send({"a", "b", std::string(5 << 20, 'x')});
  for (int i = 0; i < 3; ++i)
    a.net->Send({"a", "b", std::string((3 << 20) - 2, 'x')});
  for (const char* const to : {"b", "c", "d"}) a.net->Send({"a", to, "small"});
  b.Await("small");
  Eventually([&] { return b.net->Counters().unserved == 1; });
  EXPECT_EQ(a.net->Counters().too_large, 1U);
  EXPECT_EQ(b.net->Counters().too_large, 3U);
  EXPECT_EQ(a.net->Counters().no_address, 1U);
  EXPECT_EQ(a.net->Peers().size(), 2U);
}

TEST(GrpcTransportTest, TheLimitMayExceedThatOfGrpc) {
  GrpcTransportOptions options = OnLoopback();
  options.envelope_size_max = 5 << 20;
  const GrpcSide a("a", options);
  GrpcSide b("b", options);
  const std::string payload(options.envelope_size_max - 2, 'x');
  a.net->SetPeer("b", b.address());
  a.net->Send({"a", "b", payload});
  EXPECT_TRUE(b.Await(payload));
}

TEST(GrpcTransportTest, ABlockedExecutorHoldsBackTheSenderButNotStop) {
  Event released;
  const GrpcSide a("a");
  const GrpcSide b("b");
  b.executor->Post([&] { released.Wait(); });
  a.net->SetPeer("b", b.address());
  Eventually([&] {
    a.net->Send({"a", "b", std::string(2 << 20, 'x')});
    return a.peer().dropped > 0 && b.net->Counters().received > 0;
  });
  EXPECT_EQ(b.net->Counters().received, 1U);
  b.net->Stop();
  released.Notify();
}

TEST(GrpcTransportTest, StopsUnderLoadInEitherOrder) {
  for (int round = 0; round < 30; ++round) {
    const GrpcSide a("a");
    GrpcSide b("b");
    a.net->SetPeer("b", b.address());
    std::atomic<bool> done{false};
    std::thread load([&] {
      while (!done) a.net->Send({"a", "b", "x"});
    });
    EXPECT_TRUE(b.Await("x"));
    if (round % 2 == 0) a.net->Stop();
    b.net = nullptr;
    a.net->Stop();
    EXPECT_FALSE(a.peer().connected);
    done = true;
    load.join();
  }
}

TEST(GrpcTransportTest, AnAddressHasOneListener) {
  const TempDir folder;
  for (const std::string& address :
       {LoopbackAt(0), "unix:" + folder.Sub("s")}) {
    GrpcTransportOptions options = OnLoopback();
    options.listen = address;
    const GrpcSide first("a", options);
    if (first.net->port() != 0) options.listen = first.address();
    EXPECT_THAT(GrpcTransport::Create(first.executor.get(), options)
                    .status()
                    .ToString(),
                HasSubstr("UNAVAILABLE: cannot listen"));
  }
}

TEST(GrpcTransportTest, AForkedChildLeavesTheParentsStreamAlone) {
  GrpcSide a("a");
  GrpcSide b("b");
  a.net->SetPeer("b", b.address());
  ASSERT_TRUE(a.Reach(b, "before"));
  EXPECT_TRUE(InChild([&] {
    a.net->Send({"a", "b", "child"});
    a.net = nullptr;
    return absl::IsFailedPrecondition(
        GrpcTransport::Create(a.executor.get(), {}).status());
  }));
  EXPECT_TRUE(a.Reach(b, "after"));
  EXPECT_THAT(b.Inbox(), ElementsAre("after", "before"));
  EXPECT_EQ(a.peer().last_error, "");
}

TEST(GrpcTransportTest, EnvelopesThatWaitedTooLongNeverReachALatePeer) {
  const TempDir folder;
  GrpcTransportOptions options;
  options.queue_age_max = absl::Milliseconds(200);
  options.retry_max = options.retry_min;
  options.peers["b"] = "unix:" + folder.Sub("b");
  const GrpcSide a("a", options);
  for (int i = 0; i < 2000; ++i) a.net->Send({"a", "b", "stale"});
  Eventually([&] { return a.peer().dropped == 2000; });
  options.listen = options.peers["b"];
  GrpcSide b("b", options);
  EXPECT_TRUE(a.Reach(b, "new"));
  EXPECT_THAT(b.Inbox(), ElementsAre("new"));
}

TEST(GrpcTransportTest, ANameIsRefusedIfOneOfItsAddressesIsTaken) {
  GrpcSide first("a");
  GrpcTransportOptions options = OnLoopback();
  options.listen = "localhost:" + std::to_string(first.net->port());
  const auto create = [&] {
    return GrpcTransport::Create(first.executor.get(), options).status();
  };
  EXPECT_THAT(create().ToString(), HasSubstr("in use at 127.0.0.1"));
  first.net = nullptr;
  EXPECT_EQ(create(), absl::OkStatus());
}

TEST(GrpcTransportTest, OnlyWhatSendAlwaysDropsHasNoRoute) {
  const GrpcSide a("a");
  const auto route = [&](const char* to, size_t size = 0) {
    return a.net->CheckRoute("a", to, size).code();
  };
  a.net->Unregister("a");
  EXPECT_EQ(route("a", (3 << 20) - 2), absl::StatusCode::kOk);
  EXPECT_EQ(route("a", (3 << 20) - 1), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(route("b"), absl::StatusCode::kNotFound);
  a.net->SetPeer("b", "no port");
  EXPECT_EQ(route("b"), absl::StatusCode::kInvalidArgument);
  a.net->SetPeer("b", "no port,unix:down");
  EXPECT_EQ(route("b"), absl::StatusCode::kOk);
  a.net->SetPeer("c", a.address());
  EXPECT_EQ(route("c"), absl::StatusCode::kOk);
  a.net->Stop();
  EXPECT_EQ(route("b"), absl::StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace grpc_transport_test
}  // namespace trivet

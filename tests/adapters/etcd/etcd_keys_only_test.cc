// SPDX-License-Identifier: Apache-2.0
//
// Listings on etcd 3.7, which omits the leases from a range with only keys. A
// proxy in front of a real server imitates that.

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/slice.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/fake_etcd.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/queue_checks.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
namespace etcd_keys_only_test {
namespace {

using ::testing::ElementsAre;

std::shared_ptr<grpc::Channel> ChannelTo(int port) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return grpc::CreateCustomChannel(absl::StrCat("ipv4:127.0.0.1:", port),
                                   grpc::InsecureChannelCredentials(),
                                   arguments);
}

std::string WithoutLeases(const std::string& bytes) {
  trivet_etcd::RangeResponse response;
  EXPECT_TRUE(response.ParseFromString(bytes));
  for (trivet_etcd::KeyValue& key : *response.mutable_kvs()) key.clear_lease();
  return response.SerializeAsString();
}

class EtcdKeysOnlyTest : public ::testing::Test {
 protected:
  FakeEtcd::Answer Forward(const std::string& method, const std::string& said) {
    grpc::ClientContext context;
    grpc::CompletionQueue queue;
    grpc::Slice slice(said);
    const auto call = stub_.PrepareUnaryCall(
        &context, method, grpc::ByteBuffer(&slice, 1), &queue);
    FakeEtcd::Answer answer;
    grpc::ByteBuffer response;
    call->StartCall();
    call->Finish(&response, &answer.status, &answer);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok));
    if (!response.DumpToSingleSlice(&slice).ok()) return answer;
    const std::string bytes(slice.begin(), slice.end());
    EXPECT_FALSE(absl::StrContains(bytes, "large value"));
    trivet_etcd::RangeRequest range;
    const bool has_only_keys = absl::EndsWith(method, "/Range") &&
                               range.ParseFromString(said) && range.keys_only();
    answer.messages = {has_only_keys ? WithoutLeases(bytes) : bytes};
    return answer;
  }

  EtcdServer server_;
  grpc::GenericStub stub_{ChannelTo(server_.ports()[0])};
  const FakeEtcd proxy_{
      [this](const std::string& method, const std::string& said) {
        return Forward(method, said);
      }};
};

TEST_F(EtcdKeysOnlyTest, LocksAndJobsAreListedButOtherDataIsNotRead) {
  for (const EtcdLayout layout : {EtcdLayout::kTrivet, EtcdLayout::kPlain}) {
    EtcdOptions options = At(std::vector<int>{proxy_.port()});
    options.layout = layout;
    options.prefix = layout == EtcdLayout::kPlain ? "plain/" : "escaped/";
    const auto backend = Open(options);
    server_.Run({"put", options.prefix + "config/color", "large value"});
    server_.Run({"put", options.prefix + "account/owner", "ann"});
    for (const char* const lock : {"account/7", "report#once.86400s.0"}) {
      ASSERT_NE(
          TokenOf(Acquire(backend.get(), {lock, "id", "host"}, absl::Hours(1))),
          0U);
    }
    EXPECT_THAT(HeldLocks(backend.get(), ""),
                ElementsAre("account/7", "report#once.86400s.0"));
  }
}

}  // namespace
}  // namespace etcd_keys_only_test
}  // namespace trivet

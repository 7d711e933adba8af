// SPDX-License-Identifier: Apache-2.0
//
// EtcdForwarder: passes the calls that a FakeEtcd gets on to a real server.

#ifndef TRIVET_TESTS_ADAPTERS_ETCD_ETCD_FORWARDER_H_
#define TRIVET_TESTS_ADAPTERS_ETCD_ETCD_FORWARDER_H_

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

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/fake_etcd.h"

namespace trivet {

class EtcdForwarder {
 public:
  explicit EtcdForwarder(int port) : stub_(ChannelTo(port)) {}

  // The answer has one message, or none after an error.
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
    answer.messages = {std::string(slice.begin(), slice.end())};
    return answer;
  }

 private:
  static std::shared_ptr<grpc::Channel> ChannelTo(int port) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    return grpc::CreateCustomChannel(absl::StrCat("ipv4:127.0.0.1:", port),
                                     grpc::InsecureChannelCredentials(),
                                     arguments);
  }

  grpc::GenericStub stub_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ETCD_ETCD_FORWARDER_H_

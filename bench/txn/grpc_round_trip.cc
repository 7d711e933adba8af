// SPDX-License-Identifier: Apache-2.0
//
//   grpc_round_trip ROUND_TRIPS
//
// Prints round trips a second on one stream over loopback, with the callback
// API that GrpcTransport uses, and with nothing else.

#include <iostream>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "grpcpp/generic/async_generic_service.h"
#include "grpcpp/generic/generic_stub.h"
#include "grpcpp/grpcpp.h"
#include "src/internal/notification.h"

namespace {

class Echo final : public grpc::ServerGenericBidiReactor {
 public:
  Echo() { StartRead(&bytes_); }
  void OnReadDone(bool ok) override {
    ok ? StartWrite(&bytes_) : Finish(grpc::Status::OK);
  }
  void OnWriteDone(bool /*ok*/) override { StartRead(&bytes_); }
  void OnDone() override { delete this; }

 private:
  grpc::ByteBuffer bytes_;
};

class EchoService final : public grpc::CallbackGenericService {
  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* /*context*/) override {
    return new Echo;
  }
};

class Pinger final
    : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  // Returns the time of `count` round trips, after one that connects.
  absl::Duration Run(grpc::GenericStub* stub, int count) {
    left_ = count_ = count;
    stub->PrepareBidiStreamingCall(&context_, "/echo/Echo", {}, this);
    StartWrite(&request_);
    StartCall();
    done_.WaitForNotification();
    return left_ < 0 ? end_ - begin_ : absl::InfiniteDuration();
  }

 private:
  void OnWriteDone(bool ok) override {
    if (ok) StartRead(&reply_);
  }
  void OnReadDone(bool ok) override {
    if (!ok) return;
    if (left_ == count_) begin_ = absl::Now();
    if (--left_ >= 0) return StartWrite(&request_);
    end_ = absl::Now();
    StartWritesDone();
  }
  void OnDone(const grpc::Status& /*status*/) override { done_.Notify(); }

  grpc::ClientContext context_;
  const grpc::Slice payload_{std::string(100, 'w')};
  const grpc::ByteBuffer request_{&payload_, 1};
  grpc::ByteBuffer reply_;
  int count_ = 0;
  int left_ = 0;
  absl::Time begin_;
  absl::Time end_;
  trivet::internal::Notification done_;
};

}  // namespace

int main(int argc, char** argv) {
  int count = 0;
  if (argc != 2 || !absl::SimpleAtoi(argv[1], &count) || count < 1) {
    std::cerr << "usage: grpc_round_trip ROUND_TRIPS\n";
    return 2;
  }
  EchoService service;
  int port = 0;
  const auto server =
      grpc::ServerBuilder()
          .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                            &port)
          .RegisterCallbackGenericService(&service)
          .BuildAndStart();
  grpc::GenericStub stub(grpc::CreateChannel(
      absl::StrCat("127.0.0.1:", port), grpc::InsecureChannelCredentials()));
  const absl::Duration time = Pinger().Run(&stub, count);
  if (time == absl::InfiniteDuration()) {
    std::cerr << "grpc_round_trip: the stream failed\n";
    return 1;
  }
  std::cout << static_cast<int>(count / absl::ToDoubleSeconds(time)) << " 0\n";
  return 0;
}

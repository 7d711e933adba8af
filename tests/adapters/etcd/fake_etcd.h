// SPDX-License-Identifier: Apache-2.0
//
// FakeEtcd: a server that says what no etcd would, or just when a test wants it
// said.
//
// Thread safety: thread-compatible; it asks `answer` on threads of gRPC's.

#ifndef TRIVET_TESTS_ADAPTERS_ETCD_FAKE_ETCD_H_
#define TRIVET_TESTS_ADAPTERS_ETCD_FAKE_ETCD_H_

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "src/internal/mutex.h"

namespace trivet {

class FakeEtcd {
 public:
  // Messages, and what comes behind them. A watch stays open if that is OK.
  struct Answer {
    std::vector<std::string> messages;
    grpc::Status status;
    bool awaits_next = false;  // The stream's next message gets an answer too.
  };
  using Answers =
      std::function<Answer(const std::string& method, const std::string& said)>;

  explicit FakeEtcd(Answers answers) : service_(std::move(answers)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterCallbackGenericService(&service_);
    server_ = builder.BuildAndStart();
  }

  int port() const { return port_; }

 private:
  // Listens to a message and answers it.
  class Call final : public grpc::ServerGenericBidiReactor {
   public:
    Call(const Answers* answers, std::string method)
        : answers_(*answers), method_(std::move(method)) {
      StartRead(&read_);
    }
    void OnReadDone(bool ok) override {
      const internal::MutexLock lock(&mu_);
      if (!ok) return Finish(grpc::Status::CANCELLED);
      grpc::Slice slice;
      read_.DumpToSingleSlice(&slice).IgnoreError();
      answer_ = answers_(
          method_, std::string(reinterpret_cast<const char*>(slice.begin()),
                               slice.size()));
      written_ = 0;
      GoOn();
    }
    void OnWriteDone(bool ok) override {
      const internal::MutexLock lock(&mu_);
      if (!ok) return Finish(grpc::Status::CANCELLED);
      GoOn();
    }
    void OnCancel() override {
      const internal::MutexLock lock(&mu_);
      if (is_open_) Finish(grpc::Status::CANCELLED);
    }
    void OnDone() override {
      { const internal::MutexLock lock(&mu_); }
      delete this;
    }

   private:
    void GoOn() {
      if (written_ < answer_.messages.size()) {
        const grpc::Slice slice(answer_.messages[written_++]);
        message_ = grpc::ByteBuffer(&slice, 1);
        return StartWrite(&message_);
      }
      if (answer_.awaits_next) return StartRead(&read_);
      is_open_ = answer_.status.ok() && absl::EndsWith(method_, "/Watch");
      if (!is_open_) Finish(answer_.status);
    }

    const Answers& answers_;
    const std::string method_;
    grpc::ByteBuffer read_;
    Answer answer_;
    size_t written_ = 0;
    grpc::ByteBuffer message_;
    bool is_open_ = false;
    // gRPC runs OnDone after the other reactions. For a generic service, it
    // orders them inside libgrpc++, where ThreadSanitizer does not see it.
    internal::Mutex mu_;
  };

  class Service final : public grpc::CallbackGenericService {
   public:
    explicit Service(Answers answers) : answers_(std::move(answers)) {}
    grpc::ServerGenericBidiReactor* CreateReactor(
        grpc::GenericCallbackServerContext* context) override {
      return new Call(&answers_, context->method());
    }

   private:
    const Answers answers_;
  };

  Service service_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ETCD_FAKE_ETCD_H_

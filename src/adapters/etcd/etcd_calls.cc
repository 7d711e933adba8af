// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_calls.h"

#include <grpc/grpc.h>
#include <grpc/support/time.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/slice.h>
#include <grpcpp/support/status.h>
#include <pthread.h>
#include <signal.h>

#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex_lock.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// What is released as a process ends would be held for a ttl otherwise: etcd
// drops what is cancelled, if it can.
constexpr absl::Duration kLastWords = absl::Seconds(1);

std::shared_ptr<grpc::Channel> MakeChannel(
    const std::string& endpoint,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  grpc::ChannelArguments arguments;
  // Each has a TCP connection of its own: a new one is made because the old one
  // is no good.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Proxies of the environment are for the web.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return grpc::CreateCustomChannel(absl::StrCat("dns:///", endpoint),
                                   credentials, arguments);
}

grpc::ByteBuffer BufferOf(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

std::string BytesOf(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.Valid() || !buffer.DumpToSingleSlice(&slice).ok()) return "";
  return std::string(reinterpret_cast<const char*>(slice.begin()),
                     slice.size());
}

}  // namespace

SignalsBlocked::SignalsBlocked() {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before_);
}

SignalsBlocked::~SignalsBlocked() {
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

EtcdConnection::EtcdConnection(
    std::string endpoint,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials)
    : endpoint_(std::move(endpoint)),
      stub_(MakeChannel(endpoint_, credentials)) {}

// What gRPC tells of it on the queue it tells by the call's address.
class EtcdCalls::Call {
 public:
  explicit Call(Request request) : request_(std::move(request)) {
    context_.set_deadline(gpr_time_add(
        gpr_now(GPR_CLOCK_MONOTONIC),
        gpr_time_from_nanos(absl::ToInt64Nanoseconds(request_.timeout),
                            GPR_TIMESPAN)));
    if (!request_.token.empty()) context_.AddMetadata("token", request_.token);
  }
  virtual ~Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  virtual void Start(grpc::CompletionQueue* queue) = 0;

  // What was begun last has come to its end. False: so has the call.
  virtual bool Proceed(bool ok) = 0;

  virtual bool is_question() const { return true; }
  void Cancel() { context_.TryCancel(); }
  void set_number(uint64_t number) { number_ = number; }
  uint64_t number() const { return number_; }

 protected:
  void* tag() { return this; }

  const Request request_;
  grpc::ClientContext context_;

 private:
  uint64_t number_ = 0;
};

class EtcdCalls::Question final : public Call {
 public:
  Question(Request request, Answered done)
      : Call(std::move(request)), done_(std::move(done)) {}

  void Start(grpc::CompletionQueue* queue) override {
    reader_ = request_.to->stub().PrepareUnaryCall(
        &context_, request_.method, BufferOf(request_.bytes), queue);
    reader_->StartCall();
    reader_->Finish(&answer_, &status_, tag());
  }

  bool Proceed(bool) override {
    std::move(done_)(status_, BytesOf(answer_));
    return false;
  }

  void Refuse() { std::move(done_)(grpc::Status::CANCELLED, ""); }

 private:
  Answered done_;
  grpc::ByteBuffer answer_;
  grpc::Status status_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader_;
};

class EtcdCalls::Listener final : public Call {
 public:
  Listener(Request request, Heard heard)
      : Call(std::move(request)), heard_(std::move(heard)) {
    // Of a member that has lost the others nothing will be heard. It says so.
    context_.AddMetadata("hasleader", "true");
  }

  bool is_question() const override { return false; }

  void Start(grpc::CompletionQueue* queue) override {
    stream_ =
        request_.to->stub().PrepareCall(&context_, request_.method, queue);
    stream_->StartCall(tag());
  }

  bool Proceed(bool ok) override {
    if (state_ == State::kEnding) return false;
    if (ok && state_ == State::kStarting) {
      state_ = State::kSaying;
      stream_->Write(BufferOf(request_.bytes), tag());
      return true;
    }
    bool more = ok;
    if (state_ == State::kListening) {
      const std::string message = BytesOf(message_);
      more = heard_(ok ? &message : nullptr) && ok;
    } else if (!ok) {
      heard_(nullptr);
    }
    if (more) {
      state_ = State::kListening;
      stream_->Read(&message_, tag());
    } else {
      state_ = State::kEnding;
      context_.TryCancel();
      stream_->Finish(&status_, tag());
    }
    return true;
  }

 private:
  enum class State { kStarting, kSaying, kListening, kEnding };

  Heard heard_;
  State state_ = State::kStarting;
  grpc::ByteBuffer message_;
  grpc::Status status_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
};

EtcdCalls::EtcdCalls() = default;
EtcdCalls::~EtcdCalls() { Stop(); }

// By pthread_create, because std::thread reports failure by an exception.
absl::Status EtcdCalls::Start() {
  const auto run = [](void* self) -> void* {
    static_cast<EtcdCalls*>(self)->Run();
    return nullptr;
  };
  const int error = pthread_create(&thread_, nullptr, run, this);
  if (error != 0) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "no thread for a client: ", std::generic_category().message(error)));
  }
  runs_ = true;
  return absl::OkStatus();
}

void EtcdCalls::Stop() {
  if (!std::exchange(runs_, false)) return;
  TRIVET_INVARIANT(!pthread_equal(thread_, pthread_self()),
                   "REQUIRES: not destroyed by one of its own callbacks");
  {
    const MutexLock lock(&mu_);
    stopped_ = true;
    if (calls_.empty()) queue_.Shutdown();  // Otherwise the last one does it.
    for (const auto& [number, call] : calls_) {
      if (!call->is_question()) call->Cancel();
    }
    const auto is_empty = [](Calls* calls) { return calls->empty(); };
    mu_.AwaitWithTimeout(absl::Condition(+is_empty, &calls_), kLastWords);
    for (const auto& [number, call] : calls_) call->Cancel();
  }
  pthread_join(thread_, nullptr);
}

void EtcdCalls::Ask(Request request, Answered done) {
  auto question =
      std::make_unique<Question>(std::move(request), std::move(done));
  Question* const asked = question.get();
  std::unique_ptr<Call> call = std::move(question);
  if (Begin(&call) == 0) asked->Refuse();
}

uint64_t EtcdCalls::Listen(Request request, Heard heard) {
  std::unique_ptr<Call> call =
      std::make_unique<Listener>(std::move(request), std::move(heard));
  return Begin(&call);
}

// Takes the call, unless it returns 0. gRPC calls nobody back inside this: it
// tells the queue.
uint64_t EtcdCalls::Begin(std::unique_ptr<Call>* call) {
  const MutexLock lock(&mu_);
  if (stopped_) return 0;
  Call& begun = **call;
  begun.set_number(++begun_);
  calls_.emplace(begun_, std::move(*call));
  begun.Start(&queue_);
  return begun_;
}

void EtcdCalls::Cancel(uint64_t listening) {
  const MutexLock lock(&mu_);
  const auto call = calls_.find(listening);
  if (call != calls_.end()) call->second->Cancel();
}

void EtcdCalls::Run() {
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
    Call* const call = static_cast<Call*>(tag);
    if (!call->Proceed(ok)) Forget(call->number());
  }
}

// A queue that was shut down takes nothing more, not even the end of a call: so
// that comes after the last.
void EtcdCalls::Forget(uint64_t call) {
  std::unique_ptr<Call> ended;  // Destroyed unlocked, with what it captured.
  const MutexLock lock(&mu_);
  const auto at = calls_.find(call);
  ended = std::move(at->second);
  calls_.erase(at);
  if (stopped_ && calls_.empty()) queue_.Shutdown();
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

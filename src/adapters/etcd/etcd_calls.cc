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

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/net/endpoint.h"
#include "src/internal/mutex_lock.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// What is released as a process ends would be held for a ttl otherwise: etcd
// drops what is cancelled, if it can.
constexpr absl::Duration kLastWords = absl::Seconds(1);

std::string HostAndPort(const std::string& host, int port) {
  return absl::StrContains(host, ':') ? absl::StrCat("[", host, "]:", port)
                                      : absl::StrCat(host, ":", port);
}

std::shared_ptr<grpc::Channel> MakeChannel(
    const std::string& endpoint, const std::string& address,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  grpc::ChannelArguments arguments;
  // Each has a TCP connection of its own: a new one is made because the old one
  // is no good.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Proxies of the environment are for the web.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // The name that the server's certificate must have.
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, endpoint);
  const std::string target =
      absl::StrCat(address[0] == '[' ? "ipv6:" : "ipv4:",
                   absl::StrReplaceAll(address, {{"%", "%25"}}));
  return grpc::CreateCustomChannel(target, credentials, arguments);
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

EtcdConnection::EtcdConnection(
    const Endpoint& endpoint, const std::string& address,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials)
    : endpoint_(HostAndPort(endpoint.host, endpoint.port)),
      stub_(MakeChannel(endpoint_, HostAndPort(address, endpoint.port),
                        credentials)) {}

// Identifies an operation on the completion queue. A stream has two at a time.
struct EtcdCalls::Tag {
  Call* call;
  bool is_write;
};

class EtcdCalls::Call {
 public:
  explicit Call(Request request) : request_(std::move(request)) {
    if (request_.timeout < absl::InfiniteDuration()) {
      context_.set_deadline(gpr_time_add(
          gpr_now(GPR_CLOCK_MONOTONIC),
          gpr_time_from_nanos(absl::ToInt64Nanoseconds(request_.timeout),
                              GPR_TIMESPAN)));
    }
    if (!request_.token.empty()) context_.AddMetadata("token", request_.token);
  }
  virtual ~Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  virtual void Start(grpc::CompletionQueue* queue) = 0;

  // What was begun last has come to its end. False: so has the call.
  virtual bool Proceed(const Tag& completed, bool ok) = 0;

  virtual bool is_question() const { return true; }
  const EtcdConnection* connection() const { return request_.to.get(); }
  void Cancel() { context_.TryCancel(); }
  void set_number(uint64_t number) { number_ = number; }
  uint64_t number() const { return number_; }

 protected:
  void* tag() { return &tag_; }

  const Request request_;
  grpc::ClientContext context_;

 private:
  Tag tag_{this, false};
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

  bool Proceed(const Tag&, bool) override {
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

  void Send(std::string bytes) {
    const MutexLock lock(&mu_);
    unsent_.push_back(std::move(bytes));
    WriteNext();
  }

  bool Proceed(const Tag& completed, bool ok) override {
    if (completed.is_write) return Written(ok);
    if (state_ == State::kFinishing) return false;
    if (!ok || state_ == State::kOpen) {
      const std::string message = BytesOf(message_);
      ok = heard_(ok ? &message : nullptr) && ok;
    }
    const MutexLock lock(&mu_);
    state_ = ok ? State::kOpen : State::kClosing;
    if (ok) {
      stream_->Read(&message_, tag());
    } else {
      context_.TryCancel();
    }
    WriteNext();
    return true;
  }

 private:
  enum class State { kStarting, kOpen, kClosing, kFinishing };

  bool Written(bool ok) {
    const MutexLock lock(&mu_);
    writing_ = false;
    if (!ok) unsent_.clear();  // The read fails too, and ends the stream.
    WriteNext();
    return true;
  }

  // gRPC allows one write at a time, and Finish must come after the last.
  void WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (writing_) return;
    if (state_ == State::kClosing) {
      state_ = State::kFinishing;
      stream_->Finish(&status_, tag());
    } else if (state_ == State::kOpen && !unsent_.empty()) {
      writing_ = true;
      stream_->Write(BufferOf(unsent_.front()), &write_tag_);
      unsent_.pop_front();
    }
  }

  Heard heard_;
  Tag write_tag_{this, true};
  absl::Mutex mu_;
  State state_ = State::kStarting;  // Set by the queue's thread, under mu_.
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<std::string> unsent_ ABSL_GUARDED_BY(mu_) = {request_.bytes};
  grpc::ByteBuffer message_;
  grpc::Status status_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
};

EtcdCalls::EtcdCalls() = default;
EtcdCalls::~EtcdCalls() { Stop(); }

absl::Status EtcdCalls::Start() {
  return thread_.Start([this] { Run(); });
}

void EtcdCalls::Stop() {
  if (!thread_.joinable()) return;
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
  thread_.Join();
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

void EtcdCalls::Send(uint64_t listening, std::string bytes) {
  const MutexLock lock(&mu_);
  const auto call = calls_.find(listening);
  if (call == calls_.end()) return;
  static_cast<Listener&>(*call->second).Send(std::move(bytes));
}

void EtcdCalls::CancelStreams(const EtcdConnection& connection) {
  const MutexLock lock(&mu_);
  for (const auto& [number, call] : calls_) {
    if (!call->is_question() && call->connection() == &connection) {
      call->Cancel();
    }
  }
}

void EtcdCalls::Run() {
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
    const Tag completed = *static_cast<Tag*>(tag);
    if (!completed.call->Proceed(completed, ok)) {
      Forget(completed.call->number());
    }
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

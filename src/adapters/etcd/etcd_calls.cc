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
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/etcd/etcd_errors.h"
#include "src/internal/mutex.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// How long Stop waits for requests in flight. etcd may drop a cancelled
// request, so a lock released just before exit would otherwise stay held for
// its ttl.
constexpr absl::Duration kShutdownTimeout = absl::Seconds(1);

std::shared_ptr<grpc::Channel> MakeChannel(
    const std::string& endpoint, const std::string& address,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  grpc::ChannelArguments arguments;
  // Do not share TCP connections: a new channel replaces one that has failed.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Ignore http_proxy and similar variables, which are meant for web traffic.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // The name that the server's certificate must have.
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, endpoint);
  arguments.SetMaxReceiveMessageSize(24 << 20);  // One read of a log.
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
    const Endpoint& endpoint, const Dialer::Winner& winner,
    const std::shared_ptr<grpc::ChannelCredentials>& credentials)
    : endpoint_(endpoint.ToString()),
      password_(winner.credentials.password),
      stub_(MakeChannel(endpoint_,
                        Endpoint{winner.address, endpoint.port}.ToString(),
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
    if (request_.needs_leader) context_.AddMetadata("hasleader", "true");
  }
  virtual ~Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  virtual void Start(grpc::CompletionQueue* queue) = 0;

  // Handles a completed operation. Returns false once the call has ended.
  virtual bool Proceed(const Tag& completed, bool ok) = 0;

  virtual bool is_unary() const { return true; }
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

class EtcdCalls::UnaryCall final : public Call {
 public:
  UnaryCall(Request request, OnResponse done)
      : Call(std::move(request)), done_(std::move(done)) {}

  void Start(grpc::CompletionQueue* queue) override {
    reader_ = request_.to->stub().PrepareUnaryCall(
        &context_, request_.method, BufferOf(request_.bytes), queue);
    reader_->StartCall();
    reader_->Finish(&response_, &status_, tag());
  }

  bool Proceed(const Tag&, bool) override {
    std::move(done_)(WithOriginalCode(status_), BytesOf(response_));
    return false;
  }

  void Refuse() { std::move(done_)(grpc::Status::CANCELLED, ""); }

 private:
  OnResponse done_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader_;
};

class EtcdCalls::StreamCall final : public Call {
 public:
  StreamCall(Request request, OnMessage on_message)
      : Call(std::move(request)), on_message_(std::move(on_message)) {}

  bool is_unary() const override { return false; }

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
      ok = on_message_(ok ? &message : nullptr) && ok;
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

  OnMessage on_message_;
  Tag write_tag_{this, true};
  Mutex mu_;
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
    // If calls are still in flight, Remove shuts the queue down after the last.
    if (calls_.empty()) queue_.Shutdown();
    for (const auto& [number, call] : calls_) {
      if (!call->is_unary()) call->Cancel();
    }
    mu_.AwaitWithTimeout(
        [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return calls_.empty(); },
        kShutdownTimeout);
    for (const auto& [number, call] : calls_) call->Cancel();
  }
  thread_.Join();
}

void EtcdCalls::SendUnary(Request request, OnResponse done) {
  auto unary = std::make_unique<UnaryCall>(std::move(request), std::move(done));
  UnaryCall* const unowned = unary.get();
  std::unique_ptr<Call> call = std::move(unary);
  if (Begin(&call) == 0) unowned->Refuse();
}

uint64_t EtcdCalls::OpenStream(Request request, OnMessage on_message) {
  // A member without a leader delivers no events.
  request.needs_leader = true;
  std::unique_ptr<Call> call =
      std::make_unique<StreamCall>(std::move(request), std::move(on_message));
  return Begin(&call);
}

// Takes ownership of the call, unless it returns 0. Holding mu_ is safe,
// because gRPC reports completions only through the queue.
uint64_t EtcdCalls::Begin(std::unique_ptr<Call>* call) {
  const MutexLock lock(&mu_);
  if (stopped_) return 0;
  Call& begun = **call;
  begun.set_number(++last_number_);
  calls_.emplace(last_number_, std::move(*call));
  begun.Start(&queue_);
  return last_number_;
}

void EtcdCalls::Cancel(uint64_t stream) {
  const MutexLock lock(&mu_);
  const auto call = calls_.find(stream);
  if (call != calls_.end()) call->second->Cancel();
}

void EtcdCalls::Send(uint64_t stream, std::string bytes) {
  const MutexLock lock(&mu_);
  const auto call = calls_.find(stream);
  if (call == calls_.end()) return;
  static_cast<StreamCall&>(*call->second).Send(std::move(bytes));
}

void EtcdCalls::CancelOn(const EtcdConnection& connection, bool and_unary) {
  const MutexLock lock(&mu_);
  for (const auto& [number, call] : calls_) {
    if ((and_unary || !call->is_unary()) && call->connection() == &connection) {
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
      Remove(completed.call->number());
    }
  }
}

// A completion queue accepts no operations after Shutdown, not even Finish. It
// is therefore shut down after the last call has ended.
void EtcdCalls::Remove(uint64_t call) {
  std::unique_ptr<Call> ended;  // Destroyed after the mutex is released.
  const MutexLock lock(&mu_);
  const auto at = calls_.find(call);
  ended = std::move(at->second);
  calls_.erase(at);
  if (stopped_ && calls_.empty()) queue_.Shutdown();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

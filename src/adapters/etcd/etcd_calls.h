// SPDX-License-Identifier: Apache-2.0
//
// EtcdCalls: the gRPC calls in flight and the thread that completes them.
//
//   any thread --SendUnary, OpenStream--> gRPC --> etcd
//   completion thread <----responses-------+
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALLS_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALLS_H_

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/status.h>

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A connection to one endpoint, made when it is first used.
class EtcdConnection {
 public:
  // Connects to `winner`, one of the numeric addresses of `endpoint`.
  EtcdConnection(const Endpoint& endpoint, const Dialer::Winner& winner,
                 const std::shared_ptr<grpc::ChannelCredentials>& credentials);

  const std::string& endpoint() const { return endpoint_; }
  const std::string& password() const { return password_; }
  grpc::GenericStub& stub() { return stub_; }

 private:
  const std::string endpoint_;
  const std::string password_;
  grpc::GenericStub stub_;
};

class EtcdCalls {
 public:
  struct Request {
    std::shared_ptr<EtcdConnection> to;
    const char* method;  // "/package.Service/Method", in static storage.
    std::string bytes;
    std::string token;  // The authentication token, or empty.
    absl::Duration timeout;
    // If set, a member without a leader refuses the request at once.
    bool needs_leader = false;
  };
  using OnResponse = absl::AnyInvocable<void(grpc::Status, std::string) &&>;
  using OnMessage = absl::AnyInvocable<bool(const std::string* message)>;

  EtcdCalls();
  ~EtcdCalls();
  EtcdCalls(const EtcdCalls&) = delete;
  EtcdCalls& operator=(const EtcdCalls&) = delete;

  // Starts the completion thread, or fails with kResourceExhausted. Call it
  // once.
  absl::Status Start();

  // Cancels streams at once and unary calls after a second. Returns when all
  // have completed.
  // REQUIRES: not called on the completion thread.
  void Stop();

  // Calls `done` once, on the completion thread with no lock held. After Stop,
  // calls it inside this call.
  void SendUnary(Request request, OnResponse done);

  // Opens a stream and sends `request` on it. Calls `on_message` with each
  // message until it returns false, or with null when the stream ends. Returns
  // a handle for Send and Cancel. After Stop, returns 0 and never calls back.
  uint64_t OpenStream(Request request, OnMessage on_message);
  void Cancel(uint64_t stream);

  // Sends another message, unless the stream has ended.
  void Send(uint64_t stream, std::string bytes);

  // Ends all streams over `connection`, and with `and_unary` all other calls.
  void CancelOn(const EtcdConnection& connection, bool and_unary);

 private:
  class Call;
  struct Tag;
  class UnaryCall;
  class StreamCall;
  using Calls = std::unordered_map<uint64_t, std::unique_ptr<Call>>;

  uint64_t Begin(std::unique_ptr<Call>* call);
  void Run();
  void Remove(uint64_t call);

  grpc::CompletionQueue queue_;
  BackgroundThread thread_;
  Mutex mu_;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  Calls calls_ ABSL_GUARDED_BY(mu_);  // In flight.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALLS_H_

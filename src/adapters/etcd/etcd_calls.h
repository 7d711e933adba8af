// SPDX-License-Identifier: Apache-2.0
//
// EtcdCalls: the calls to etcd that are under way, and the thread that hears
// what becomes of them. All that is gRPC's stands here.
//
//   any thread --Ask, Listen--> gRPC --> etcd
//   own thread <--answers--------+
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
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/common/background_thread.h"
#include "src/adapters/net/endpoint.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// A connection to one endpoint, made when it is first used.
class EtcdConnection {
 public:
  // Connects to `address`, a numeric one of `endpoint`.
  EtcdConnection(const Endpoint& endpoint, const std::string& address,
                 const std::shared_ptr<grpc::ChannelCredentials>& credentials);

  const std::string& endpoint() const { return endpoint_; }
  grpc::GenericStub& stub() { return stub_; }

 private:
  const std::string endpoint_;
  grpc::GenericStub stub_;
};

class EtcdCalls {
 public:
  struct Request {
    std::shared_ptr<EtcdConnection> to;
    const char* method;  // "/package.Service/Method"; lives for ever.
    std::string bytes;
    std::string token;  // Of the user's; empty: none.
    absl::Duration timeout;
  };
  using Answered = absl::AnyInvocable<void(grpc::Status, std::string) &&>;
  using Heard = absl::AnyInvocable<bool(const std::string* message)>;

  EtcdCalls();
  ~EtcdCalls();
  EtcdCalls(const EtcdCalls&) = delete;
  EtcdCalls& operator=(const EtcdCalls&) = delete;

  // Once. kResourceExhausted: no thread.
  absl::Status Start();

  // Returns when all that is under way has been answered: it has a second, and
  // is cancelled then; who listens, at once. REQUIRES: not on the own thread.
  void Stop();

  // `done` is called once, on the own thread with no lock held; inside the call
  // once stopped.
  void Ask(Request request, Answered done);

  // Says one thing and calls `heard` with each message that comes, until it
  // returns false, or with nullptr, when no more will come. The result is for
  // Cancel; 0: stopped, and nothing will be called.
  uint64_t Listen(Request request, Heard heard);
  void Cancel(uint64_t listening);

  // Sends another message on a stream of Listen, unless that has ended.
  void Send(uint64_t listening, std::string bytes);

  // Ends all streams over `connection`.
  void CancelStreams(const EtcdConnection& connection);

 private:
  class Call;
  struct Tag;
  class Question;
  class Listener;
  using Calls = std::unordered_map<uint64_t, std::unique_ptr<Call>>;

  uint64_t Begin(std::unique_ptr<Call>* call);
  void Run();
  void Forget(uint64_t call);

  grpc::CompletionQueue queue_;
  BackgroundThread thread_;
  absl::Mutex mu_;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t begun_ ABSL_GUARDED_BY(mu_) = 0;
  Calls calls_ ABSL_GUARDED_BY(mu_);  // Under way.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALLS_H_

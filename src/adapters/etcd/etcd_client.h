// SPDX-License-Identifier: Apache-2.0
//
// EtcdClient: asks etcd, and waits for no answer.
//
//   question --> one connection, to one endpoint --> answer
//                  | fails: it is not used again
//                  v
//                one to the next endpoint, for all questions from then on
//
// What may be asked twice is asked there at once if its own endpoint could not
// be reached. With a username it first asks for a token, and for a new one when
// etcd has forgotten that.
//
// Thread safety: thread-safe. Callbacks run on a thread of the client's own, or
// inside the call, with no lock held.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLIENT_H_

#include <google/protobuf/message_lite.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_connector.h"
#include "src/adapters/etcd/etcd_watches.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class EtcdClient {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>) &&>;

  // etcd's names of what can be asked.
  static constexpr char kRange[] = "/etcdserverpb.KV/Range";
  static constexpr char kTxn[] = "/etcdserverpb.KV/Txn";
  static constexpr char kLeaseGrant[] = "/etcdserverpb.Lease/LeaseGrant";

  // Whether a question may be asked again when nobody knows what became of it.
  enum class Repeat { kMay, kMustNot };

  // Errors as of EtcdLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<EtcdClient>> Open(
      const EtcdOptions& options);

  // Answers with kUnavailable what has no answer yet, and all that is asked
  // from then on. REQUIRES: not called by one of its own callbacks.
  void Stop() {
    connector_.Stop();
    calls_.Stop();
  }
  ~EtcdClient() { Stop(); }

  // `done` is called once. kNotFound: the question is about a lease that does
  // not exist, and nothing has happened. Other errors as of EtcdLockBackend.
  template <typename Response>
  void Ask(const char* method, const google::protobuf::MessageLite& request,
           Done<Response> done, Repeat repeat = Repeat::kMay) {
    AskBytes(
        method, request.SerializeAsString(), repeat,
        [done = std::move(done)](absl::StatusOr<std::string> bytes) mutable {
          if (!bytes.ok()) return std::move(done)(bytes.status());
          Response response;
          if (!response.ParseFromString(*bytes)) {
            return std::move(done)(Senseless());
          }
          std::move(done)(std::move(response));
        });
  }

  // As EtcdWatches::Watch, on the current connection. Returns 0 if there is
  // none, and then never calls `done`.
  uint64_t Watch(const std::string& key, int64_t revision,
                 EtcdWatches::Deleted done);
  void Unwatch(uint64_t watch) { watches_.Cancel(watch); }

  // Of an answer that no etcd gives.
  static absl::Status Senseless();

 private:
  struct Question {
    const char* method;
    std::string bytes;
    Done<std::string> done;
    MonotonicTime until;  // Then nobody waits any more.
    Repeat repeat;
    size_t failures = 0;  // Of endpoints.
    bool token_is_new = false;

    // How it was asked last.
    std::shared_ptr<EtcdConnection> to = nullptr;
    std::string token = {};
  };

  EtcdClient(const EtcdOptions& options,
             std::shared_ptr<grpc::ChannelCredentials> credentials);

  void AskBytes(const char* method, std::string bytes, Repeat repeat,
                Done<std::string> done);
  void Ask(Question question);
  void AskWithToken(Question question);
  void Answered(Question question, const grpc::Status& status,
                std::string answer);
  void Authenticate(const std::shared_ptr<EtcdConnection>& by);
  void Authenticated(const std::shared_ptr<EtcdConnection>& by,
                     const grpc::Status& status, const std::string& answer);
  absl::Status StatusOf(const EtcdConnection& by,
                        const grpc::Status& status) const;

  const EtcdOptions options_;
  absl::Mutex mu_;
  std::string token_ ABSL_GUARDED_BY(mu_);
  std::vector<Question> early_ ABSL_GUARDED_BY(mu_);  // Until there is a token.
  EtcdCalls calls_;
  EtcdConnector connector_;
  EtcdWatches watches_{&calls_};
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLIENT_H_

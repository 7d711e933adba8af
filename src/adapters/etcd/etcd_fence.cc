// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_fence.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/internal/fork_generation.h"
#include "src/internal/status.h"
#include "src/store/fenced_write.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::EtcdClient;

class EtcdFence::Impl : public internal::ForkGuard {
 public:
  explicit Impl(std::unique_ptr<EtcdClient> client)
      : client_(std::move(client)) {}

  // A missing key has mod_revision 0.
  absl::StatusOr<trivet_etcd::KeyValue> Get(const std::string& key) {
    trivet_etcd::RangeRequest request;
    request.set_key(key);
    const auto range = Call<trivet_etcd::RangeResponse>(
        EtcdClient::kRange, request, EtcdClient::Retry::kAllowed);
    if (!range.ok()) return range.status();
    return range->kvs().empty() ? trivet_etcd::KeyValue() : range->kvs(0);
  }

  absl::StatusOr<bool> TryWrite(const std::string& fence, FencingToken token,
                                Changes changes) {
    const auto stored = Get(fence);
    if (!stored.ok()) return stored.status();
    if (stored->mod_revision() != 0) {
      absl::Status admitted =
          internal::CheckStoredFence(fence, stored->value(), token);
      if (!admitted.ok()) return admitted;
    }
    // The fence is written only if the token is new, so that the threads of one
    // holder can write without conflicts.
    if (stored->value() != ToString(token)) changes[fence] = ToString(token);

    trivet_etcd::TxnRequest txn;
    auto& unchanged = *txn.add_compare();
    unchanged.set_target(trivet_etcd::Compare::MOD);
    unchanged.set_key(fence);
    unchanged.set_mod_revision(stored->mod_revision());
    for (const auto& [key, value] : changes) {
      auto& operation = *txn.add_success();
      if (value.has_value()) {
        operation.mutable_put()->set_key(key);
        operation.mutable_put()->set_value(*value);
      } else {
        operation.mutable_delete_range()->set_key(key);
      }
    }
    // A retry could report a write that succeeded as stale.
    const auto response = Call<trivet_etcd::TxnResponse>(
        EtcdClient::kTxn, txn, EtcdClient::Retry::kForbidden);
    if (!response.ok()) return response.status();
    return response->succeeded();
  }

 private:
  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(const char* method, const Request& request,
                                EtcdClient::Retry retry) {
    if (IsForked()) return CheckNotForked();
    return internal::Unmarked(client_->Call<Response>(method, request, retry));
  }

  const std::unique_ptr<EtcdClient> client_;
};

absl::StatusOr<std::unique_ptr<EtcdFence>> EtcdFence::Open(
    const EtcdOptions& options) {
  auto client = EtcdClient::Open(options);
  if (!client.ok()) return client.status();
  return std::unique_ptr<EtcdFence>(
      new EtcdFence(internal::MakeForkSafe<Impl>(*std::move(client))));
}

EtcdFence::EtcdFence(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

EtcdFence::~EtcdFence() = default;

absl::Status EtcdFence::Write(const std::string& fence, FencingToken token,
                              const Changes& changes) {
  absl::Status valid = internal::CheckFencedWrite(fence, token, changes);
  if (!valid.ok()) return valid;
  return internal::RetryOnConflict(
      [&] { return impl_->TryWrite(fence, token, changes); });
}

absl::StatusOr<std::optional<std::string>> EtcdFence::Read(
    const std::string& key) {
  const auto stored = impl_->Get(key);
  if (!stored.ok()) return stored.status();
  if (stored->mod_revision() == 0) return std::nullopt;
  return stored->value();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

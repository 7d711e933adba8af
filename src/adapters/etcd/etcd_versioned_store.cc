// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_versioned_store.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::EtcdClient;
using trivet_etcd::Compare;
using trivet_etcd::RangeRequest;
using trivet_etcd::RangeResponse;
using trivet_etcd::TxnRequest;
using trivet_etcd::TxnResponse;

// Lock names are never empty, so the leading '/' keeps registers out of every
// lock's key range.
constexpr char kRegisters[] = "/trivet/register/";

}  // namespace

class EtcdVersionedStore::Impl : public internal::ForkGuard {
 public:
  Impl(const EtcdOptions& options, std::unique_ptr<EtcdClient> client)
      : prefix_(options.prefix + kRegisters), client_(std::move(client)) {}

  absl::Status Check(const std::string& key, const std::string& value) const {
    if (IsForked()) return CheckNotForked();
    return internal::CheckRegister<EtcdVersionedStore>(key, value);
  }

  void Get(const std::string& key, Done<VersionedValue> done) {
    RangeRequest request;
    request.set_key(prefix_ + key);
    client_->Send<RangeResponse>(
        EtcdClient::kRange, request,
        [done = std::move(done)](absl::StatusOr<RangeResponse> range) mutable {
          if (!range.ok()) return std::move(done)(range.status());
          if (range->kvs().empty()) return std::move(done)(VersionedValue());
          auto& found = *range->mutable_kvs(0);
          std::move(done)(
              VersionedValue{std::move(*found.mutable_value()),
                             static_cast<uint64_t>(found.mod_revision())});
        });
  }

  void Set(const std::string& key, int64_t version, std::string value,
           Done<uint64_t> done) {
    TxnRequest txn;
    Compare* const compare = txn.add_compare();
    compare->set_target(Compare::MOD);
    compare->set_key(prefix_ + key);
    compare->set_mod_revision(version);
    auto* const put = txn.add_success()->mutable_put();
    put->set_key(compare->key());
    put->set_value(std::move(value));
    // A retry of a write that succeeded would be reported as a conflict.
    client_->Send<TxnResponse>(
        EtcdClient::kTxn, txn,
        [done = std::move(done)](
            const absl::StatusOr<TxnResponse>& response) mutable {
          if (!response.ok()) return std::move(done)(response.status());
          if (!response->succeeded()) return std::move(done)(VersionMismatch());
          const int64_t revision = response->header().revision();
          if (revision <= 0)
            return std::move(done)(EtcdClient::InvalidResponse());
          std::move(done)(static_cast<uint64_t>(revision));
        },
        EtcdClient::Retry::kForbidden);
  }

  static absl::Status VersionMismatch() {
    return absl::AbortedError("the register is not at the expected version");
  }

 private:
  const std::string prefix_;
  const std::unique_ptr<EtcdClient> client_;
};

absl::StatusOr<std::unique_ptr<EtcdVersionedStore>> EtcdVersionedStore::Open(
    const EtcdOptions& options) {
  auto client = EtcdClient::Open(options);
  if (!client.ok()) return client.status();
  return std::unique_ptr<EtcdVersionedStore>(new EtcdVersionedStore(
      internal::MakeForkSafe<Impl>(options, *std::move(client))));
}

EtcdVersionedStore::EtcdVersionedStore(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

EtcdVersionedStore::~EtcdVersionedStore() = default;

void EtcdVersionedStore::Get(std::string key, Done<VersionedValue> done) {
  absl::Status valid = impl_->Check(key, "");
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Get(key, std::move(done));
}

void EtcdVersionedStore::CompareAndSet(std::string key,
                                       uint64_t expected_version,
                                       std::string value, Done<uint64_t> done) {
  absl::Status valid = impl_->Check(key, value);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  if (expected_version > INT64_MAX)
    return std::move(done)(Impl::VersionMismatch());
  impl_->Set(key, static_cast<int64_t>(expected_version), std::move(value),
             std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_versioned_store.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::PostgresClient;
using internal::PostgresResult;
using internal::PostgresSql;
using internal::PostgresStatement;
using internal::PostgresTarget;

absl::StatusOr<uint64_t> VersionIn(const PostgresResult& result) {
  const std::optional<int64_t> version = result.Int(0);
  if (!version.has_value() || *version <= 0) {
    return absl::DataLossError("trivet_register has an invalid row");
  }
  return static_cast<uint64_t>(*version);
}

absl::StatusOr<VersionedValue> ValueIn(const PostgresResult& result) {
  if (!result.has_row()) return VersionedValue();
  const absl::StatusOr<uint64_t> version = VersionIn(result);
  if (!version.ok()) return version.status();
  return VersionedValue{std::string(result.Bytes(1).value_or("")), *version};
}

}  // namespace

class PostgresVersionedStore::Impl : public internal::ForkGuard {
 public:
  explicit Impl(PostgresTarget target)
      : target_(std::move(target)),
        client_(&target_, sql_.make_registers, &loop_) {}
  ~Impl() {
    loop_.Stop();
    client_.Close();
  }

  absl::Status Start() { return loop_.Start({&client_}); }

  PostgresClient& client() { return client_; }
  const PostgresSql& sql() const { return sql_; }

  absl::Status Check(const std::string& key, const std::string& value) const {
    absl::Status status =
        internal::CheckRegister<PostgresVersionedStore>(key, value);
    status.Update(CheckNotForked());
    return status;
  }

  // If a restart or a cancellation has ended a commit's wait for the
  // synchronous standbys, PostgreSQL shows that commit although the standbys
  // may lack it. A failover could then undo what the caller has read. So each
  // new version is confirmed before it is returned.
  void Get(const std::string& key, Done<VersionedValue> done) {
    client_.Run(
        {{sql_.read.c_str(), {key}}}, PostgresClient::Durability::kAsync,
        [this, key, done = std::move(done)](
            const absl::StatusOr<PostgresResult>& row) mutable {
          if (!row.ok()) return std::move(done)(row.status());
          absl::StatusOr<VersionedValue> value = ValueIn(*row);
          const bool has_standbys = row->has_row() && row->Bytes(2).has_value();
          if (value.ok() && has_standbys &&
              value->version != ReplicatedVersion(key))
            return GetReplicated(key, std::move(done));
          std::move(done)(std::move(value));
        });
  }

  // Returns the key's version that the standbys have confirmed, or 0. REQUIRES:
  // it runs on the loop's thread.
  uint64_t& ReplicatedVersion(const std::string& key) {
    constexpr size_t kKeysMax = 4096;
    if (replicated_.size() > kKeysMax) replicated_.clear();
    return replicated_[key];
  }

 private:
  // Reads the register again while it waits for the standbys, because the
  // connection may lead to another server by now.
  void GetReplicated(const std::string& key, Done<VersionedValue> done) {
    client_.RunIfValid(
        absl::OkStatus(), {{sql_.read_replicated.c_str(), {key}}},
        PostgresClient::Durability::kSync,
        [this, key](const PostgresResult& row) {
          absl::StatusOr<VersionedValue> value = ValueIn(row);
          if (value.ok()) ReplicatedVersion(key) = value->version;
          return value;
        },
        std::move(done));
  }

  std::map<std::string, uint64_t> replicated_;
  const PostgresTarget target_;
  const PostgresSql sql_{target_.schema};
  internal::PollLoop loop_;
  PostgresClient client_;
};

absl::StatusOr<std::unique_ptr<PostgresVersionedStore>>
PostgresVersionedStore::Open(const PostgresOptions& options) {
  absl::StatusOr<PostgresTarget> target = internal::PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  auto impl = internal::MakeForkSafe<Impl>(*std::move(target));
  absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<PostgresVersionedStore>(
      new PostgresVersionedStore(std::move(impl)));
}

PostgresVersionedStore::PostgresVersionedStore(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

PostgresVersionedStore::~PostgresVersionedStore() = default;

void PostgresVersionedStore::Get(std::string key, Done<VersionedValue> done) {
  absl::Status valid = impl_->Check(key, "");
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Get(key, std::move(done));
}

void PostgresVersionedStore::CompareAndSet(std::string key,
                                           uint64_t expected_version,
                                           std::string value,
                                           Done<uint64_t> done) {
  absl::Status valid = impl_->Check(key, value);
  PostgresStatement statement{impl_->sql().create.c_str(),
                              {key, std::move(value)}};
  if (expected_version > 0) {
    // A version too large for a bigint matches no register, so it is sent as
    // -1, which matches none either.
    const int64_t expected = expected_version > INT64_MAX
                                 ? -1
                                 : static_cast<int64_t>(expected_version);
    statement.sql = impl_->sql().write.c_str();
    statement.values.emplace_back(expected);
  }
  impl_->client().RunIfValid(
      std::move(valid), {std::move(statement)},
      PostgresClient::Durability::kSync,
      [impl = impl_.get(), key = std::move(key), expected_version](
          const PostgresResult& result) -> absl::StatusOr<uint64_t> {
        if (!result.has_row()) {
          return absl::AbortedError(
              absl::StrCat("the register is not at version ", expected_version,
                           " any more"));
        }
        absl::StatusOr<uint64_t> version = VersionIn(result);
        if (version.ok()) impl->ReplicatedVersion(key) = *version;
        return version;
      },
      std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

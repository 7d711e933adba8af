// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/net/endpoint.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/zookeeper/zookeeper_client.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {
namespace {

using internal::PollLoop;
using internal::ZooKeeperClient;
using internal::ZooKeeperLeases;
using Grant = std::optional<LeaseGrant>;

absl::Status InvalidOption(std::string_view option, std::string_view value,
                           std::string_view limit) {
  return absl::InvalidArgumentError(
      absl::StrCat("ZooKeeperOptions.", internal::Sv(option), " is ",
                   internal::Sv(value), "; ", internal::Sv(limit)));
}

// Accepts one "host:port". Rejects the comma-separated lists and chroot
// suffixes that other clients accept.
bool IsServer(std::string_view text) {
  const size_t colon = text.rfind(':');
  int port = 0;
  return colon != text.npos && colon > 0 &&
         text.find_first_of(",/ \t\n") == text.npos &&
         absl::ascii_isdigit(static_cast<unsigned char>(
             text.substr(colon).size() > 1 ? text[colon + 1] : ' ')) &&
         absl::SimpleAtoi(internal::Sv(text.substr(colon + 1)), &port) &&
         port >= 1 && port <= 65535;
}

// Accepts "/", or a path like "/a/b" made of valid node names.
bool IsBasePath(const std::string& path) {
  if (path == "/") return true;
  const std::vector<std::string> names = absl::StrSplit(path, '/');
  if (names.size() < 2 || !names[0].empty()) return false;
  for (size_t i = 1; i < names.size(); ++i) {
    const std::string& name = names[i];
    if (name.empty() || name == "." || name == "..") return false;
    if (i == 1 && name == "zookeeper") return false;
    for (const char byte : name) {
      if (!absl::ascii_isprint(static_cast<unsigned char>(byte))) return false;
    }
  }
  return true;
}

absl::Status Check(const ZooKeeperOptions& options) {
  if (options.tls || options.sasl) {
    return absl::UnimplementedError(
        absl::StrCat("ZooKeeperOptions.", options.tls ? "tls" : "sasl",
                     " is not supported; use an encrypted tunnel"));
  }
  if (options.servers.empty()) {
    return absl::InvalidArgumentError("ZooKeeperOptions.servers is empty");
  }
  for (const std::string& server : options.servers) {
    if (IsServer(server)) continue;
    return InvalidOption("servers",
                         internal::Quoted(internal::WithoutCredentials(server)),
                         "each must be \"host:port\" with a port in 1..65535");
  }
  if (!IsBasePath(options.base)) {
    return InvalidOption("base", internal::Quoted(options.base),
                         "it must be \"/\", or a printable ASCII path like "
                         "\"/a/b\" outside \"/zookeeper\"");
  }
  if (options.username.empty() != options.password.empty()) {
    return absl::InvalidArgumentError(
        "ZooKeeperOptions has only one of username and password; set both or "
        "neither");
  }
  if (absl::StrContains(options.username, ':')) {
    return absl::InvalidArgumentError(
        "ZooKeeperOptions.username has a ':', which ZooKeeper reads as the "
        "start of the password");
  }
  return internal::CheckDuration("ZooKeeperOptions.session_timeout",
                                 options.session_timeout,
                                 absl::Milliseconds(100), absl::Hours(1));
}

}  // namespace

class ZooKeeperLockBackend::Impl : public internal::ForkGuard {
 public:
  explicit Impl(const ZooKeeperOptions& options)
      : options_(options), client_(&options_, &loop_) {}
  ~Impl() {
    loop_.Stop();
    client_.Close();
  }

  LockBackendTraits Traits() const {
    LockBackendTraits traits;
    traits.fence = FenceStrength::kMonotonic;
    traits.fair = true;
    traits.notifies = true;
    traits.ttl_min = absl::Milliseconds(1);
    traits.ttl_max = options_.session_timeout / 2;
    return traits;
  }

  absl::Status Start() { return loop_.Start({&client_}); }

  // Validates `key` and `ttl`, and then calls `operation` with the leases and
  // `done`.
  template <typename T, typename Operation>
  void Do(const LeaseKey& key, absl::Duration ttl, Done<T> done,
          Operation operation) {
    absl::Status valid = Check(key, ttl);
    if (!valid.ok()) return std::move(done)(std::move(valid));
    client_.Do(
        [&](ZooKeeperLeases* leases) { operation(leases, std::move(done)); });
  }

  ZooKeeperClient& client() { return client_; }

 private:
  absl::Status Check(const LeaseKey& key, absl::Duration ttl) const {
    if (IsForked()) return CheckNotForked();
    absl::Status status = internal::CheckLease(Traits(), key, ttl);
    if (ttl <= Traits().ttl_max) return status;
    return absl::InvalidArgumentError(absl::StrCat(
        status.message(), ", half of ZooKeeperOptions.session_timeout"));
  }

  const ZooKeeperOptions options_;
  PollLoop loop_;
  ZooKeeperClient client_;
};

absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>>
ZooKeeperLockBackend::Open(const ZooKeeperOptions& options) {
  absl::Status valid = Check(options);
  if (!valid.ok()) return valid;
  auto impl = std::make_unique<Impl>(options);
  absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<ZooKeeperLockBackend>(
      new ZooKeeperLockBackend(impl.release()));
}

ZooKeeperLockBackend::ZooKeeperLockBackend(Impl* impl) : impl_(impl) {}

ZooKeeperLockBackend::~ZooKeeperLockBackend() {
  if (!impl_->IsForked()) delete impl_;
}

LockBackendTraits ZooKeeperLockBackend::Traits() const {
  return impl_->Traits();
}

void ZooKeeperLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                   MonotonicTime, Done<Grant> done) {
  impl_->Do(key, ttl, std::move(done),
            [&](ZooKeeperLeases* leases, Done<Grant> callback) {
              leases->Acquire(key, ttl, std::move(callback));
            });
}

void ZooKeeperLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                                 MonotonicTime, Done<Grant> done) {
  impl_->Do(key, ttl, std::move(done),
            [&](ZooKeeperLeases* leases, Done<Grant> callback) {
              leases->Renew(key, ttl, std::move(callback));
            });
}

void ZooKeeperLockBackend::Release(const LeaseKey& key, MonotonicTime,
                                   Done<bool> done) {
  impl_->Do(key, Traits().ttl_min, std::move(done),
            [&](ZooKeeperLeases* leases, Done<bool> callback) {
              leases->Release(key, std::move(callback));
            });
}

void ZooKeeperLockBackend::AwaitRelease(const LeaseKey& key,
                                        absl::AnyInvocable<void() &&> done) {
  if (impl_->IsForked()) return;
  impl_->client().Do([&](ZooKeeperLeases* leases) {
    leases->AwaitRelease(key, std::move(done));
  });
}

void ZooKeeperLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                                   Done<std::optional<LeaseHolder>> done) {
  impl_->Do(
      {key.lock, "nobody", ""}, Traits().ttl_min, std::move(done),
      [&](ZooKeeperLeases* leases, Done<std::optional<LeaseHolder>> callback) {
        leases->Inspect(key.lock, std::move(callback));
      });
}

}  // namespace v0_1
}  // namespace trivet

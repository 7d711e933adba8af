// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_lock_history.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/random.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/jobs/job_names.h"
#include "src/store/assumptions.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Versions are microseconds of the server's time, so each second has a million.
// Ordinary writes use the lower half of them. A new object or a restored copy
// starts in the upper half.
constexpr uint64_t kHalfSecond = 500'000;

constexpr size_t kLocksMax = 4096;

uint64_t MicrosOf(absl::Time time) {
  return static_cast<uint64_t>(
      absl::ToUnixMicros(std::max(time, absl::UnixEpoch())));
}

// Releases before 0.8 wrote no time.
absl::Time TimeIn(const std::string& nonce) {
  const size_t at = nonce.find('@');
  int64_t seconds = 0;
  if (at == std::string::npos ||
      !absl::SimpleAtoi(nonce.substr(at + 1), &seconds))
    return absl::InfiniteFuture();
  return absl::FromUnixSeconds(seconds);
}

}  // namespace

uint64_t S3LockHistory::VersionAbove(absl::Time now) {
  return MicrosOf(now) + kHalfSecond;
}

bool S3LockHistory::IsStale(uint64_t version, absl::Time now) {
  return version < MicrosOf(now - kWriteTimeMax);
}

uint64_t S3LockHistory::VersionAt(absl::Time now) { return MicrosOf(now); }

std::string S3LockHistory::NonceAt(absl::Time now) {
  return absl::StrCat(UniqueId(), "@", absl::ToUnixSeconds(now));
}

uint64_t S3LockHistory::Record(const std::string& lock, uint64_t stored) {
  if (latest_.size() >= kLocksMax && latest_.count(lock) == 0) latest_.clear();
  Latest& latest = latest_[lock];
  if (stored != latest.stored)
    latest = {stored, stored < latest.stored ? latest.stored : 0};
  return latest.undone;
}

void S3LockHistory::Judge(const std::string& lock, const std::string& nonce,
                          absl::Time modified, VersionedValue* content) {
  const uint64_t stored = content->version;
  const uint64_t undone = Record(lock, stored);
  const bool is_copy = modified > TimeIn(nonce) + kWriteTimeMax;
  const uint64_t floor = is_copy ? VersionAbove(modified) : MicrosOf(modified);
  // The remainder keeps two low versions of one second apart. It is a part of
  // the format, because all processes must derive one version from an object.
  if (stored < floor) content->version = floor + stored % (kHalfSecond / 2);
  content->version = std::max(content->version, undone + 1);
  if ((!is_copy && undone == 0) || !AwaitsErasedHolder(lock)) return;
  absl::StatusOr<CasRegister> lease = DecodeCasRegister(*content);
  if (!lease.ok()) return;
  if (lease->IsFree()) {
    *lease = StandInLease("a possible holder whose object a copy has replaced",
                          absl::Seconds(kUsualTtlSeconds), content->version);
  }
  content->value = ReportCopy(*lease);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/store/object_session.h"

#include <openssl/sha.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/percent.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/http_client.h"
#include "src/io/poll_loop.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/store/assumptions.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kHashDigits = 32;
constexpr size_t kKnownMax = 1024;

// If a kind of request has succeeded before, the server's refusals of it are
// reported as temporary for this long. See ObjectSession::Record.
constexpr absl::Duration kRefusalGrace = absl::Minutes(1);

constexpr char kRepeatedWrite[] =
    "a write was sent again after a broken connection or a busy server, and "
    "then met another version; retry";

bool IsLabel(const std::string& text) {
  return !text.empty() && text.front() != '-' && text.back() != '-' &&
         text.find_first_not_of("-0123456789abcdefghijklmnopqrstuvwxyz") ==
             std::string::npos;
}

bool LooksHashed(const std::string& name) {
  const size_t dash = name.find_last_not_of("0123456789abcdef");
  return dash != std::string::npos && name.size() - dash - 1 == kHashDigits &&
         absl::EndsWith(name.substr(0, dash + 1), "--");
}

std::string ReadablePart(const std::string& name) {
  std::string readable = absl::AsciiStrToLower(name.substr(0, 60));
  for (char& c : readable) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c))) c = '-';
  }
  return readable.empty() || readable[0] == '-' ? "x" + readable : readable;
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return absl::BytesToHexString(digest);
}

std::string ObjectName(const std::string& name) {
  const std::vector<std::string> labels = absl::StrSplit(name, '.');
  if (name.size() <= 253 && !LooksHashed(name) &&
      std::all_of(labels.begin(), labels.end(), IsLabel))
    return name;
  return ReadablePart(name) + "--" + Sha256Hex(name).substr(0, kHashDigits);
}

bool MayHavePrefix(const std::string& object, const std::string& prefix) {
  return absl::StartsWith(object, prefix) ||
         (LooksHashed(object) &&
          absl::StartsWith(object, ReadablePart(prefix)));
}

std::optional<std::string> LockOfRegister(const std::string& key) {
  std::string lock =
      PercentDecoded(std::string(absl::StripPrefix(key, kLockRegisterPrefix)));
  if (CasRegisterKey(lock) != key) return std::nullopt;
  return lock;
}

std::string Environment(const char* name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): only Open calls this.
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::StatusOr<VersionedValue> ObjectSession::Get(const std::string& key) {
  absl::StatusOr<Object> read = Fetch(key);
  if (!read.ok()) return read.status();
  const absl::StatusOr<absl::Duration> age = CheckedAge(key, *read);
  if (!age.ok()) return WithContext(http_.target()->name, age.status());
  read->content.age = *age;
  return std::move(read->content);
}

absl::StatusOr<ObjectSession::Object> ObjectSession::Fetch(
    const std::string& key) {
  absl::StatusOr<Object> read = Read(key);
  const auto known = known_.find(key);
  if (read.ok() && known != known_.end() && !read->essence.empty() &&
      read->essence == known->second.latest.essence)
    read->content.version = known->second.latest.content.version;
  if (absl::Status status = Record(key, kRead, read); !status.ok())
    return status;
  return read;
}

// Returns a lower bound of the object's age, which allows for clock skew and
// for the rounding of the server's times to seconds.
absl::Duration ObjectSession::SureAge(const VersionedValue& content) const {
  if (clock_skew_ == absl::InfiniteDuration() || content.version == 0 ||
      http_.target()->has_wrong_date)
    return absl::ZeroDuration();
  return ReportAge(content.age - clock_skew_ - kDateRounding);
}

bool ObjectSession::IsExpiredLease(const std::string& key,
                                   const VersionedValue& content) const {
  if (content.age <= clock_skew_ || !LockOfRegister(key).has_value())
    return false;
  const absl::StatusOr<CasRegister> lease = DecodeCasRegister(content);
  return lease.ok() && !lease->IsFree() && SureAge(content) >= lease->ttl;
}

// Returns the object's age. A reverse proxy may set the Date from its own
// clock, so the Date is checked against the store's clock before a lease is
// reported as expired.
absl::StatusOr<absl::Duration> ObjectSession::CheckedAge(const std::string& key,
                                                         const Object& object) {
  if (!IsExpiredLease(key, object.content) ||
      PollLoop::Now() < trusts_date_until_)
    return SureAge(object.content);
  absl::StatusOr<absl::Duration> lead = MeasureDateLead(key, object);
  // The object has changed, so its age starts again.
  if (absl::IsAborted(lead.status())) return ReportAge(absl::ZeroDuration());
  // The read has just succeeded, so these errors may be temporary.
  if (absl::IsUnauthenticated(lead.status()) || absl::IsNotFound(lead.status()))
    return absl::UnavailableError(lead.status().message());
  if (absl::IsPermissionDenied(lead.status())) {
    // A read-only account cannot check the Date. Keep the error, so that
    // CompareAndSet does not take over the lease based on an unchecked age.
    if (const auto known = known_.find(key); known != known_.end())
      known->second.date_refusal = lead.status();
  } else if (!lead.ok()) {
    return lead;
  } else if (*lead > std::max(clock_skew_, kDateError)) {
    http_.target()->has_wrong_date = true;
  } else {
    trusts_date_until_ = PollLoop::Now() + kDateCheckLasts;
  }
  return SureAge(object.content);
}

absl::StatusOr<std::vector<HeldLease>> ObjectSession::ListHeld(
    const std::string& prefix) {
  std::vector<HeldLease> held;
  ListLimit limit;
  const absl::Status status =
      VisitLocks(prefix, [&](const std::string& lock, const Object& object) {
        if (!absl::StartsWith(lock, prefix)) return absl::OkStatus();
        const auto lease = DecodeCasRegister(object.content);
        if (!lease.ok()) return WithContext(Quoted(lock), lease.status());
        if (lease->IsFree()) return absl::OkStatus();
        const auto age = CheckedAge(CasRegisterKey(lock), object);
        if (!age.ok() || *age >= lease->ttl) return age.status();
        if (!limit.Admit(lock)) return limit.status();
        held.push_back({lock, lease->Holder()});
        const absl::Duration passed =
            http_.target()->has_wrong_date ? *age : object.content.age;
        held.back().holder.remaining =
            std::clamp(lease->ttl - passed, absl::ZeroDuration(), lease->ttl);
        return absl::OkStatus();
      });
  if (!status.ok()) return WithContext(http_.target()->name, status);
  return held;
}

absl::StatusOr<absl::Time> ObjectSession::ReadClock(const std::string& key) {
  // The check of the Date can conflict with a holder's renewal, so it is
  // retried.
  constexpr int kTriesMax = 3;
  for (int tries = 0; tries < kTriesMax; ++tries) {
    const absl::StatusOr<Object> read = Fetch(key);
    if (!read.ok()) return read.status();
    if (read->date == absl::InfinitePast())
      return absl::UnimplementedError("the server's replies have no Date");
    const absl::StatusOr<absl::Time> time = CheckedDate(key, *read);
    if (time.ok()) return *time;
    if (!absl::IsAborted(time.status()))
      return Record(key, kUpdate, time.status());
  }
  return absl::UnavailableError(http_.target()->name +
                                ": writes to the lock kept conflicting with "
                                "the check of the Date; retry");
}

// Returns the Date, corrected by its measured lead over the store's clock. The
// lead cannot be measured if the object does not exist. That is harmless,
// because the caller then does not hold the lock, and so does not record this
// time as the time of a job's run.
absl::StatusOr<absl::Time> ObjectSession::CheckedDate(const std::string& key,
                                                      const Object& object) {
  if (object.content.version != 0 &&
      PollLoop::Now() >= knows_date_lead_until_) {
    const absl::StatusOr<absl::Duration> lead = MeasureDateLead(key, object);
    if (!lead.ok()) return lead.status();
    const absl::Duration error = absl::AbsDuration(*lead);
    const bool is_unknown = error == absl::InfiniteDuration();
    if (is_unknown) http_.target()->has_wrong_date = true;
    date_lead_ =
        error > kDateError && !is_unknown ? *lead : absl::ZeroDuration();
    knows_date_lead_until_ = PollLoop::Now() + kDateCheckLasts;
  }
  return object.date - date_lead_;
}

absl::StatusOr<uint64_t> ObjectSession::CompareAndSet(
    const std::string& key, uint64_t expected_version,
    const std::string& value) {
  const auto known = known_.find(key);
  // A new object's first version can come from the server's clock. So read
  // before a creation too, to learn the current time.
  if (expected_version == 0 || known == known_.end() ||
      known->second.latest.content.version != expected_version) {
    if (absl::Status read = Fetch(key).status(); !read.ok()) return read;
  }
  const Object& before = known_[key].latest;
  if (before.content.version != expected_version) return Conflict({});
  if (before.date == absl::InfinitePast()) {
    return absl::UnimplementedError(http_.target()->name +
                                    ": the server's replies have no Date");
  }
  const absl::Status& refusal = known_[key].date_refusal;
  const absl::StatusOr<Object> after =
      refusal.ok() ? Write(key, before, value) : refusal;
  const Action action = expected_version == 0 ? kCreate : kUpdate;
  if (absl::Status status = Record(key, action, after); !status.ok())
    return status;
  return after->content.version;
}

ObjectSession::Object ObjectSession::ObjectOf(const HttpReply& reply) {
  Object object;
  object.handle = reply.etag;
  object.date = reply.date;
  return object;
}

absl::Status ObjectSession::Conflict(const HttpReply& reply) {
  // A request that was sent twice may have conflicted with its own first
  // attempt, so the outcome of the write is unknown.
  if (reply.was_repeated) return absl::UnavailableError(kRepeatedWrite);
  return absl::AbortedError("the object has another version");
}

// Remembers the result of a request in `known_`, and returns the status to
// report. If `action` has succeeded on `key` before, a refusal is reported as
// kUnavailable for kRefusalGrace, so that it does not end an election. Such
// refusals are often brief: a restarting Kubernetes API server answers 403 for
// a moment, and so may a proxy, or a server whose new token has not arrived.
absl::Status ObjectSession::Record(const std::string& key, Action action,
                                   const absl::StatusOr<Object>& result) {
  if (known_.size() >= kKnownMax && known_.count(key) == 0) known_.clear();
  Known& known = known_[key];
  std::optional<MonotonicTime>& refused_since = known.refused_since[action];
  absl::Status status = WithContext(http_.target()->name, result.status());
  if (status.ok()) {
    known.latest.content.version = result->content.version;
    known.latest.handle = result->handle;
    known.latest.date = result->date;
    known.latest.essence = result->essence;
    known.latest.undated_version = result->undated_version;
    known.date_refusal = absl::OkStatus();
    refused_since = MonotonicTime::InfiniteFuture();
    return status;
  }
  const bool is_refusal = absl::IsUnauthenticated(status) ||
                          absl::IsPermissionDenied(status) ||
                          absl::IsNotFound(status);
  if (!is_refusal || !refused_since.has_value()) return status;
  const MonotonicTime now = PollLoop::Now();
  refused_since = std::min(*refused_since, now);
  if (now - *refused_since >= kRefusalGrace) return status;
  return absl::UnavailableError(status.message());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

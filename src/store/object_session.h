// SPDX-License-Identifier: Apache-2.0
//
// ObjectSession: keeps registers (versioned values) in the objects of an HTTP
// server. A subclass supplies a read and a conditional write, from which this
// class builds compare-and-set. "Date" is the Date header of an HTTP reply.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_STORE_OBJECT_SESSION_H_
#define TRIVET_SRC_STORE_OBJECT_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/http_client.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string Sha256Hex(std::string_view bytes);

// Returns `name` if it is a legal name of a Kubernetes object. Any other name
// is mapped to a readable part, "--" and 128 bits of its SHA-256. The result
// needs no escaping in a path or in JSON. Stored objects have these names, so
// the mapping must not change.
std::string ObjectName(const std::string& name);

// Whether `object` may be the ObjectName of a name that starts with `prefix`.
bool MayHavePrefix(const std::string& object, const std::string& prefix);

// Returns the lock whose register has `key`; the inverse of CasRegisterKey.
std::optional<std::string> LockOfRegister(const std::string& key);

// Returns "" if the environment has no such variable.
std::string Environment(const char* name);

class ObjectSession {
 public:
  // `clock_skew` is how far the server's clock may jump.
  ObjectSession(std::shared_ptr<const HttpTarget> target,
                absl::Duration clock_skew)
      : http_(std::move(target)), clock_skew_(clock_skew) {}
  virtual ~ObjectSession() = default;

  // The calls of a BlockingStore.
  absl::StatusOr<VersionedValue> Get(const std::string& key);
  absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                         uint64_t expected_version,
                                         const std::string& value);

  // Whether the last read or write of `key` saw a version above `version`.
  bool HasSeenLater(const std::string& key, uint64_t version) const {
    const auto known = known_.find(key);
    return known != known_.end() &&
           known->second.latest.content.version > version;
  }

  // Blocking forms of the LockBackend methods with the same names.
  absl::StatusOr<std::vector<HeldLease>> ListHeld(const std::string& prefix);
  absl::StatusOr<absl::Time> ReadClock(const std::string& key);

  HttpClient& http() { return http_; }

 protected:
  struct Object {
    // `content.age` is the difference of two times that the server reported.
    VersionedValue content;
    std::string handle;  // What the next write needs, such as an ETag.
    absl::Time date;     // The server's time at the reply, in whole seconds.

    // A fingerprint that changes whenever a client writes the register, or ""
    // if there is none. While the fingerprint stays the same, the object keeps
    // its version, even if other parts of it, such as labels, have changed.
    std::string essence;

    // If Read has raised `content.version` to a version derived from `date`,
    // this is the version before that. Otherwise it is 0.
    uint64_t undated_version = 0;
  };

  // Returns an object of version 0 with the ETag and the Date of `reply`.
  static Object ObjectOf(const HttpReply& reply);

  virtual absl::StatusOr<Object> Read(const std::string& key) = 0;

  // Writes if the object is still `before`, and returns its new version and
  // handle. Otherwise returns Conflict.
  virtual absl::StatusOr<Object> Write(const std::string& key,
                                       const Object& before,
                                       const std::string& value) = 0;

  // Calls `visit` for at least those locks whose names start with `prefix`, and
  // stops at the first error.
  using LockVisitor =
      absl::FunctionRef<absl::Status(const std::string& lock, const Object&)>;
  virtual absl::Status VisitLocks(const std::string& prefix,
                                  LockVisitor visit) = 0;

  // Returns how far the Date of a reply is ahead of the clock that timestamps
  // the objects, or an infinite duration if the server does not reveal that
  // clock. It is called when a lease's age says that the lease has expired, and
  // by ReadClock.
  virtual absl::StatusOr<absl::Duration> MeasureDateLead(
      const std::string& key, const Object& before) = 0;

  static absl::Status Conflict(const HttpReply& reply);

 private:
  enum Action { kRead, kCreate, kUpdate, kActions };

  struct Known {
    // The object's last known version and handle, which let a write after a
    // read take only one request.
    Object latest;
    absl::Status date_refusal;  // Why the Date could not be checked.
    // For each action, the time since which the server has been refusing it.
    // The time is InfiniteFuture if there has been no refusal since the last
    // success, and nullopt if the action has never succeeded.
    std::optional<MonotonicTime> refused_since[kActions];
  };

  absl::StatusOr<Object> Fetch(const std::string& key);
  absl::Duration SureAge(const VersionedValue& content) const;
  absl::StatusOr<absl::Duration> CheckedAge(const std::string& key,
                                            const Object& object);
  absl::StatusOr<absl::Time> CheckedDate(const std::string& key,
                                         const Object& object);
  bool IsExpiredLease(const std::string& key,
                      const VersionedValue& content) const;
  absl::Status Record(const std::string& key, Action action,
                      const absl::StatusOr<Object>& result);

  HttpClient http_;
  const absl::Duration clock_skew_;
  std::map<std::string, Known> known_;
  MonotonicTime trusts_date_until_ = MonotonicTime::InfinitePast();
  absl::Duration date_lead_;
  MonotonicTime knows_date_lead_until_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_OBJECT_SESSION_H_

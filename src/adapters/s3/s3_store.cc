// SPDX-License-Identifier: Apache-2.0
//
// Registers and locks in objects. The names and the bodies are stored formats;
// tests/golden/s3_objects_v*.txt have examples.
//
//   PREFIX/locks/NAME       for the key of a lock's register
//   PREFIX/registers/NAME   for any other key
//
// NAME is the ObjectName of the lock or the key. A body is the line
// "trivet1 VERSION NONCE KEY", with KEY escaped as in C, and then the value. An
// ETag is a hash of the body, so the version and the nonce keep it from
// returning to an earlier one. A lock's NONCE ends in "@" and the Unix time.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/s3/s3_lock_history.h"
#include "src/adapters/s3/s3_probe.h"
#include "src/adapters/s3/s3_requests.h"
#include "src/adapters/s3/s3_settings.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/http_client.h"
#include "src/io/poll_loop.h"
#include "src/lock/cas/cas_register.h"
#include "src/store/assumptions.h"
#include "src/store/object_locks.h"
#include "src/store/object_session.h"
#include "trivet/adapters/s3/s3_lock_backend.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kLocksFolder[] = "locks/";

struct S3Settings {
  S3Options options;
  std::shared_ptr<const HttpTarget> target;
  std::shared_ptr<S3Probe> probe = std::make_shared<S3Probe>();
};

std::string PathOf(const std::string& key) {
  const std::optional<std::string> lock = LockOfRegister(key);
  return lock.has_value() ? kLocksFolder + ObjectName(*lock)
                          : "registers/" + ObjectName(key);
}

// The handle of an object is its ETag.
class S3Session final : public ObjectSession {
 public:
  explicit S3Session(const S3Settings& settings)
      : ObjectSession(settings.target, settings.options.clock_skew),
        options_(settings.options),
        probe_(settings.probe) {}

 private:
  absl::StatusOr<Object> Read(const std::string& key) override {
    std::string stored_key;
    absl::StatusOr<Object> object = ReadAt(PathOf(key), &stored_key);
    if (object.ok() && object->content.version == 0) Remember(key, 0);
    if (object.ok() && LockOfRegister(key).has_value()) RaiseToDate(&*object);
    return object;
  }

  // A rollback in a versioned bucket brings back the old Last-Modified too, so
  // only the present time is above every token. Raising the version here lets
  // the grant take one write.
  static void RaiseToDate(Object* object) {
    VersionedValue& content = object->content;
    const absl::StatusOr<CasRegister> lease = DecodeCasRegister(content);
    if (content.version == 0 || !lease.ok() || !lease->IsFree() ||
        !S3LockHistory::IsStale(content.version, object->date))
      return;
    object->undated_version = content.version;
    content.version = S3LockHistory::VersionAt(object->date);
    // The raised version differs between reads. Without an essence that stays
    // the same, contenders in one process would invalidate each other's reads.
    object->essence = absl::StrCat(object->undated_version, object->handle);
  }

  absl::Status VisitLocks(const std::string& prefix,
                          LockVisitor visit) override {
    for (std::string token;;) {
      const auto page = ListS3Folder(http(), options_, kLocksFolder, token);
      if (!page.ok()) return page.status();
      for (const std::string& name : page->names) {
        if (!MayHavePrefix(name, prefix) || PercentEncoded(name) != name)
          continue;
        std::string key;
        const absl::StatusOr<Object> object = ReadAt(kLocksFolder + name, &key);
        if (absl::IsDataLoss(object.status())) continue;  // It is no lock.
        if (!object.ok()) return object.status();
        absl::Status status = visit(LockOfRegister(key).value_or(""), *object);
        if (!status.ok()) return status;
      }
      token = page->next;
      if (token.empty()) return absl::OkStatus();
    }
  }

  absl::StatusOr<Object> ReadAt(const std::string& path, std::string* key) {
    const auto reply = SendToS3(http(), options_, {"GET", path});
    if (!reply.ok()) return reply.status();
    Object object = ObjectOf(*reply);
    if (IsNoSuchKey(*reply)) return object;
    if (reply->status != 200)
      return WithContext("GET " + path, S3Error(*reply));
    const size_t end = reply->body.find('\n');
    const std::vector<std::string> words =
        absl::StrSplit(reply->body.substr(0, end), absl::MaxSplits(' ', 3));
    if (end == std::string::npos || words.size() != 4 ||
        words[0] != "trivet1" ||
        !absl::SimpleAtoi(words[1], &object.content.version) ||
        object.content.version == 0) {
      return absl::DataLossError(
          path +
          " is not trivet's, or has a newer format, and will not be "
          "overwritten; use another prefix");
    }
    absl::CUnescape(words[3], key);
    object.content.value = reply->body.substr(end + 1);
    if (reply->last_modified != absl::InfinitePast())
      object.content.age = reply->date - reply->last_modified;
    const std::optional<std::string> lock = LockOfRegister(*key);
    if (lock.has_value() && PathOf(*key) == path)
      history_.Judge(*lock, words[2], reply->last_modified, &object.content);
    return object;
  }

  absl::StatusOr<Object> Write(const std::string& key, const Object& before,
                               const std::string& value) override {
    const MonotonicTime began = PollLoop::Now();
    if (absl::Status fit = probe_->Check(http(), options_); !fit.ok())
      return fit;
    // This write would carry the time of `before`, which is now so old that the
    // object would look like a restored copy. The conflict makes the caller
    // read again.
    if (LockOfRegister(key).has_value() &&
        PollLoop::Now() - began > kWriteDelayMax)
      return Conflict({});
    if (before.content.version == 0) return Create(key, before, value);
    const uint64_t version = before.content.version + 1;
    if (!LockOfRegister(key).has_value())
      return Put(key, before, version, value);
    const absl::StatusOr<CasRegister> lease =
        DecodeCasRegister({value, version});
    if (lease.ok() && lease->IsFree()) return Release(key, before, value);
    if (lease.ok() && lease->token == version)
      return Grant(key, before, *lease);
    return Put(key, before, version, value);
  }

  // With the server's time, versions also rise across a deletion.
  absl::StatusOr<Object> Create(const std::string& key, const Object& before,
                                const std::string& value) {
    const auto now = probe_->StoreTime(http(), options_, before.date);
    if (!now.ok()) return now.status();
    return Put(key, before,
               LockOfRegister(key).has_value()
                   ? S3LockHistory::VersionAbove(*now)
                   : static_cast<uint64_t>(absl::ToUnixMicros(*now)),
               value);
  }

  // A release that arrives late would look like a restored copy. It is
  // therefore written again, stamped with the time at which an equally slow
  // write would arrive. If that write is quick after all, it is repeated too,
  // because its time is in the future and would hide a real copy.
  absl::StatusOr<Object> Release(const std::string& key, const Object& before,
                                 const std::string& value) {
    constexpr int kRepeatsMax = 3;
    absl::StatusOr<Object> after =
        Put(key, before, before.content.version + 1, value);
    absl::Time sent = before.date;
    absl::Duration expected;
    for (int repeats = 0; after.ok() && repeats < kRepeatsMax; ++repeats) {
      const absl::Duration took = after->date - sent;
      if (after->date == absl::InfinitePast() ||
          (took >= expected - kDateRounding &&
           took <= expected + kWriteTimeMax))
        break;
      expected =
          std::clamp(took, absl::ZeroDuration(), options_.answer_timeout);
      sent = after->date;
      absl::StatusOr<Object> again =
          Put(key, *after, after->content.version + 1, value, expected);
      if (!again.ok()) break;
      after = std::move(again);
    }
    return after;
  }

  // Writes a grant, but first replaces a token that does not match the store's
  // present time. Such a token comes from a takeover, an earlier read or a
  // wrong Date. After a replacement this reports a conflict, so the caller
  // reads again and finds its own lease with the new token.
  absl::StatusOr<Object> Grant(const std::string& key, const Object& before,
                               CasRegister lease) {
    const uint64_t asked = lease.token;
    auto now = probe_->StoreTime(http(), options_, before.date);
    if (!now.ok()) return now.status();
    if (S3LockHistory::IsStale(asked, *now)) {
      lease.token = S3LockHistory::VersionAbove(*now);
    } else if (before.undated_version != 0 && *now < before.date) {
      lease.token = std::max(before.undated_version + 1,
                             S3LockHistory::VersionAbove(*now));
    }
    absl::StatusOr<Object> after =
        Put(key, before, lease.token, EncodeCasRegister(lease));
    // A late grant may have a used token: MinIO accepts any If-Match for an
    // object that was deleted meanwhile.
    if (after.ok() && after->date > before.date + kWriteTimeMax) {
      now = probe_->StoreTime(http(), options_, after->date);
      if (!now.ok()) return now.status();
      lease.token =
          std::max(lease.token + 1, S3LockHistory::VersionAbove(*now));
      after = Put(key, *after, lease.token, EncodeCasRegister(lease));
    }
    if (after.ok() && lease.token != asked) return Conflict({});
    return after;
  }

  // `delay` is how long the write is expected to take.
  absl::StatusOr<Object> Put(const std::string& key, const Object& before,
                             uint64_t version, const std::string& value,
                             absl::Duration delay = {}) {
    const std::string nonce =
        LockOfRegister(key).has_value()
            ? S3LockHistory::NonceAt(before.date + probe_->DateLag() + delay)
            : UniqueId();
    const auto reply = PutIf(
        http(), options_, PathOf(key),
        before.content.version == 0 ? "" : probe_->Condition(before.handle),
        absl::StrCat("trivet1 ", version, " ", nonce, " ",
                     absl::CHexEscape(key), "\n", value));
    if (!reply.ok()) return reply.status();
    if (reply->status == 412 || IsNoSuchKey(*reply)) return Conflict(*reply);
    if (reply->status != 200)
      return WithContext("PUT " + PathOf(key), S3Error(*reply));
    Remember(key, version);
    Object after = ObjectOf(*reply);
    after.content.version = version;
    return after;
  }

  void Remember(const std::string& key, uint64_t stored) {
    const std::optional<std::string> lock = LockOfRegister(key);
    if (lock.has_value()) history_.Record(*lock, stored);
  }

  absl::StatusOr<absl::Duration> MeasureDateLead(const std::string&,
                                                 const Object&) override {
    if (absl::Status fit = probe_->Check(http(), options_); !fit.ok())
      return fit;
    return probe_->MeasureDateLead(http(), options_);
  }

  const S3Options options_;
  const std::shared_ptr<S3Probe> probe_;
  S3LockHistory history_;
};

absl::StatusOr<ObjectStore> OpenS3(const S3Options& given) {
  absl::StatusOr<S3Options> options = CompleteS3Options(given);
  if (!options.ok()) return options.status();
  const auto target = std::make_shared<HttpTarget>();
  target->base = BucketUrl(*options);
  target->name = "S3 at " + target->base;
  target->files.ca = options->ca_file;
  target->answer_timeout = options->answer_timeout;
  target->log = std::move(options->log);
  target->is_address_trusted = options->wait_for_server;
  if (absl::Status valid = target->Prepare("S3Options"); !valid.ok())
    return valid;
  return MakeObjectStore<S3Session>(S3Settings{*std::move(options), target});
}

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<S3LockBackend>> S3LockBackend::Open(
    const S3Options& options, Executor* executor) {
  const auto store = internal::OpenS3(options);
  if (!store.ok()) return store.status();
  return std::make_unique<internal::ObjectLocks<S3LockBackend>>(executor,
                                                                *store);
}

absl::StatusOr<std::unique_ptr<S3VersionedStore>> S3VersionedStore::Open(
    const S3Options& options) {
  const auto store = internal::OpenS3(options);
  if (!store.ok()) return store.status();
  return std::make_unique<internal::ObjectRegisters<S3VersionedStore>>(
      store->lanes);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

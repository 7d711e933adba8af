// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_probe.h"

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/s3/s3_requests.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/background_thread.h"
#include "src/io/http_client.h"
#include "src/io/poll_loop.h"
#include "src/store/assumptions.h"
#include "trivet/adapters/s3/s3_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kProbeName[] = "_probe";

// Returns whether the server accepted the write. Only 412 is a refusal.
absl::StatusOr<bool> TryWrite(HttpClient& http, const S3Options& options,
                              const std::string& name, const std::string& etag,
                              absl::Duration body_delay = {}) {
  const auto reply = PutIf(http, options, name, etag, UniqueId(), body_delay);
  if (!reply.ok()) return reply.status();
  if (reply->status != 200 && reply->status != 412) return S3Error(*reply);
  return reply->status == 200;
}

// Creates the object if it is missing.
absl::StatusOr<HttpReply> ReadProbe(HttpClient& http, const S3Options& options,
                                    const std::string& name) {
  absl::StatusOr<HttpReply> read = SendToS3(http, options, {"GET", name});
  if (read.ok() && IsNoSuchKey(*read)) {
    const absl::StatusOr<bool> created = TryWrite(http, options, name, "");
    if (!created.ok()) return created.status();
    read = SendToS3(http, options, {"GET", name});
  }
  if (read.ok() && read->status != 200) return S3Error(*read);
  // The probe writes only a UniqueId, so any other content is not trivet's.
  if (read.ok() &&
      (read->body.size() != UniqueId().size() ||
       read->body.find_first_not_of("0123456789abcdef") != std::string::npos) &&
      !read->body.empty()) {
    return absl::DataLossError(
        name +
        " is not trivet's, and will not be overwritten; use another "
        "prefix");
  }
  return read;
}

absl::Status Unfit(const char* fault) {
  return absl::UnimplementedError(absl::StrCat(
      "the server ", fault,
      ", so two clients could hold one lock; use a server with conditional "
      "writes, such as MinIO"));
}

// Returns whether a write has won.
absl::StatusOr<bool> Race(HttpClient& http, const S3Options& options,
                          const std::string& name, const std::string& etag) {
  absl::StatusOr<bool> second;
  BackgroundThread thread;
  absl::Status started = thread.Start([&] {
    HttpClient other(http.target());
    second = TryWrite(other, options, name, etag, absl::Milliseconds(300));
  });
  if (!started.ok()) return started;
  const auto first =
      TryWrite(http, options, name, etag, absl::Milliseconds(150));
  thread.Join();
  if (!first.ok()) return first.status();
  if (!second.ok()) return second.status();
  if (*first && *second) return Unfit("lets two racing conditional writes win");
  return *first || *second;
}

// Returns `fault` if the server accepts the write.
absl::Status ExpectRefusal(HttpClient& http, const S3Options& options,
                           const std::string& etag, const char* fault) {
  const absl::StatusOr<bool> written =
      TryWrite(http, options, kProbeName, etag);
  return written.value_or(false) ? Unfit(fault) : written.status();
}

}  // namespace

absl::Status S3Probe::Probe(HttpClient& http, const S3Options& options) {
  constexpr int kRoundsMax = 6;
  constexpr unsigned kSpareNames = 64;
  drops_quotes_ = false;
  std::string name = kProbeName;
  absl::StatusOr<HttpReply> read = ReadProbe(http, options, name);
  if (!read.ok()) return read.status();
  absl::Status status =
      ExpectRefusal(http, options, "", "ignores If-None-Match");
  for (int round = 0; status.ok() && round < kRoundsMax; ++round) {
    status = ExpectRefusal(http, options, Condition("\"" + UniqueId() + "\""),
                           "ignores If-Match");
    if (!status.ok()) return status;
    const std::string etag = read->etag;
    const absl::StatusOr<bool> has_won =
        Race(http, options, name, Condition(etag));
    if (!has_won.ok()) return has_won.status();
    read = ReadProbe(http, options, name);
    if (*has_won) return NoteDateLead(read);
    if (read.ok() && read->etag != etag) {  // Another process probes too.
      name = absl::StrCat(kProbeName, ".", RandomSeed() % kSpareNames);
      read = ReadProbe(http, options, name);
    } else if (read.ok() && drops_quotes_.exchange(true)) {
      return absl::UnimplementedError(
          "the server refuses each If-Match, with or without quotes, so it can "
          "never grant a lock; check that no proxy caches its replies, or use "
          "a server with conditional writes, such as MinIO");
    }
    status = read.status();
  }
  status.Update(absl::UnavailableError(
      "other processes keep writing the objects of the probe; retry"));
  return status;
}

absl::Status S3Probe::NoteDateLead(
    const absl::StatusOr<HttpReply>& just_written) {
  if (just_written.ok() && just_written->date != absl::InfinitePast() &&
      just_written->last_modified != absl::InfinitePast()) {
    date_lead_seconds_ =
        absl::ToInt64Seconds(just_written->date - just_written->last_modified);
    measured_at_ = PollLoop::Now();
  }
  return just_written.status();
}

// If the probe has found the Date wrong, this measures the time again instead
// of applying the known error, because a proxy's clock may have been set since.
absl::StatusOr<absl::Time> S3Probe::StoreTime(HttpClient& http,
                                              const S3Options& options,
                                              absl::Time date) const {
  if (date_lead_seconds_ >= 0 &&
      absl::Seconds(date_lead_seconds_.load()) <= kDateError)
    return date;
  const absl::StatusOr<HttpReply> read = Touch(http, options);
  if (!read.ok()) return read.status();
  return read->last_modified == absl::InfinitePast() ? date
                                                     : read->last_modified;
}

std::string S3Probe::Condition(const std::string& etag) const {
  return drops_quotes_ ? absl::StrReplaceAll(etag, {{"\"", ""}}) : etag;
}

// Writes the object and reads it. If the write loses, another process has just
// written.
absl::StatusOr<HttpReply> S3Probe::Touch(HttpClient& http,
                                         const S3Options& options) const {
  const absl::StatusOr<HttpReply> read = ReadProbe(http, options, kProbeName);
  if (!read.ok()) return read.status();
  const absl::StatusOr<bool> written =
      TryWrite(http, options, kProbeName, Condition(read->etag));
  if (!written.ok()) return written.status();
  return ReadProbe(http, options, kProbeName);
}

absl::StatusOr<absl::Duration> S3Probe::MeasureDateLead(
    HttpClient& http, const S3Options& options) const {
  if (PollLoop::Now() < measured_at_ + kDateError)
    return absl::Seconds(date_lead_seconds_.load());
  const absl::StatusOr<HttpReply> read = Touch(http, options);
  if (!read.ok()) return read.status();
  return read->date - read->last_modified;
}

absl::Status S3Probe::Check(HttpClient& http, const S3Options& options) {
  const MutexLock lock(&mu_);
  if (verdict_.has_value()) return *verdict_;
  absl::Status result = Probe(http, options);
  if (result.ok() || absl::IsUnimplemented(result)) verdict_ = result;
  if (!absl::IsPermissionDenied(result)) return result;
  // This check cannot be skipped, because exclusion rests on it alone.
  return WithContext("the test of conditional writes on the object _probe",
                     result);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// HttpClient: blocking HTTP/1.1 requests to one server, on one connection that
// libcurl keeps open. It follows no redirect.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_HTTP_CLIENT_H_
#define TRIVET_SRC_IO_HTTP_CLIENT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/answer_timeout.h"
#include "src/io/credentials.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What all clients of one store share.
struct HttpTarget {
  // Checks the files and the timeout, and moves `log` to the background.
  // `options` names the struct in the message.
  absl::Status Prepare(const std::string& options);

  std::string name;  // Starts each message, such as "S3 at HOST".
  std::string base;  // Starts each URL, such as "https://HOST:PORT".
  PemFiles files;
  absl::Duration answer_timeout;
  ConnectionLog log;
  bool ignores_proxy = false;  // Always set for a server on this machine.

  // Until the server has accepted a connection, a closed port or an unknown
  // name is a permanent error: the address is probably wrong.
  mutable std::atomic<bool> is_address_trusted{false};

  // Set once the Date header of replies has proved to be ahead of the store's
  // own clock.
  mutable std::atomic<bool> has_wrong_date{false};

  // When the latest Retry-After ends, in nanoseconds of PollLoop::Now. Urgent
  // requests, such as renewals, have a separate pause, so that the Retry-After
  // of another request cannot make a lease expire.
  mutable std::atomic<int64_t> paused_until{0};
  mutable std::atomic<int64_t> urgent_paused_until{0};
  mutable std::atomic<int64_t> urgent_paused_since{0};
};

struct HttpRequest {
  const char* method = "GET";
  std::string path = {};  // Follows HttpTarget::base, and is sent as it is.
  std::string body = {};
  std::vector<std::string> headers = {};

  absl::Duration body_delay = {};  // A pause after the body's first byte.

  // If it becomes true, the request fails within a second.
  const std::atomic<bool>* is_cancelled = nullptr;
};

struct HttpReply {
  static constexpr size_t kBodySizeMax = size_t{4} << 20;

  int status = 0;
  std::string body;
  std::string etag;
  // These two times are InfinitePast if their headers are missing.
  absl::Time date;
  absl::Time last_modified;

  // libcurl sends a request again if a reused connection breaks. The server may
  // have applied the first one.
  bool was_repeated = false;

  absl::Duration retry_after = {};
  std::string location = {};
  std::string region = {};  // The bucket's region, if S3 sends it.
};

// Returns kInvalidArgument unless `url` is "http[s]://HOST[:PORT]". `option` is
// the option's name for the message.
absl::Status CheckHttpOrigin(const char* option, const std::string& url);

// Returns the error for an HTTP status that means failure. Only 307, 408, 409,
// 429 and 5xx except 501 give an error that is retried.
absl::Status HttpError(int status, const std::string& detail);

// Like HttpError, for a status of 3xx. The message names the redirect's target.
absl::Status RedirectError(const HttpReply& reply);

// Escapes all but letters, digits and "-._~", for a value in a URL's query.
std::string PercentEncoded(const std::string& text);

// Whether `text` can stand in a header without ending it.
bool FitsHttpHeader(const std::string& text);

class HttpClient {
 public:
  static constexpr absl::Duration kPauseInLaneMax = absl::Seconds(2);

  explicit HttpClient(std::shared_ptr<const HttpTarget> target);

  // Returns the reply, whatever its HTTP status. Errors do not include
  // HttpTarget::name. While a Retry-After is in force, this waits if at most 2
  // s remain, and otherwise fails without sending the request.
  absl::StatusOr<HttpReply> Send(const HttpRequest& request);

  // While an Urgency exists, the client's requests are urgent: `limit` shortens
  // their timeout (see AnswerTimeout::Shorten), and also limits how long they
  // obey a Retry-After.
  class Urgency {
   public:
    Urgency(HttpClient* client, absl::Duration limit);
    ~Urgency() { client_->urgent_limit_.reset(); }
    Urgency(const Urgency&) = delete;
    Urgency& operator=(const Urgency&) = delete;

   private:
    HttpClient* const client_;
  };

  const std::shared_ptr<const HttpTarget>& target() const { return target_; }

 private:
  absl::StatusOr<HttpReply> SendOnce(const HttpRequest& request);
  absl::Duration PauseLeft() const;
  void StartPause(absl::Duration retry_after);
  void Report(const absl::Status& status);

  const std::shared_ptr<const HttpTarget> target_;
  AnswerTimeout timeout_;
  std::optional<absl::Duration> urgent_limit_;
  std::unique_ptr<void, void (*)(void*)> curl_;  // It owns the connection.
  absl::Status logged_ = absl::UnknownError("");
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_HTTP_CLIENT_H_

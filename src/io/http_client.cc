// SPDX-License-Identifier: Apache-2.0

#include "src/io/http_client.h"

#include <curl/curl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/progress_counter.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/background_log.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/io/socket.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kPreconditionFailed = 412;

// Proxies forget idle connections despite TCP keep-alives, so a connection that
// has been idle for longer than this is replaced before its use.
constexpr long kIdleSecondsMax = 20;

// A longer Retry-After is cut to this.
constexpr absl::Duration kRetryAfterMax = absl::Minutes(1);

int64_t NanosOf(MonotonicTime time) {
  return absl::ToInt64Nanoseconds(time - MonotonicTime());
}

bool IsOnThisMachine(const std::string& base) {
  const std::string host = base.substr(base.find("//") + 2);
  return absl::StartsWith(host, "127.") || absl::StartsWith(host, "[::1]") ||
         host.substr(0, host.find_first_of(":/")) == "localhost";
}

// Returns the variable from which libcurl takes the proxy for `url`, or "".
std::string ProxyVariableFor(const std::string& url) {
  const bool has_tls = absl::StartsWith(url, "https:");
  for (const char* const name :
       {has_tls ? "https_proxy" : "http_proxy",
        has_tls ? "HTTPS_PROXY" : "http_proxy",  // HTTP_PROXY is ignored.
        "all_proxy", "ALL_PROXY"}) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): libcurl reads it in the same way.
    const char* const value = std::getenv(name);
    if (value != nullptr && *value != '\0') return name;
  }
  return "";
}

// Returns 0 if `url` is invalid.
int PortOfUrl(const std::string& url) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parts(curl_url(),
                                                       &curl_url_cleanup);
  char* text = nullptr;
  curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0);
  curl_url_get(parts.get(), CURLUPART_PORT, &text, CURLU_DEFAULT_PORT);
  int port = 0;
  const bool is_valid = text != nullptr && absl::SimpleAtoi(text, &port);
  curl_free(text);
  return is_valid ? port : 0;
}

int PortOfAddress(const sockaddr* address) {
  return ntohs(address->sa_family == AF_INET6
                   ? reinterpret_cast<const sockaddr_in6*>(address)->sin6_port
                   : reinterpret_cast<const sockaddr_in*>(address)->sin_port);
}

// One request on a libcurl handle, and the state of its callbacks.
class Transfer {
 public:
  Transfer(CURL* curl, const HttpRequest& request)
      : curl_(curl), request_(request), unsent_(request.body) {
    Set(CURLOPT_ERRORBUFFER, error_);
    Set(CURLOPT_PREREQDATA, this);
    Set(CURLOPT_PREREQFUNCTION, &OnConnected);
    Set(CURLOPT_OPENSOCKETDATA, this);
    Set(CURLOPT_OPENSOCKETFUNCTION, &OpenSocket);
    Set(CURLOPT_WRITEDATA, this);
    Set(CURLOPT_WRITEFUNCTION, &OnBody);
  }
  ~Transfer() {
    curl_easy_reset(curl_);  // Keeps the connection.
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  absl::StatusOr<HttpReply> Run(const HttpTarget& target,
                                absl::Duration timeout) {
    SetTarget(target);
    SetRequest();
    Set(CURLOPT_TIMEOUT_MS, static_cast<long>(absl::ToInt64Milliseconds(
                                timeout + request_.body_delay)));
    const CURLcode code = curl_easy_perform(curl_);
    if (code == CURLE_OK) ProgressCounter::AddForThisThread();
    if (sends_ > 0) target.is_address_trusted = true;
    long status = 0;
    curl_easy_getinfo(curl_, CURLINFO_RESPONSE_CODE, &status);
    // A server may answer 412 and hang up before it has read the whole body.
    if (code != CURLE_OK && status != kPreconditionFailed)
      return ErrorOf(code, target);
    return HttpReply{static_cast<int>(status),
                     std::move(body_),
                     Header("ETag"),
                     TimeIn("Date"),
                     TimeIn("Last-Modified"),
                     sends_ > 1,
                     RetryAfter(status),
                     Header("Location"),
                     Header("x-amz-bucket-region")};
  }

 private:
  template <typename Value>
  void Set(CURLoption option, Value value) {
    curl_easy_setopt(curl_, option, value);
  }
  void SetUnlessEmpty(CURLoption option, const std::string& text) {
    if (!text.empty()) Set(option, text.c_str());
  }

  void SetTarget(const HttpTarget& target) {
    SetUnlessEmpty(CURLOPT_URL, target.base + request_.path);
    SetUnlessEmpty(CURLOPT_CAINFO, target.files.ca);
    if (!target.files.ca.empty()) Set(CURLOPT_CAPATH, nullptr);
    SetUnlessEmpty(CURLOPT_SSLCERT, target.files.cert);
    SetUnlessEmpty(CURLOPT_SSLKEY, target.files.key);
    // These caches are off, so that each new connection reads the certificate
    // files again.
    Set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
    Set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
    if (target.ignores_proxy) Set(CURLOPT_PROXY, "");
    // HTTP/2 is avoided, because after a timeout, libcurl would keep using the
    // silent connection.
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_MAXAGE_CONN, kIdleSecondsMax);
    Set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);  // The name may have moved.
    Set(CURLOPT_QUICK_EXIT, 1L);  // Does not wait for a stuck name look-up.
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_USERAGENT, "trivet");
  }

  void SetRequest() {
    for (const std::string& header : request_.headers)
      headers_ = curl_slist_append(headers_, header.c_str());
    Set(CURLOPT_HTTPHEADER, headers_);
    if (request_.is_cancelled != nullptr) {
      Set(CURLOPT_XFERINFODATA, this);
      Set(CURLOPT_XFERINFOFUNCTION, &IsCancelled);
      Set(CURLOPT_NOPROGRESS, 0L);
    }
    if (std::string_view(request_.method) == "GET") return;
    Set(CURLOPT_CUSTOMREQUEST, request_.method);
    Set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request_.body.size()));
    if (request_.body_delay == absl::ZeroDuration())
      return Set(CURLOPT_POSTFIELDS, request_.body.data());
    Set(CURLOPT_POST, 1L);
    Set(CURLOPT_READDATA, this);
    Set(CURLOPT_READFUNCTION, &SendLate);
  }

  // This opens the socket with SOCK_CLOEXEC, because child processes would
  // inherit libcurl's own sockets.
  static curl_socket_t OpenSocket(void* self, curlsocktype,
                                  curl_sockaddr* address) {
    static_cast<Transfer*>(self)->port_ = PortOfAddress(&address->addr);
    const int fd = socket(address->family, address->socktype | SOCK_CLOEXEC,
                          address->protocol);
    if (fd >= 0) KeepTcpAlive(fd);
    return fd;
  }

  static int OnConnected(void* self, char*, char*, int port, int) {
    static_cast<Transfer*>(self)->port_ = port;
    ++static_cast<Transfer*>(self)->sends_;
    return CURL_PREREQFUNC_OK;
  }

  static int IsCancelled(void* self, curl_off_t, curl_off_t, curl_off_t,
                         curl_off_t) {
    return *static_cast<Transfer*>(self)->request_.is_cancelled ? 1 : 0;
  }

  static size_t OnBody(char* data, size_t, size_t size, void* self) {
    std::string& body = static_cast<Transfer*>(self)->body_;
    if (body.size() + size > HttpReply::kBodySizeMax) return 0;
    body.append(data, size);
    return size;
  }

  // The pause follows the first byte, because libcurl 8 holds the headers back
  // until it has some of the body.
  static size_t SendLate(char* to, size_t, size_t size, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    const size_t sent = transfer.request_.body.size() - transfer.unsent_.size();
    if (sent == 1) PollLoop::Pause(transfer.request_.body_delay);
    size = transfer.unsent_.copy(to, sent == 0 ? 1 : size);
    transfer.unsent_.remove_prefix(size);
    return size;
  }

  std::string Header(const char* name) const {
    curl_header* header = nullptr;
    curl_easy_header(curl_, name, 0, CURLH_HEADER, -1, &header);
    return header == nullptr ? "" : header->value;
  }

  absl::Time TimeIn(const char* header) const {
    const time_t seconds = curl_getdate(Header(header).c_str(), nullptr);
    return seconds > 0 ? absl::FromTimeT(seconds) : absl::InfinitePast();
  }

  absl::Duration RetryAfter(long status) const {
    if (status != 429 && status != 503) return absl::ZeroDuration();
    int64_t seconds = 0;
    absl::Duration wait;
    if (absl::SimpleAtoi(Header("Retry-After"), &seconds)) {
      wait = absl::Seconds(seconds);
    } else if (TimeIn("Date") != absl::InfinitePast()) {
      wait = TimeIn("Retry-After") - TimeIn("Date");
    }
    return std::clamp(wait, absl::ZeroDuration(), kRetryAfterMax);
  }

  // Returns a hint if the request has used a proxy. Before version 8.7, libcurl
  // does not report that. But a connection to another port than the server's
  // proves that a proxy was used.
  std::string NoteOnProxy(CURLcode code, const HttpTarget& target) const {
    const std::string variable = ProxyVariableFor(target.base);
    const bool was_used = code == CURLE_COULDNT_RESOLVE_PROXY ||
                          (port_ != 0 && port_ != PortOfUrl(target.base));
    if (variable.empty() || !was_used) return "";
    return absl::StrCat("; the request used the proxy in ", variable,
                        ", so check that proxy, or add the host to no_proxy");
  }

  absl::Status ErrorOf(CURLcode code, const HttpTarget& target) const {
    const std::string text =
        absl::StrCat(error_[0] != '\0' ? error_ : curl_easy_strerror(code),
                     NoteOnProxy(code, target));
    const auto permanent = [&](const char* advice) {
      return Permanent(absl::UnavailableError(text + advice));
    };
    if (code == CURLE_WRITE_ERROR) {
      return absl::DataLossError(
          "the reply has more than 4 MiB, the limit; trivet did not write it");
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION)
      return permanent("; set ca to the authority that signed the certificate");
    if (code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY)
      return permanent("; the server does not speak HTTP; check the address");
    if (absl::StrContains(text, "wrong version number"))
      return permanent("; the server does not speak TLS; check the scheme");
    const bool is_unreachable =
        code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST;
    if (is_unreachable && !target.is_address_trusted)
      return permanent("; check the address, or set wait_for_server");
    // This error is permanent only before the first connection. Later, it may
    // just mean that the certificate files are being updated.
    if (code == CURLE_SSL_CERTPROBLEM && !target.is_address_trusted)
      return permanent("; check cert and key");
    return absl::UnavailableError(text);
  }

  CURL* const curl_;
  const HttpRequest& request_;
  std::string_view unsent_;
  curl_slist* headers_ = nullptr;
  char error_[CURL_ERROR_SIZE] = {};
  int sends_ = 0;
  // The port of the latest connection or attempt, or 0 if there was none.
  int port_ = 0;
  std::string body_;
};

}  // namespace

absl::Status HttpTarget::Prepare(const std::string& options) {
  // libcurl is never cleaned up, because a store in a static variable may use
  // it until the process ends.
  static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (started != CURLE_OK)
    return absl::InternalError(curl_easy_strerror(started));
  ignores_proxy = ignores_proxy || IsOnThisMachine(base);
  absl::Status status =
      CheckFields(options.c_str(),
                  {files.Read().status(),
                   CheckDuration("answer_timeout", answer_timeout,
                                 absl::Milliseconds(1), absl::Minutes(1))});
  status.Update(files.Check(options, absl::StartsWith(base, "https:")));
  return status.ok() ? MoveToBackground(&log) : status;
}

absl::Status CheckHttpOrigin(const char* option, const std::string& url) {
  absl::string_view rest = url;
  const auto is_of_host = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           absl::StrContains("-._:[]", c);
  };
  const bool has_scheme = absl::ConsumePrefix(&rest, "https://") ||
                          absl::ConsumePrefix(&rest, "http://");
  if (has_scheme && !rest.empty() &&
      std::all_of(rest.begin(), rest.end(), is_of_host))
    return absl::OkStatus();
  return InvalidValue(option, Quoted(WithoutCredentials(url)),
                      "https://HOST[:PORT] or http://HOST[:PORT]");
}

absl::Status HttpError(int status, const std::string& detail) {
  const std::string text = absl::StrCat("HTTP ", status, ": ", detail);
  if (status == 401) return absl::UnauthenticatedError(text);
  if (status == 403) return absl::PermissionDeniedError(text);
  if (status == 404) return Permanent(absl::NotFoundError(text));
  if (status == 501) return absl::UnimplementedError(text);
  const bool passes = status >= 500 || status == 307 || status == 408 ||
                      status == 409 || status == 429;
  return passes ? absl::UnavailableError(text)
                : absl::InvalidArgumentError(text);
}

absl::Status RedirectError(const HttpReply& reply) {
  // The URL's query is left out of the message, because it can hold a
  // signature.
  const std::string target =
      WithoutCredentials(reply.location.substr(0, reply.location.find('?')));
  return HttpError(
      reply.status,
      absl::StrCat(
          "the server redirects",
          target.empty() ? "" : " to " + Quoted(target, 200),
          ", and trivet follows no redirect; use the store's own address"));
}

std::string PercentEncoded(const std::string& text) {
  const std::unique_ptr<char, void (*)(void*)> escaped(
      curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())),
      &curl_free);
  return escaped == nullptr ? "" : escaped.get();
}

bool FitsHttpHeader(const std::string& text) {
  return std::all_of(text.begin(), text.end(), absl::ascii_isgraph);
}

HttpClient::HttpClient(std::shared_ptr<const HttpTarget> target)
    : target_(std::move(target)),
      timeout_(target_->answer_timeout),
      curl_(nullptr, &curl_easy_cleanup) {}

// A request can safely be repeated after a 429, because the server has not
// acted on it.
absl::StatusOr<HttpReply> HttpClient::Send(const HttpRequest& request) {
  absl::StatusOr<HttpReply> reply = SendOnce(request);
  const bool repeats = reply.ok() && reply->status == 429 &&
                       !reply->was_repeated &&
                       reply->retry_after > absl::ZeroDuration() &&
                       reply->retry_after <= kPauseInLaneMax;
  return repeats ? SendOnce(request) : reply;
}

absl::StatusOr<HttpReply> HttpClient::SendOnce(const HttpRequest& request) {
  if (curl_ == nullptr) curl_.reset(curl_easy_init());
  if (curl_ == nullptr) return absl::ResourceExhaustedError("libcurl failed");
  const absl::Duration pause = PauseLeft();
  if (pause > kPauseInLaneMax) {
    return absl::UnavailableError(absl::StrCat(
        "the server is overloaded, and its Retry-After ends in ",
        absl::FormatDuration(absl::Ceil(pause, absl::Seconds(1)))));
  }
  if (pause > absl::ZeroDuration()) {
    PollLoop::Pause(pause);
    ProgressCounter::AddForThisThread();
  }
  absl::StatusOr<HttpReply> reply =
      Transfer(curl_.get(), request)
          .Run(*target_, timeout_.At(PollLoop::Now()));
  Report(reply.status());
  if (reply.ok() && reply->retry_after > absl::ZeroDuration())
    StartPause(reply->retry_after);
  if (!reply.ok()) {
    timeout_.OnConnectionLost(PollLoop::Now());
  } else if (reply->status == kPreconditionFailed || reply->status == 401 ||
             reply->status >= 500) {
    // The connection is closed, because MinIO closes it after a 412 without
    // saying so. After a 401 or 5xx, a new connection may use a newer
    // certificate or reach a healthier server.
    curl_ = nullptr;
  }
  return reply;
}

// An urgent request's pause is limited. A renewal that obeyed a long
// Retry-After would lose its lease, although the server may have recovered.
absl::Duration HttpClient::PauseLeft() const {
  const int64_t now = NanosOf(PollLoop::Now());
  if (!urgent_limit_.has_value())
    return absl::Nanoseconds(target_->paused_until - now);
  return std::min(
      absl::Nanoseconds(target_->urgent_paused_until - now),
      absl::Nanoseconds(target_->urgent_paused_since - now) + *urgent_limit_);
}

void HttpClient::StartPause(absl::Duration retry_after) {
  const MonotonicTime now = PollLoop::Now();
  if (urgent_limit_.has_value()) {
    target_->urgent_paused_since = NanosOf(now);
    target_->urgent_paused_until = NanosOf(now + retry_after);
  } else {
    target_->paused_until = NanosOf(now + retry_after);
  }
}

HttpClient::Urgency::Urgency(HttpClient* client, absl::Duration limit)
    : client_(client) {
  client->urgent_limit_ = limit;
  client->timeout_.Shorten(limit, PollLoop::Now());
}

// Logs only changes, such as the first reply or the first error after a reply.
void HttpClient::Report(const absl::Status& status) {
  const absl::Status before = std::exchange(logged_, status);
  if (target_->log == nullptr || before.code() == status.code()) return;
  using Kind = ConnectionEvent::Kind;
  const Kind kind = status.ok()   ? Kind::kConnected
                    : before.ok() ? Kind::kConnectionLost
                                  : Kind::kServerSkipped;
  target_->log({kind, absl::StrCat(target_->name, ": ",
                                   status.ok() ? "connected to the server"
                                               : status.message())});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/aws_credentials.h"

#include <sys/poll.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/adapters/s3/aws_profile.h"
#include "src/adapters/s3/shell_output.h"
#include "src/adapters/s3/xml_field.h"
#include "src/internal/mutex.h"
#include "src/internal/progress_counter.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/background_call.h"
#include "src/io/credentials.h"
#include "src/io/http_client.h"
#include "src/io/poll_loop.h"
#include "src/store/lanes.h"
#include "src/store/object_session.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr absl::Duration kFetchTimeout = absl::Seconds(10);

struct Fetched {
  S3Credentials credentials;
  absl::Duration lifetime;
};
using Flag = std::atomic<bool>;
using Fetch = std::function<absl::StatusOr<Fetched>(const Flag& is_cancelled)>;

// Returns the string `name` of a reply, or "". The token service replies with
// XML, and the other sources with JSON.
std::string FieldOf(const std::string& text, const std::string& name) {
  const auto json =
      nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) return XmlField(text, name);
  const auto field = json.find(name);
  if (field == json.end() || !field->is_string()) return "";
  return field->get<std::string>();
}

// `now` is the issuer's time, if it is known. Errors never show `text`.
absl::StatusOr<Fetched> ParseFetched(const std::string& text, absl::Time now) {
  Fetched fetched = {
      {FieldOf(text, "AccessKeyId"), FieldOf(text, "SecretAccessKey"),
       FieldOf(text,
               FieldOf(text, "Token").empty() ? "SessionToken" : "Token")},
      absl::InfiniteDuration()};
  if (fetched.credentials.access_key_id.empty()) {
    return absl::UnauthenticatedError(
        "its answer has no AccessKeyId, or is not valid JSON or XML");
  }
  const std::string expiration = FieldOf(text, "Expiration");
  if (expiration.empty()) return fetched;
  absl::Time end;
  const std::string strict = absl::StrReplaceAll(
      expiration, {{" UTC", "Z"}, {"UTC", "Z"}, {" +", "+"}, {" ", "T"}});
  if (!absl::ParseTime(absl::RFC3339_full, strict, &end, nullptr))
    return absl::UnauthenticatedError("its Expiration is " +
                                      Quoted(expiration) + "; use RFC 3339");
  fetched.lifetime = end - (now == absl::InfinitePast() ? absl::Now() : now);
  return fetched;
}

absl::StatusOr<Fetched> FetchFrom(
    const std::shared_ptr<const HttpTarget>& target, HttpRequest request,
    const Flag& is_cancelled) {
  request.is_cancelled = &is_cancelled;
  const absl::StatusOr<HttpReply> reply = HttpClient(target).Send(request);
  if (!reply.ok()) return reply.status();
  if (reply->status == 200) return ParseFetched(reply->body, reply->date);
  const std::string& body = reply->body;
  const std::string code = FieldOf(body, "Code") + FieldOf(body, "code");
  std::string message = FieldOf(body, "Message") + FieldOf(body, "message");
  if (body.find_first_of("<{") == std::string::npos)  // It is plain text.
    message = std::string(absl::StripAsciiWhitespace(body));
  if (!code.empty()) message = absl::StrCat(code, ": ", message);
  const absl::Status error =
      HttpError(reply->status, absl::CHexEscape(message.substr(0, 300)));
  const bool passes = absl::IsUnavailable(error) || code == "Throttling" ||
                      code == "IDPCommunicationError";
  return passes ? absl::UnavailableError(error.message())
                : absl::UnauthenticatedError(error.message());
}

absl::StatusOr<Fetched> RunProcess(const std::string& command,
                                   const Flag& is_cancelled) {
  const auto output = ShellOutput(command, 2 * kFetchTimeout, is_cancelled);
  if (output.ok()) return ParseFetched(*output, absl::InfinitePast());
  if (!absl::IsUnknown(output.status())) return output.status();
  return absl::UnauthenticatedError(output.status().message());
}

// Renews the credentials after half of their lifetime, and serves the current
// ones during the renewal.
class CredentialCache {
 public:
  CredentialCache(std::string source, Fetch fetch)
      : source_(std::move(source)), fetch_(std::move(fetch)) {}
  ~CredentialCache() { is_cancelled_ = true; }

  absl::StatusOr<S3Credentials> Get() {
    const MutexLock lock(&mu_);
    if (std::exchange(were_credentials_refused, false))
      fetch_at_ = std::min(fetch_at_, began_ + absl::Seconds(2));
    if (call_ == nullptr && PollLoop::Now() >= fetch_at_) {
      began_ = PollLoop::Now();
      call_ = std::make_unique<Call>("cannot fetch credentials",
                                     Call::OnDestroy::kWait,
                                     [this] { return fetch_(is_cancelled_); });
    }
    const LaneSignals* const lane = signals_of_this_lane;
    // Waiting counts as progress, because the fetch has a timeout of its own.
    while (call_ != nullptr && PollLoop::Now() >= valid_until_ &&
           !call_->result().has_value()) {
      if (lane != nullptr && lane->is_closing)
        return absl::UnavailableError("the store is being destroyed");
      PollLoop::Block(
          {call_->fd(), POLLIN, PollLoop::Now() + absl::Milliseconds(100)});
      if (lane != nullptr && lane->releases == 0)
        ProgressCounter::AddForThisThread();
    }
    if (call_ != nullptr) Collect();
    if (PollLoop::Now() < valid_until_) return credentials_;
    return WithContext(source_, error_);
  }

 private:
  using Call = BackgroundCall<Fetched>;

  void Collect() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const std::optional<Call::Result> result = call_->result();
    if (!result.has_value()) return;
    call_ = nullptr;
    fetch_at_ = PollLoop::Now() + absl::Seconds(1);
    error_ = result->status();
    if (!result->ok()) return;
    error_ = absl::UnauthenticatedError(
        "its credentials have expired; check this machine's clock");
    credentials_ = (*result)->credentials;
    valid_until_ = began_ + (*result)->lifetime;
    fetch_at_ = std::max(fetch_at_, began_ + (*result)->lifetime / 2);
  }

  const std::string source_;
  const Fetch fetch_;
  Flag is_cancelled_{false};
  Mutex mu_;
  std::unique_ptr<Call> call_ ABSL_GUARDED_BY(mu_);
  S3Credentials credentials_ ABSL_GUARDED_BY(mu_);
  absl::Status error_ ABSL_GUARDED_BY(mu_);  // Once they are no longer valid.
  MonotonicTime began_ ABSL_GUARDED_BY(mu_);
  MonotonicTime fetch_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
  MonotonicTime valid_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
};

S3CredentialsFunction Cached(std::string source, Fetch fetch) {
  return [cache = std::make_shared<CredentialCache>(
              std::move(source), std::move(fetch))] { return cache->Get(); };
}

absl::StatusOr<std::shared_ptr<HttpTarget>> TargetAt(const char* option,
                                                     const std::string& url,
                                                     const std::string& ca) {
  const size_t path = url.find('/', url.find("//") + 2);
  absl::Status valid = CheckHttpOrigin(option, url.substr(0, path));
  if (!valid.ok()) return valid;
  auto target = std::make_shared<HttpTarget>();
  target->base = url;
  if (absl::StartsWith(url, "https:")) target->files.ca = ca;
  target->answer_timeout = kFetchTimeout;
  target->is_address_trusted = true;  // An agent may start after the pod.
  valid = target->Prepare(option);
  if (!valid.ok()) return valid;
  return target;
}

// The kubelet replaces the file, so each fetch reads it.
absl::StatusOr<std::string> ReadToken(const std::string& file) {
  absl::StatusOr<std::string> token = ReadCredentialLine("the token", file);
  if (!token.ok()) return absl::UnauthenticatedError(token.status().message());
  return token;
}

absl::StatusOr<S3CredentialsFunction> WebIdentity(const S3Options& options,
                                                  const std::string& file,
                                                  const std::string& role,
                                                  const std::string& session) {
  std::string url = Environment("AWS_ENDPOINT_URL_STS");
  if (url.empty()) url = Environment("AWS_ENDPOINT_URL");
  // Amazon's STS is the default only for Amazon S3. Another store must not get
  // a token that is meant for Amazon, and Amazon must not get a token that is
  // meant for another store.
  if (url.empty() && (options.endpoint.empty() ||
                      absl::EndsWith(options.endpoint, ".amazonaws.com")))
    url = absl::StrCat("https://sts.", options.region, ".amazonaws.com");
  if (url.empty()) {
    return absl::InvalidArgumentError(
        "with an endpoint, AWS_WEB_IDENTITY_TOKEN_FILE needs "
        "AWS_ENDPOINT_URL_STS, the address of the token service");
  }
  const auto target = TargetAt("AWS_ENDPOINT_URL_STS", url,
                               absl::EndsWith(url, ".amazonaws.com")
                                   ? Environment("AWS_CA_BUNDLE")
                                   : options.ca_file);
  if (!target.ok()) return target.status();
  const std::string form = absl::StrCat(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15",
      role.empty() ? "" : "&RoleArn=", PercentEncoded(role),
      "&RoleSessionName=", PercentEncoded(session.empty() ? "trivet" : session),
      "&WebIdentityToken=");
  return Cached("the web identity at " + url,
                [target = *target, form,
                 file](const Flag& stop) -> absl::StatusOr<Fetched> {
                  const absl::StatusOr<std::string> token = ReadToken(file);
                  if (!token.ok()) return token.status();
                  return FetchFrom(target,
                                   {"POST", "", form + PercentEncoded(*token)},
                                   stop);
                });
}

absl::StatusOr<S3CredentialsFunction> Container(const std::string& url) {
  const auto target = TargetAt("AWS_CONTAINER_CREDENTIALS_FULL_URI", url, "");
  if (!target.ok()) return target.status();
  (*target)->ignores_proxy = true;
  return Cached(
      "the container's credentials endpoint",
      [target = *target,
       file = Environment("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
       fixed = Environment("AWS_CONTAINER_AUTHORIZATION_TOKEN")](
          const Flag& stop) -> absl::StatusOr<Fetched> {
        const absl::StatusOr<std::string> token =
            file.empty() ? fixed : ReadToken(file);
        if (!token.ok()) return token.status();
        if (token->find_first_of("\r\n") != std::string::npos)
          return absl::UnauthenticatedError("the token has a line break");
        return FetchFrom(target, {"GET", "", "", {"Authorization: " + *token}},
                         stop);
      });
}

}  // namespace

absl::StatusOr<S3CredentialsFunction> FindTemporaryCredentials(
    const S3Options& options, AwsProfile profile, bool reads_environment) {
  if (const std::string file = profile["web_identity_token_file"];
      !file.empty())
    return WebIdentity(options, file, profile["role_arn"],
                       profile["role_session_name"]);
  // Falling back to a later source would use a different identity from the one
  // that the profile names.
  if (!(profile["role_arn"] + profile["sso_session"] + profile["sso_start_url"])
           .empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the profile ", Quoted(options.profile),
                     " assumes a role or uses SSO; use another profile with "
                     "`credential_process = aws configure export-credentials "
                     "--profile NAME`"));
  }
  if (const std::string command = profile["credential_process"];
      !command.empty())
    return Cached("credential_process", [command](const Flag& stop) {
      return RunProcess(command, stop);
    });
  if (!reads_environment) return nullptr;
  if (const std::string file = Environment("AWS_WEB_IDENTITY_TOKEN_FILE");
      !file.empty())
    return WebIdentity(options, file, Environment("AWS_ROLE_ARN"),
                       Environment("AWS_ROLE_SESSION_NAME"));
  if (const std::string url = Environment("AWS_CONTAINER_CREDENTIALS_FULL_URI");
      !url.empty())
    return Container(url);
  if (Environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").empty())
    return nullptr;
  return absl::InvalidArgumentError(
      "trivet has no built-in address for "
      "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI; put the whole URL into "
      "AWS_CONTAINER_CREDENTIALS_FULL_URI");
}

absl::Time SigningTime() { return absl::Now(); }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

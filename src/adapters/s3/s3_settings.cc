// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_settings.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/http_client.h"
#include "src/store/object_session.h"
#include "trivet/adapters/s3/s3_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

void FillIn(std::string* option, std::initializer_list<std::string> defaults) {
  for (const std::string& value : defaults) {
    if (option->empty()) *option = value;
  }
}

// libcurl 7.88 signs a path as it is, so no part of one may need escaping.
bool IsPathSegment(const std::string& text) {
  return !text.empty() && text[0] != '.' &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
         });
}

absl::Status CheckPlace(const S3Options& options) {
  const std::string allowed = "letters, digits, '-', '_' and '.'";
  if (!IsPathSegment(options.bucket) || options.bucket.size() > 255)
    return InvalidValue("bucket", Quoted(options.bucket), allowed);
  const std::vector<std::string> parts = absl::StrSplit(options.prefix, '/');
  if (!options.prefix.empty() &&
      !std::all_of(parts.begin(), parts.end(), IsPathSegment)) {
    return InvalidValue("prefix", Quoted(options.prefix),
                        "names of " + allowed + ", with one '/' between them");
  }
  if (!IsPathSegment(options.region)) {
    return InvalidValue("region", Quoted(options.region),
                        "a name such as eu-west-1; or set an endpoint");
  }
  if (options.endpoint.empty()) return absl::OkStatus();
  return CheckHttpOrigin("endpoint", options.endpoint);
}

absl::Status ChooseCredentials(S3Options* options) {
  S3Credentials& own = options->credentials;
  const int sources = !(own.access_key_id + own.secret_access_key).empty() +
                      !options->credentials_file.empty() +
                      (options->credentials_function != nullptr);
  if (sources > 1) {
    return absl::InvalidArgumentError(
        "S3Options has several of credentials, credentials_file and "
        "credentials_function; set one");
  }
  if (options->credentials_function != nullptr) return absl::OkStatus();
  const bool has_profile = !options->profile.empty();
  if (sources == 0 && !has_profile) {
    own = {Environment("AWS_ACCESS_KEY_ID"),
           Environment("AWS_SECRET_ACCESS_KEY"),
           Environment("AWS_SESSION_TOKEN")};
  }
  const bool uses_default_file = sources == 0 && own.access_key_id.empty();
  if (uses_default_file) {
    FillIn(&options->credentials_file,
           {Environment("AWS_SHARED_CREDENTIALS_FILE"),
            Environment("HOME") + "/.aws/credentials"});
  }
  FillIn(&options->profile, {Environment("AWS_PROFILE"), "default"});
  const absl::Status loaded = LoadS3Credentials(*options).status();
  if (loaded.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(uses_default_file && !has_profile
                       ? "S3 has no credentials; set AWS_ACCESS_KEY_ID and "
                         "AWS_SECRET_ACCESS_KEY, or credentials_file: "
                       : "S3Options: ",
                   loaded.message()));
}

// Reads one section of a file in the format of ~/.aws/credentials.
absl::StatusOr<S3Credentials> ReadProfile(const S3Options& options) {
  const auto text =
      ReadCredentialFile("credentials_file", options.credentials_file);
  if (!text.ok()) return text.status();
  std::map<std::string, std::string> fields;
  bool is_inside = false;
  for (absl::string_view line :
       absl::StrSplit(*text, absl::ByAnyChar("\r\n"))) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::StartsWith(line, "["))
      is_inside = absl::StartsWith(line, "[" + options.profile + "]");
    if (!is_inside) continue;
    const std::pair<absl::string_view, absl::string_view> field =
        absl::StrSplit(line, absl::MaxSplits('=', 1));
    fields[absl::AsciiStrToLower(absl::StripAsciiWhitespace(field.first))] =
        std::string(absl::StripAsciiWhitespace(field.second));
  }
  if (fields["aws_access_key_id"].empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "credentials_file ", Quoted(options.credentials_file, 512),
        " has no aws_access_key_id in the profile ", Quoted(options.profile)));
  }
  return S3Credentials{fields["aws_access_key_id"],
                       fields["aws_secret_access_key"],
                       fields["aws_session_token"]};
}

}  // namespace

absl::StatusOr<S3Options> CompleteS3Options(S3Options options) {
  FillIn(&options.endpoint,
         {Environment("AWS_ENDPOINT_URL_S3"), Environment("AWS_ENDPOINT_URL")});
  FillIn(&options.region,
         {Environment("AWS_REGION"), Environment("AWS_DEFAULT_REGION"),
          options.endpoint.empty() ? "" : "us-east-1"});
  options.endpoint = std::string(absl::StripSuffix(options.endpoint, "/"));
  options.prefix = std::string(absl::StripSuffix(options.prefix, "/"));
  absl::Status status = CheckFields(
      "S3Options",
      {CheckPlace(options), CheckSize("prefix", options.prefix, 0, 512),
       CheckDuration("clock_skew", options.clock_skew, absl::ZeroDuration(),
                     absl::InfiniteDuration())});
  status.Update(ChooseCredentials(&options));
  if (!status.ok()) return status;
  return options;
}

std::string BucketUrl(const S3Options& options) {
  if (!options.endpoint.empty()) return options.endpoint + "/" + options.bucket;
  const std::string host = "s3." + options.region + ".amazonaws.com";
  // Amazon's wildcard certificate does not cover a bucket with a dot.
  if (absl::StrContains(options.bucket, '.'))
    return absl::StrCat("https://", host, "/", options.bucket);
  return absl::StrCat("https://", options.bucket, ".", host);
}

absl::StatusOr<S3Credentials> LoadS3Credentials(const S3Options& options) {
  absl::StatusOr<S3Credentials> loaded = options.credentials;
  if (options.credentials_function != nullptr) {
    loaded = options.credentials_function();
    if (!loaded.ok())
      return WithContext("credentials_function", loaded.status());
  } else if (!options.credentials_file.empty()) {
    loaded = ReadProfile(options);
    // The file may be in the middle of an update.
    if (!loaded.ok()) return absl::UnavailableError(loaded.status().message());
  }
  if (loaded->access_key_id.empty() || loaded->secret_access_key.empty() ||
      !FitsHttpHeader(loaded->access_key_id + loaded->secret_access_key +
                      loaded->session_token)) {
    return absl::UnauthenticatedError(
        "the credentials need an access key id and a secret access key, "
        "without spaces or line breaks");
  }
  return loaded;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

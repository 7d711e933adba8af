// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_settings.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/adapters/s3/aws_credentials.h"
#include "src/adapters/s3/aws_profile.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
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

bool ConsistsOf(const std::string& text, const char* signs) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           absl::StrContains(signs, c);
  });
}

// Whether `text` needs no escaping in a host name or a path.
bool IsPathSegment(const std::string& text) {
  return ConsistsOf(text, "-_.") && text[0] != '.';
}

// None of these characters needs escaping in XML.
bool IsPath(const std::string& path, const char* signs) {
  const std::vector<std::string> parts = absl::StrSplit(path, '/');
  return std::all_of(parts.begin(), parts.end(), [&](const std::string& part) {
    return ConsistsOf(part, signs) && part != "." && part != "..";
  });
}

absl::Status CheckEndpoint(const S3Options& options) {
  const std::string& url = options.endpoint;
  const size_t slash = url.find('/', url.find("//") + 2);
  absl::Status origin = CheckHttpOrigin("endpoint", url.substr(0, slash));
  if (!origin.ok() || slash == url.npos) return origin;
  const std::string path = url.substr(slash + 1);
  if (IsPath(path, "-_.") && path != options.bucket) return origin;
  return InvalidValue("endpoint", Quoted(url.substr(0, url.find('?'))),
                      "the server's address, without the bucket or a query");
}

absl::Status CheckEncryption(const S3Options& options) {
  const std::string& mode = options.server_side_encryption;
  const bool uses_kms = mode == "aws:kms" || mode == "aws:kms:dsse";
  if (!uses_kms &&
      (!options.kms_key_id.empty() || (!mode.empty() && mode != "AES256"))) {
    return InvalidValue(
        "server_side_encryption", Quoted(mode),
        "aws:kms, aws:kms:dsse, or without a kms_key_id AES256");
  }
  if (FitsHttpHeader(options.kms_key_id)) return absl::OkStatus();
  return InvalidValue("kms_key_id", Quoted(options.kms_key_id),
                      "an id, alias or ARN");
}

absl::Status CheckPlace(const S3Options& options) {
  const std::string allowed = "letters, digits, '-', '_' and '.'";
  if (!IsPathSegment(options.bucket) || options.bucket.size() > 255)
    return InvalidValue("bucket", Quoted(options.bucket), allowed);
  if (!options.prefix.empty() && !IsPath(options.prefix, "-_.=+,:@~!()")) {
    return InvalidValue("prefix", Quoted(options.prefix),
                        "names of letters, digits and \"-_.=+,:@~!()\", with "
                        "one '/' between them");
  }
  if (!IsPathSegment(options.region)) {
    return InvalidValue("region", Quoted(options.region),
                        "a name such as eu-west-1; or set an endpoint");
  }
  if (options.endpoint.empty()) return absl::OkStatus();
  return CheckEndpoint(options);
}

std::string DefaultFile(const char* variable, const char* name) {
  const std::string path = Environment(variable);
  // "~/" is expanded here, because no shell expands it in a variable that a
  // crontab or a manifest sets.
  if (absl::StartsWith(path, "~/")) return Environment("HOME") + path.substr(1);
  return path.empty() ? Environment("HOME") + "/.aws/" + name : path;
}

std::string ProfileName(const S3Options& options) {
  std::string name = options.profile;
  FillIn(&name, {Environment("AWS_PROFILE"), "default"});
  return name;
}

// For a profile that has no keys in the file of credentials. Returns whether it
// found a source. `is_named`: the options name the profile or its file.
absl::StatusOr<bool> ChooseLaterSource(S3Options* options, AwsProfile config,
                                       bool is_named) {
  AwsProfile profile =
      ReadAwsProfile("credentials_file", options->credentials_file,
                     options->profile)
          .value_or(AwsProfile());
  if (!profile["aws_access_key_id"].empty()) return false;
  const bool has_keys = !config["aws_access_key_id"].empty();
  profile.merge(config);
  // A mistyped profile must not lead to the environment's identity.
  const bool exists =
      options->profile == "default" ||
      std::any_of(profile.begin(), profile.end(),
                  [](const auto& field) { return !field.second.empty(); });
  auto function = FindTemporaryCredentials(*options, profile,
                                           !is_named && !has_keys && exists);
  if (!function.ok()) return function.status();
  if (*function == nullptr && !has_keys) return false;
  options->credentials_function = *std::move(function);
  options->credentials_file = options->credentials_function != nullptr
                                  ? ""
                                  : DefaultFile("AWS_CONFIG_FILE", "config");
  return true;
}

absl::Status ChooseCredentials(S3Options* options, const AwsProfile& config) {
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
    options->credentials_file =
        DefaultFile("AWS_SHARED_CREDENTIALS_FILE", "credentials");
  }
  options->profile = ProfileName(*options);
  const absl::Status loaded = LoadS3Credentials(*options).status();
  if (loaded.ok()) return absl::OkStatus();
  if (!options->credentials_file.empty()) {
    const absl::StatusOr<bool> found =
        ChooseLaterSource(options, uses_default_file ? config : AwsProfile(),
                          has_profile || !uses_default_file);
    if (!found.ok() || *found) return found.status();
  }
  if (uses_default_file && options->profile != "default") {
    return absl::InvalidArgumentError(absl::StrCat(
        "S3 has no credentials in the profile ", Quoted(options->profile),
        "; check that name, and its section in ",
        Quoted(DefaultFile("AWS_CONFIG_FILE", "config"), 512), ": ",
        loaded.message()));
  }
  return absl::InvalidArgumentError(
      absl::StrCat(uses_default_file && !has_profile
                       ? "S3 has no credentials; set AWS_ACCESS_KEY_ID and "
                         "AWS_SECRET_ACCESS_KEY, or credentials_file: "
                       : "S3Options: ",
                   loaded.message()));
}

// Reads one section of a file in the format of ~/.aws/credentials.
absl::StatusOr<S3Credentials> ReadProfile(const S3Options& options) {
  auto profile = ReadAwsProfile("credentials_file", options.credentials_file,
                                options.profile);
  if (!profile.ok()) return profile.status();
  AwsProfile& fields = *profile;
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
  AwsProfile config = ReadAwsProfile("the AWS configuration",
                                     DefaultFile("AWS_CONFIG_FILE", "config"),
                                     ProfileName(options))
                          .value_or(AwsProfile());
  FillIn(&options.endpoint,
         {Environment("AWS_ENDPOINT_URL_S3"), Environment("AWS_ENDPOINT_URL")});
  FillIn(&options.region,
         {Environment("AWS_REGION"), Environment("AWS_DEFAULT_REGION"),
          options.endpoint.empty() ? config["region"] : ""});
  if (options.use_profile_endpoint) {
    FillIn(&options.endpoint,
           {config["s3.endpoint_url"], config["endpoint_url"]});
    if (options.endpoint.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("use_profile_endpoint is set, but the profile ",
                       Quoted(ProfileName(options)), " has no endpoint_url"));
    }
  }
  if (!options.endpoint.empty()) FillIn(&options.region, {"us-east-1"});
  if (!absl::StartsWith(options.endpoint, "http:"))
    FillIn(&options.ca_file,
           {Environment("AWS_CA_BUNDLE"), config["ca_bundle"]});
  options.endpoint = std::string(absl::StripSuffix(options.endpoint, "/"));
  options.prefix = std::string(absl::StripSuffix(options.prefix, "/"));
  absl::Status status = CheckFields(
      "S3Options",
      {CheckPlace(options), CheckEncryption(options),
       CheckSize("prefix", options.prefix, 0, 512),
       CheckDuration("clock_skew", options.clock_skew, absl::ZeroDuration(),
                     absl::InfiniteDuration())});
  if (status.ok()) status = ChooseCredentials(&options, config);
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
      return WithContext(options.profile.empty() ? "credentials_function"
                                                 : "cannot get credentials",
                         loaded.status());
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

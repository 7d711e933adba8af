// SPDX-License-Identifier: Apache-2.0
//
// S3Options: the bucket, its server and the credentials.

#ifndef TRIVET_ADAPTERS_S3_S3_OPTIONS_H_
#define TRIVET_ADAPTERS_S3_S3_OPTIONS_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The keys that sign a request.
struct S3Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token = {};  // Only for temporary credentials.
};

struct S3Options {
  // The bucket must exist. The names of trivet's objects start with `prefix`
  // and '/'. Both fields may contain letters, digits, '-', '_' and '.'. The
  // prefix has at most 512 bytes, and may also contain '/' and any of
  // "=+,:@~!()".
  std::string bucket;
  std::string prefix;

  // If empty, the region comes from the environment variable AWS_REGION or
  // AWS_DEFAULT_REGION. If neither variable is set, the region is us-east-1
  // when an endpoint is given. Without an endpoint, the region comes from the
  // AWS profile.
  std::string region;

  // The server, as "http[s]://HOST[:PORT][/PATH]". If empty, it comes from
  // AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL. If neither is set, trivet uses
  // Amazon S3 in `region`.
  std::string endpoint;

  // A PEM file with the trusted certificate authorities, read again for each
  // new connection. If empty, trivet uses AWS_CA_BUNDLE or the AWS profile's
  // ca_bundle. If neither is set, the system's authorities are trusted.
  std::string ca_file;

  // Set at most one of `credentials`, `credentials_file` and
  // `credentials_function`. If these three fields and `profile` are all unset,
  // trivet takes the credentials from the first available source below. Sources
  // 2 and 3 use the profile that AWS_PROFILE names, or else "default".
  // 1. AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.
  // 2. The keys in the file AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials.
  // 3. That profile's other settings, such as credential_process.
  // 4. A web identity token.
  // 5. A container's credentials endpoint.
  //
  // trivet does not ask the instance metadata service.
  //
  // Each request reads `credentials_file` or calls `credentials_function`, so
  // the function should cache its result. The function runs on trivet's
  // background threads, possibly on several at once, and may block briefly. If
  // it fails, the request fails with its error.
  S3Credentials credentials;
  std::string credentials_file;
  std::function<absl::StatusOr<S3Credentials>()> credentials_function = nullptr;

  // The AWS profile, which is a section of the credentials file. If empty,
  // trivet uses AWS_PROFILE, or "default" if that is not set.
  std::string profile;

  // How long a request may take, from 1 ms to 1 min. A request that renews a
  // lease also times out after max(250 ms, ttl / 8), so that it can be retried
  // before the lease expires.
  absl::Duration answer_timeout = absl::Seconds(2);

  // How far the servers' clocks may differ or jump. This margin applies when a
  // client takes a lock over from a dead holder. Normally, the client must
  // first see the lease stay unchanged for a whole ttl. The client's first
  // attempt skips that wait if the lease's last renewal is old enough by the
  // server's clock. The required age is ttl + `clock_skew` + 1 s. If
  // `clock_skew` is infinite, the server's clock never shortens the wait.
  absl::Duration clock_skew = absl::Minutes(1);

  // Says what a call that waits for a lock does if the server's port is closed
  // or its host name is unknown. If true, the call keeps retrying. If false,
  // the call fails at once, unless the client has reached the server before.
  bool wait_for_server = false;

  // Optional. Receives an event when the client loses its connection or
  // reconnects.
  ConnectionLog log = nullptr;

  // Set these if the bucket's policy demands encryption headers.
  // `server_side_encryption` is "AES256", "aws:kms" or "aws:kms:dsse". With the
  // last two values, `kms_key_id` may name the key.
  std::string server_side_encryption = {};
  std::string kms_key_id = {};

  // If true, trivet uses the AWS profile's endpoint_url, unless `endpoint` or
  // an environment variable names an endpoint.
  bool use_profile_endpoint = false;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_S3_S3_OPTIONS_H_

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
  // The bucket must exist. trivet writes below PREFIX/. Both may have letters,
  // digits, '-', '_' and '.'; the prefix, of at most 512 bytes, also '/' and
  // any of "=+,:@~!()".
  std::string bucket;
  std::string prefix;

  // If empty, AWS_REGION or AWS_DEFAULT_REGION; then us-east-1 with an
  // endpoint, and the profile's region without one.
  std::string region;

  // "http[s]://HOST[:PORT][/PATH]". If empty,
  // AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or else Amazon S3 in `region`.
  std::string endpoint;

  // A PEM file, read again for each new connection. If empty, AWS_CA_BUNDLE or
  // the profile's ca_bundle. Without any, the system's authorities are trusted.
  std::string ca_file;

  // Set at most one of these three. Without any, and without a `profile`,
  // trivet uses AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN;
  // or else the file AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials. After
  // these come the other settings of the profile, a web identity and a
  // container's endpoint. trivet has no built-in metadata address.
  //
  // Each request reads the file or calls the function, so let that cache. It
  // runs on the store's threads, several at once, and may block briefly. Its
  // errors become those of the requests.
  S3Credentials credentials;
  std::string credentials_file;
  std::function<absl::StatusOr<S3Credentials>()> credentials_function = nullptr;

  // The file's section. If empty, AWS_PROFILE or else "default".
  std::string profile;

  // How long a request may take, in 1 ms..1 min. A renewal waits for at most an
  // eighth of its ttl, or 250 ms if that is longer.
  absl::Duration answer_timeout = absl::Seconds(2);

  // How far the servers' clocks may differ or jump. A lease that was not
  // renewed for its ttl, this long and a second is taken over at the first try.
  // If infinite, a contender must watch a lease for its ttl.
  absl::Duration clock_skew = absl::Minutes(1);

  // Until the server has been reached once, a closed port or an unknown name
  // ends a wait at once. Set this to retry instead.
  bool wait_for_server = false;

  // Optional. Receives lost connections and reconnects.
  ConnectionLog log = nullptr;

  // For a bucket policy that demands encryption headers: "AES256", "aws:kms" or
  // "aws:kms:dsse", and for the last two optionally the key.
  std::string server_side_encryption = {};
  std::string kms_key_id = {};

  // Without another endpoint, use the profile's endpoint_url.
  bool use_profile_endpoint = false;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_S3_S3_OPTIONS_H_

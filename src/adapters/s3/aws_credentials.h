// SPDX-License-Identifier: Apache-2.0
//
// Temporary credentials from a web identity, a container's endpoint or a
// credential_process. They are renewed in the background before they expire.

#ifndef TRIVET_SRC_ADAPTERS_S3_AWS_CREDENTIALS_H_
#define TRIVET_SRC_ADAPTERS_S3_AWS_CREDENTIALS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/s3/aws_profile.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using S3CredentialsFunction = std::function<absl::StatusOr<S3Credentials>()>;

// Returns a thread-safe function for the first source that is set, or null.
// Contacts nothing. With `reads_environment`, the environment's sources
// follow those of `profile`. kInvalidArgument: the source cannot be used.
absl::StatusOr<S3CredentialsFunction> FindTemporaryCredentials(
    const S3Options& options, AwsProfile profile, bool reads_environment);

// Set when S3 refuses this thread's credentials. The next call of a function
// from FindTemporaryCredentials then fetches new ones.
inline thread_local bool were_credentials_refused = false;

// This host's time of day, which a signature must state.
absl::Time SigningTime();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_AWS_CREDENTIALS_H_

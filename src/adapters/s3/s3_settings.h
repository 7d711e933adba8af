// SPDX-License-Identifier: Apache-2.0
//
// Completes S3Options from the environment, and loads the credentials.

#ifndef TRIVET_SRC_ADAPTERS_S3_S3_SETTINGS_H_
#define TRIVET_SRC_ADAPTERS_S3_S3_SETTINGS_H_

#include <string>

#include "absl/status/statusor.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The result has a region and exactly one source of credentials. Its endpoint
// is empty for Amazon S3. kInvalidArgument: an option is invalid.
TRIVET_EXPORT absl::StatusOr<S3Options> CompleteS3Options(S3Options options);

// The URL of the bucket, without a slash at its end.
TRIVET_EXPORT std::string BucketUrl(const S3Options& options);

TRIVET_EXPORT absl::StatusOr<S3Credentials> LoadS3Credentials(
    const S3Options& options);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_S3_SETTINGS_H_

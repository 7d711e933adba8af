// SPDX-License-Identifier: Apache-2.0
//
// AWS Signature Version 4 for S3. libcurl 7.88 has its own, but it sorts a
// header wrongly if its name starts with another's, as the one for a KMS key.

#ifndef TRIVET_SRC_ADAPTERS_S3_AWS_SIGNATURE_H_
#define TRIVET_SRC_ADAPTERS_S3_AWS_SIGNATURE_H_

#include <string>

#include "absl/time/time.h"
#include "src/io/http_client.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Adds the headers that sign `request`, whose path follows the URL `base`.
// REQUIRES: its path is escaped as S3 does it, and its query is also sorted.
// Each header is "NAME: VALUE", with a name of its own and no spare spaces.
void SignForS3(const S3Credentials& credentials, const std::string& region,
               const std::string& base, absl::Time now, HttpRequest* request);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_AWS_SIGNATURE_H_

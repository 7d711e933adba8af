// SPDX-License-Identifier: Apache-2.0
//
// Reads a profile from files in the formats of ~/.aws/credentials and config.

#ifndef TRIVET_SRC_ADAPTERS_S3_AWS_PROFILE_H_
#define TRIVET_SRC_ADAPTERS_S3_AWS_PROFILE_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using AwsProfile = std::map<std::string, std::string>;  // Names in lower case.

// Returns the section [NAME] or [profile NAME], which may be empty. A nested
// setting has a name such as "s3.endpoint_url". `option` names the file in an
// error.
absl::StatusOr<AwsProfile> ReadAwsProfile(const char* option,
                                          const std::string& path,
                                          const std::string& name);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_AWS_PROFILE_H_

// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards status`.

#ifndef TRIVET_SRC_CLI_SHARDS_SHARDS_STATUS_H_
#define TRIVET_SRC_CLI_SHARDS_SHARDS_STATUS_H_

#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {

struct ShardsStatus {
  std::string url;
  std::string table = "shards";
  bool json = false;
};

absl::Status ShowShards(const ShardsStatus& command, std::ostream& out);

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_SHARDS_SHARDS_STATUS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Prints a ShardReport.

#ifndef TRIVET_SRC_CLI_SHARDS_REPORT_TEXT_H_
#define TRIVET_SRC_CLI_SHARDS_REPORT_TEXT_H_

#include <iosfwd>
#include <string>
#include <string_view>

#include "trivet/config.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

void PrintShardsJson(const ShardReport& report, std::ostream& out);
void PrintShardsText(const ShardReport& report, std::ostream& out);
void PrintLostShards(const ShardReport& report, std::ostream& out);

// Escapes what a terminal would not show. A note can quote any host's error.
std::string NoteText(std::string_view text);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_SHARDS_REPORT_TEXT_H_

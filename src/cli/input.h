// SPDX-License-Identifier: Apache-2.0
//
// Reads the tool's input files. The name "-" means standard input. Every error
// message starts with the file's name.

#ifndef TRIVET_SRC_CLI_INPUT_H_
#define TRIVET_SRC_CLI_INPUT_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Removes the byte-order mark that some editors put at the start of UTF-8.
void DropUtf8Mark(std::string* text);

// Reads a whole file. The limit keeps an endless device from exhausting memory.
constexpr size_t kInputSizeMax = size_t{256} << 20;
absl::StatusOr<std::string> ReadInput(const std::string& name);

// Calls `take` with each line of a file as it arrives, without the LF or CRLF.
// Empty lines count, but a final LF does not start a new line. Stops and
// returns OK when `take` returns false. Lines may have any bytes, but a UTF-8
// byte-order mark is dropped, and a file with the mark of UTF-16 is refused.
constexpr size_t kLineSizeMax = size_t{1} << 20;
absl::Status ReadLines(const std::string& name,
                       absl::FunctionRef<bool(std::string_view)> take);

// Returns `error` with "NAME: " before its message.
absl::Status PrefixError(const std::string& name, const absl::Status& error);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_INPUT_H_

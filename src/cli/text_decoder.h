// SPDX-License-Identifier: Apache-2.0
//
// TextDecoder turns a text file into UTF-8 as it is read. It drops a byte-order
// mark, and converts UTF-16 that has one. All other bytes pass unchanged.

#ifndef TRIVET_SRC_CLI_TEXT_DECODER_H_
#define TRIVET_SRC_CLI_TEXT_DECODER_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class TextDecoder {
 public:
  // Appends the next piece of the file to `text`. Fails with kInvalidArgument
  // if the file is UTF-32, or damaged UTF-16.
  absl::Status Feed(std::string_view bytes, std::string* text);

  // Call at the end of the file.
  absl::Status Finish(std::string* text);

 private:
  enum class Encoding { kUnknown, kBytes, kUtf16Le, kUtf16Be };

  absl::Status Detect(bool at_end);
  absl::Status Convert(std::string* text);

  Encoding encoding_ = Encoding::kUnknown;
  std::string pending_;  // Read, but not yet converted.
};

// Returns whether `text` starts like UTF-16 without a byte-order mark.
bool LooksLikeUtf16(std::string_view text);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TEXT_DECODER_H_

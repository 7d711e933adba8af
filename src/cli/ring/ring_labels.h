// SPDX-License-Identifier: Apache-2.0
//
// Shortens ids for a picture, and keeps the part in which they differ.
//
//   prod-eu-west-cache-01.example.internal:11211   ...eu-west-cache-01...
//   prod-eu-west-cache-02.example.internal:11211   ...eu-west-cache-02...

#ifndef TRIVET_SRC_CLI_RING_RING_LABELS_H_
#define TRIVET_SRC_CLI_RING_RING_LABELS_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Returns a printable label of at most `width` characters for each id. Labels
// that would still be equal end in a number. REQUIRES: width >= 16.
std::map<std::string, std::string> LabelsOf(const std::vector<std::string>& ids,
                                            size_t width);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_LABELS_H_

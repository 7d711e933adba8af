// SPDX-License-Identifier: Apache-2.0
//
// KeyPrinter prints each key's nodes on one line, as the keys arrive:
//
//   user:42 -> cache-2                  its owner
//   user:42 -> cache-2 cache-4          --replicas 2
//   user:42 -> cache-2 => cache-1       before and after a change
//
// The JSON format is one document, also with one line per key.

#ifndef TRIVET_SRC_CLI_RING_RING_KEYS_H_
#define TRIVET_SRC_CLI_RING_RING_KEYS_H_

#include <cstddef>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct KeyFormat {
  size_t replicas = 1;
  bool zones = false;  // Replicas are spread over zones.
  bool json = false;
  std::string hash_tag;  // Its two delimiters. Empty: hash the whole key.
};

class KeyPrinter {
 public:
  KeyPrinter(const HashRing& before, const std::optional<HashRing>& after,
             const KeyFormat& format, std::ostream& out);

  void Print(std::string_view key);
  void End();  // After the last key.

 private:
  struct PrintedRing {
    HashRing ring;
    std::vector<std::string> ids;  // As printed, in the order of ring.nodes().
  };

  // Returns a key or an id as it stands in the output.
  std::string Printed(std::string_view bytes) const;
  PrintedRing WithIds(const HashRing& ring) const;
  // Appends `prefix` and the key's nodes to line_.
  void AppendNodes(const char* prefix, const PrintedRing& printed,
                   std::string_view key);

  const KeyFormat format_;
  const PrintedRing before_;
  std::optional<PrintedRing> after_;
  std::ostream& out_;
  bool first_ = true;
  std::vector<const RingNode*> nodes_;
  std::string line_;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_KEYS_H_

// SPDX-License-Identifier: Apache-2.0
//
// NodeChecker finds nodes that are valid but probably not what the user meant.
// It sees the nodes of every file format, and those of --add and --reweight.

#ifndef TRIVET_SRC_CLI_RING_NODE_CHECKER_H_
#define TRIVET_SRC_CLI_RING_NODE_CHECKER_H_

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Returns a text for the user if the node's weight looks like its port, or "".
std::string PortDoubt(const RingNode& node);

// Whether `text` starts like a comment of a language other than a members file.
bool IsForeignComment(const std::string& text);

class NodeChecker {
 public:
  // Checks `node` by itself and against the nodes of earlier calls. Returns
  // texts for the user. Reports each kind of doubt once, until ForgetDoubts.
  std::vector<std::string> Check(const RingNode& node);
  void ForgetDoubts() { reported_.clear(); }

 private:
  // Returns an earlier zone that is another spelling of `zone`, or null.
  const std::string* OtherSpelling(const std::string& zone);

  bool is_first_ = true;
  std::set<std::string_view> reported_;
  std::map<std::string, std::string> zones_;  // By normalized spelling.
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_NODE_CHECKER_H_

// SPDX-License-Identifier: Apache-2.0
//
// Notices that a database among the sources is a copy of a participant's
// database. An audit of a copy shows losses that the participant does not have.

#ifndef TRIVET_SRC_CLI_TXN_TXN_COPIES_H_
#define TRIVET_SRC_CLI_TXN_TXN_COPIES_H_

#include <optional>
#include <string>

#include "src/cli/txn/txn_source.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct Original {
  std::string path;
  // False if the file is on another machine, or was moved.
  bool is_here = false;
};

// Returns the file on which the participant of `data` ran last, if `data` is
// another file with the same id.
std::optional<Original> OriginalOf(const TxnSources& sources,
                                   internal::ResourceData* data);

// Returns a message that says that `data` is a copy of `original`, and what to
// do about it.
std::string DescribeCopy(const internal::ResourceData& data,
                         const Original& original);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_COPIES_H_

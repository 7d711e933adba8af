// SPDX-License-Identifier: Apache-2.0
//
// NameLookup: one getaddrinfo call, on a thread of its own. It can take many
// seconds, and neither a renewal nor a destructor may wait for it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_NAME_LOOKUP_H_
#define TRIVET_SRC_IO_NAME_LOOKUP_H_

#include <vector>

#include "src/io/background_call.h"
#include "src/io/endpoint.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A result has at least one address. The error is kNotFound if the name does
// not exist, and kUnavailable if the look-up itself has failed.
class NameLookup : public BackgroundCall<std::vector<SocketAddress>> {
 public:
  explicit NameLookup(const Endpoint& endpoint);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_NAME_LOOKUP_H_

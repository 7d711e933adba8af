// SPDX-License-Identifier: Apache-2.0
//
// NameLookup: one getaddrinfo call, on a thread of its own. It can take many
// seconds, and neither a renewal nor a destructor may wait for it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_NET_NAME_LOOKUP_H_
#define TRIVET_SRC_ADAPTERS_NET_NAME_LOOKUP_H_

#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "src/adapters/common/background_thread.h"
#include "src/adapters/net/endpoint.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class NameLookup {
 public:
  // At least one address. kNotFound: the name does not exist. kUnavailable: the
  // look-up itself failed.
  using Result = absl::StatusOr<std::vector<SocketAddress>>;

  explicit NameLookup(const Endpoint& endpoint);
  ~NameLookup();
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;

  // nullopt while the look-up runs.
  std::optional<Result> result() const;

  // Becomes readable when a running look-up ends.
  int fd() const;

 private:
  struct State;
  const std::shared_ptr<State> state_;
  BackgroundThread thread_;
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_NET_NAME_LOOKUP_H_

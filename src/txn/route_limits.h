// SPDX-License-Identifier: Apache-2.0
//
// RouteLimits: finds out how large a payload the transport carries to each
// peer.
//
// Transport::CheckRoute answers only for one size, may be slow, and also
// refuses for other reasons than the size, such as a missing address. So the
// limit is searched once and then remembered for a short time, and a refusal
// counts as a limit only if an empty payload is accepted.
//
// Thread safety: thread-compatible. CheckSize is thread-safe.

#ifndef TRIVET_SRC_TXN_ROUTE_LIMITS_H_
#define TRIVET_SRC_TXN_ROUTE_LIMITS_H_

#include <cstddef>
#include <string>
#include <unordered_map>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_watch.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT RouteLimits {
 public:
  // The search for a limit ends at this size. Only an envelope with a single
  // message may be larger.
  static constexpr size_t kBatchBytesMax = size_t{256} << 10;
  static constexpr absl::Duration kKeepFor = absl::Seconds(1);

  struct Limit {
    size_t bytes = kBatchBytesMax;
    // If the transport refuses even an empty payload, `bytes` keeps its
    // previous value.
    bool refuses_all = false;
  };

  // Does not own `transport`, or `watch`, which may be null.
  RouteLimits(const Transport* transport, std::string from,
              const CallWatch* watch)
      : transport_(transport), from_(std::move(from)), watch_(watch) {}

  // Returns the limit for the address `to`. The result may have been cached for
  // up to kKeepFor.
  Limit Of(const std::string& to, MonotonicTime now);

  // Asks the transport whether it carries `size` bytes to `to`, without using
  // the cache.
  absl::Status Check(const std::string& to, size_t size) const;

  // Like Check, but returns an error only if `size` is its cause. The error
  // then names the size.
  absl::Status CheckSize(const std::string& to, size_t size) const;

 private:
  struct Known {
    Limit limit;
    MonotonicTime until = MonotonicTime::InfinitePast();
  };

  Limit Search(const std::string& to, size_t previous) const;

  const Transport* const transport_;
  const std::string from_;
  const CallWatch* const watch_;
  std::unordered_map<std::string, Known> known_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_ROUTE_LIMITS_H_

// SPDX-License-Identifier: Apache-2.0
//
// RequestLine: decides whose turn it is among the requests that have the same
// RunOptions::line, which usually names a row that they all need.
//
// A request may start a try only while it has one of the line's two *places*.
// With two places, one request holds the row while the next is ready to take
// it. But a request may be blocked by some other row, and the coordinator
// cannot see which row a try waits for. Two rules keep such requests from
// blocking the whole line:
//
// * A try that takes much longer than usual loses its place, and runs on.
// * The requests that have failed a try share one place.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REQUESTS_REQUEST_LINE_H_
#define TRIVET_SRC_TXN_REQUESTS_REQUEST_LINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RequestLine {
 public:
  // A request's number of failed tries, and the id of its call. The lower rank
  // is served first, so a request that has failed once passes those that keep
  // failing.
  using Rank = std::pair<uint32_t, uint64_t>;

  // `usual_try` is the assumed duration of a try, until a try of this line has
  // been answered.
  explicit RequestLine(absl::Duration usual_try) : usual_try_(usual_try) {}

  // Join and Leave count the line's requests, including those that neither wait
  // nor have a place at the moment.
  void Join() { ++requests_; }
  void Leave() { --requests_; }
  bool is_empty() const { return requests_ == 0; }

  // A request's rank must not change while it waits or has a place.
  void Wait(Rank rank) { waiting_.insert(rank); }
  void TakePlace(Rank rank) { placed_.insert(rank); }
  void StepAside(Rank rank);  // Ends the request's wait, or frees its place.
  size_t waiting() const { return waiting_.size(); }

  // Returns the call that may take a place now, if there is one.
  std::optional<uint64_t> Next() const;

  // The duration of the latest try that ended with a commit or a refusal.
  absl::Duration usual_try() const { return usual_try_; }
  void set_usual_try(absl::Duration took) { usual_try_ = took; }

  // How long a try keeps its place.
  absl::Duration Patience() const;

 private:
  size_t requests_ = 0;
  std::set<Rank> waiting_;
  std::set<Rank> placed_;
  absl::Duration usual_try_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_REQUEST_LINE_H_

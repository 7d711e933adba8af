// SPDX-License-Identifier: Apache-2.0
//
// RingAgreementChecker: checks that hosts whose hash rings have the same
// members agree on the owner of every key, regardless of the order of
// membership changes.
//
//   RingAgreementChecker agreement(&violations);
//   // whenever a host begins to use a ring:
//   agreement.Uses("cache-1", members, ring);
//
// The checker reports a violation under the name of the broken property:
//
//   Members      A ring has the members that it was built for.
//   Fingerprint  Rings with the same members have the same
//                HashRing::Fingerprint().
//   Owner        Rings with the same fingerprint have the same owner for every
//                token. The checker compares the rings with Diff, from
//                ring_diff.h. Each call of Uses also looks up a new sample of
//                tokens in the rings: random tokens, and the first and last
//                tokens of ranges that one member owns.
//
// All rings must be built with equal options. The checker cannot detect an
// error that all hosts share. To find such errors, compare the ring with
// another implementation, as trivet's own tests do.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_RING_AGREEMENT_CHECKER_H_
#define TRIVET_TESTING_RING_AGREEMENT_CHECKER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT RingAgreementChecker {
 public:
  explicit RingAgreementChecker(Violations* violations)
      : violations_(violations) {}

  // Records that `host` now uses `ring`, which it built for `members`. The
  // order of `members` does not matter.
  void Uses(std::string_view host, std::vector<RingNode> members,
            const HashRing& ring);

  // Like the overload above, but `members` is any string that uniquely
  // identifies the set of members. This overload does not check the Members
  // property.
  void Uses(std::string_view host, std::string_view members,
            const HashRing& ring);

 private:
  // The first ring that the checker has seen with a given set of members or a
  // given fingerprint. Later rings with the same members or fingerprint are
  // compared with this ring.
  struct Reference {
    std::string host;
    HashRing ring;
    // The ranges into which `ring` divides the tokens. The field `from` of each
    // entry names the range's owner, and `to` is unused.
    std::vector<RangeTransfer> owned;
  };
  void Compare(const Reference& reference, std::string_view host,
               const HashRing& ring);

  Violations* const violations_;
  std::map<std::string, Reference, std::less<>> by_members_;
  std::map<uint64_t, Reference> by_fingerprint_;
  uint64_t drawn_ = 0;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_RING_AGREEMENT_CHECKER_H_

// SPDX-License-Identifier: Apache-2.0
//
// Sibling: lets the candidates that share an InProcessTransport see each other.
//
// An InProcessTransport reaches no other process. If two processes each won
// some of the roles, neither process could serve a request. So all roles move
// to one process. Of all coordinators, take the one whose name sorts first: the
// roles move to the process in which it is elected. A candidate that is elected
// in any other process resigns.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_SIBLINGS_H_
#define TRIVET_SRC_PARTS_ROLES_SIBLINGS_H_

#include <string>

#include "absl/status/status.h"
#include "src/parts/roles/election.h"
#include "trivet/config.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Adds a candidate to this process's list of candidates for as long as this
// object lives.
class Sibling {
 public:
  // `election` must outlive this object.
  Sibling(const Transport* transport, std::string name, bool is_coordinator,
          const Election* election);
  ~Sibling();
  Sibling(const Sibling&) = delete;
  Sibling& operator=(const Sibling&) = delete;

  // Fails if the coordinator on `transport` whose name sorts first is elected
  // in another process.
  static absl::Status CheckCoordinatorIsHere(const Transport* transport);

  // Returns why the role `name` does not serve on `transport`. Returns OK if
  // the role serves, or has no candidate on that transport.
  static absl::Status HealthOf(const Transport* transport,
                               const std::string& name);

 private:
  const Transport* const transport_;
  const std::string name_;
  const bool is_coordinator_;
  const Election& election_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_SIBLINGS_H_

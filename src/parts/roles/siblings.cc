// SPDX-License-Identifier: Apache-2.0
//
// Each candidate that uses an InProcessTransport has a Sibling in a
// process-wide list, so that these candidates can see each other's state.

#include "src/parts/roles/siblings.h"

#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/roles/election.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct SiblingList : ForkGuard {
  Mutex mu;
  std::set<const Sibling*> all;
};

}  // namespace

Sibling::Sibling(const Transport* transport, std::string name,
                 bool is_coordinator, const Election* election)
    : transport_(transport),
      name_(std::move(name)),
      is_coordinator_(is_coordinator),
      election_(*election) {
  auto& list = OfThisProcess<SiblingList>();
  const MutexLock lock(&list.mu);
  list.all.insert(this);
}

Sibling::~Sibling() {
  auto& list = OfThisProcess<SiblingList>();
  const MutexLock lock(&list.mu);
  list.all.erase(this);
}

absl::Status Sibling::CheckCoordinatorIsHere(const Transport* transport) {
  auto& list = OfThisProcess<SiblingList>();
  const MutexLock lock(&list.mu);
  const Sibling* first = nullptr;
  // The loop sets `first` to the coordinator whose name sorts first.
  // `stands_by` tells whether all of this process's candidates for that
  // coordinator are standbys.
  bool stands_by = false;
  for (const Sibling* one : list.all) {
    if (one->transport_ != transport || !one->is_coordinator_ ||
        !one->election_.Sleep(absl::ZeroDuration()))
      continue;
    if (first == nullptr || one->name_ < first->name_) {
      first = one;
      stands_by = true;
    }
    if (one->name_ == first->name_ && !one->election_.IsStandby())
      stands_by = false;
  }
  if (!stands_by) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "it gives way, because the coordinator ", Quoted(first->name_),
      " is elected in another process, which an InProcessTransport does not "
      "reach"));
}

absl::Status Sibling::HealthOf(const Transport* transport,
                               const std::string& name) {
  auto& list = OfThisProcess<SiblingList>();
  const MutexLock lock(&list.mu);
  absl::Status health;
  for (const Sibling* one : list.all) {
    if (one->transport_ != transport || one->name_ != name) continue;
    health = one->election_.Health();
    if (health.ok()) break;
  }
  return health;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

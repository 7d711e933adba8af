// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/statement_watch.h"

#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct StatementWatches : ForkGuard {
  Mutex mu;
  std::set<StatementWatch*> all ABSL_GUARDED_BY(mu);
};

}  // namespace

StatementWatch::StatementWatch(const void* connection)
    : connection_(connection) {
  auto& watches = OfThisProcess<StatementWatches>();
  const MutexLock lock(&watches.mu);
  watches.all.insert(this);
}

StatementWatch::~StatementWatch() {
  auto& watches = OfThisProcess<StatementWatches>();
  const MutexLock lock(&watches.mu);
  watches.all.erase(this);
}

void StatementWatch::Note(const void* connection, const absl::Status& error) {
  auto& watches = OfThisProcess<StatementWatches>();
  const MutexLock lock(&watches.mu);
  for (StatementWatch* const watch : watches.all) {
    if (watch->connection_ == connection) watch->error_.Update(error);
  }
}

absl::Status StatementWatch::FirstError() const {
  const MutexLock lock(&OfThisProcess<StatementWatches>().mu);
  return error_;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

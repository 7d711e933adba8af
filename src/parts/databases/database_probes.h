// SPDX-License-Identifier: Apache-2.0
//
// DatabaseProbes: checks in parallel which databases answer. A *probe* is one
// request to one database, sent from a separate thread.
//
// Recovery visits one database after another. Without the probes, a database
// that does not answer would block recovery until a timeout. Meanwhile, the
// prepared transactions in the other databases would keep their row locks.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_DATABASE_PROBES_H_
#define TRIVET_SRC_PARTS_DATABASES_DATABASE_PROBES_H_

#include <map>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/survey.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DatabaseProbes {
 public:
  struct Answers {
    // The databases that do not answer, each with its error.
    Outages outages;
    // False if a database is in `outages` only because its probe is still
    // running. That database may be slow rather than down.
    bool is_complete = true;
  };

  // `databases` must outlive this object. The destructor waits for all probes.
  explicit DatabaseProbes(DatabaseSet* databases) : databases_(*databases) {}

  // Starts a probe of each database whose previous probe has ended.
  void Start();

  // Waits up to `timeout` for the probes, and returns the databases that do not
  // answer. A database whose probe is still running counts as not answering.
  // Its error is the error of its previous probe, or "no answer yet" if the
  // previous probe did not fail.
  Answers Await(absl::Duration timeout);

 private:
  struct Probe {
    bool is_running = false;
    absl::Status outage;
    // Declared last, so that the thread is joined before the other members are
    // destroyed.
    BackgroundThread thread;
  };

  void Ask(Database* database, Probe* probe);
  bool HaveAllEnded() const;

  DatabaseSet& databases_;
  Mutex mu_;  // Guards `is_running` and `outage` of each Probe.
  std::map<const Database*, Probe> probes_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DATABASE_PROBES_H_

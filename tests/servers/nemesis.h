// SPDX-License-Identifier: Apache-2.0
//
// Nemesis: clients that contend for locks on a real server, or in a file, while
// everything that can happen to them, to it and to the network between them
// happens.
//
//   client processes, each with a LockClient --TcpProxy--> the server
//        |  ask, had, write, still held
//        v
//   this process: the resource, behind a gate, and the checkers
//
//   Exclusion  Two clients never believed at one moment that they hold a lock.
//              All are on one machine, with one clock. In a shared lock this
//              holds for each slot, and a writer counts in all of them.
//   Once       No period of a job runs twice, unless the store has lost data.
//   Fence..    FencingChecker's, of what was granted and written; where the
//              backend has no fence, the resource has no gate.
//   Told       Whoever does not hold its lease any more is told so.
//   Released   When all have ended and faults have stopped, all locks are free.
//
// Clients are stopped, killed and started again; their connections are cut or
// held back, in one direction or both, or dropped while idle; their look-ups of
// kTestHost hang. What happens to the server is up to the subject.

#ifndef TRIVET_TESTS_SERVERS_NEMESIS_H_
#define TRIVET_TESTS_SERVERS_NEMESIS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/violations.h"

namespace trivet {

// How long leases last that the clients ask for.
constexpr absl::Duration kNemesisTtl = absl::Seconds(1);

// What a backend stands on, and what may happen to it.
class NemesisSubject {
 public:
  struct Fault {
    std::string name;
    std::function<void()> begin;
    std::function<void()> end = [] {};  // Some time later.

    // Then what was granted before excludes nobody after, and only the fence is
    // left.
    bool loses_data = false;

    // `end` comes no earlier.
    absl::Duration duration_min = absl::ZeroDuration();

    // The store loses its latest writes, so a job may run twice. Unlike with
    // `loses_data`, holders must still exclude each other.
    bool forgets_jobs = false;
  };

  virtual ~NemesisSubject() = default;

  // Ports that a client connects to; none: there is no server.
  virtual std::vector<int> ports() const = 0;

  // Called in a client's process: a backend that connects to these instead.
  virtual std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) = 0;

  virtual std::vector<Fault> faults() = 0;

  // The backend's trait.
  virtual FenceStrength fence() const = 0;

  // For one of the shared lock's writers. A writer starts again if its lease
  // ends among its 130 requests, so a slow store needs a longer one.
  virtual absl::Duration writer_ttl() const { return kNemesisTtl; }
};

struct NemesisResult {
  testing::Violations violations;
  int grants = 0;
  int permits = 0;  // Of these grants, the shared lock's in a slot,
  int writers = 0;  // and its exclusive ones.
  int periods = 0;
  int admitted = 0;  // Writes.
  int refused = 0;
  int lost = 0;              // Leases,
  absl::Duration told_late;  // and how late at most that was told.
  std::map<std::string, int> faults;

  std::string ToString() const;
};

// For `duration`, and until all is released.
NemesisResult RunNemesis(NemesisSubject* subject, absl::Duration duration,
                         uint64_t seed);

// Runs the nemesis for NemesisDuration(), prints the result under `name`, and
// fails the test on a violation.
void ExpectNoViolations(const char* name, NemesisSubject* subject);

// As the environment variable TRIVET_NEMESIS_SECONDS has it, or a few seconds.
absl::Duration NemesisDuration();

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_NEMESIS_H_

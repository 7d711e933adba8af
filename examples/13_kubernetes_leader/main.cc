// SPDX-License-Identifier: Apache-2.0
//
// Of all pods that run this program, one leads at a time. See README.md.

#include <csignal>
#include <ctime>
#include <iostream>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

absl::Status Lead(const trivet::HeldLock& held) {
  std::cerr << "leading in term " << held.fencing_token().value << "\n";
  while (held.SleepFor(absl::Seconds(1))) {
    // One step of the leader's work. Pass the token with each write.
  }
  std::cerr << "stepping down\n";
  return absl::OkStatus();
}

int main(int argc, char** argv) {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  const auto locks = trivet::Locks::Open(argc > 1 ? argv[1] : "kubernetes:");
  if (!locks.ok()) {
    std::cerr << locks.status() << "\n";
    return 1;
  }
  const trivet::LockedWorker worker(locks->get(), "leader", Lead);
  for (const timespec wait{5, 0}; sigtimedwait(&stop, nullptr, &wait) < 0;) {
    if (!worker.status().ok()) std::cerr << worker.status() << "\n";
  }
  return 0;  // The worker releases the Lease, so the next pod need not wait.
}

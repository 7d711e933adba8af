// SPDX-License-Identifier: Apache-2.0
//
// What a supervisor such as systemd or Kubernetes expects of a role's process:
// a health check, and a clean stop after SIGTERM.

#ifndef TRIVET_EXAMPLES_10_THREE_PROCESSES_DAEMON_H_
#define TRIVET_EXAMPLES_10_THREE_PROCESSES_DAEMON_H_

#include <pthread.h>

#include <csignal>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "trivet/service.h"

class Daemon {
 public:
  // Create it before any thread, so that no other thread takes the signals.
  Daemon() {
    sigemptyset(&stop_signals_);
    sigaddset(&stop_signals_, SIGTERM);
    sigaddset(&stop_signals_, SIGINT);
    pthread_sigmask(SIG_BLOCK, &stop_signals_, nullptr);
  }

  // Returns the exit status. While the process is healthy, it writes
  // `health_file` once a second. trivet logs the cause of any trouble.
  int Serve(trivet::ElectedRole& role, const std::string& health_file) const {
    const timespec second = {1, 0};
    absl::Status health;
    do {
      health = role.Health();
      if (health.ok() || role.IsStandby())
        std::ofstream(health_file) << (health.ok() ? "serving\n" : "standby\n");
    } while (!absl::IsDataLoss(health) &&
             sigtimedwait(&stop_signals_, nullptr, &second) < 0);
    static_cast<void>(std::remove(health_file.c_str()));
    if (!role.Stop()) std::cerr << "the next term will finish some requests\n";
    return absl::IsDataLoss(health) ? 1 : 0;  // That needs an operator.
  }

 private:
  sigset_t stop_signals_ = {};
};

#endif  // TRIVET_EXAMPLES_10_THREE_PROCESSES_DAEMON_H_

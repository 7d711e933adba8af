// SPDX-License-Identifier: Apache-2.0
//
// Runs a job in one process at a time. The lock is in ./locks.db; pass a URL
// such as redis://HOST to share it between machines.
//
//   $ ./run_locked
//   OK

#include <filesystem>
#include <fstream>
#include <ios>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

absl::Status WriteReport(const trivet::HeldLock& held) {
  std::ofstream report("report.txt", std::ios::app);
  for (int page = 1; page <= 3; ++page) {
    if (held.StopRequested()) return absl::AbortedError("stopped");
    report << "page " << page << ", token " << held.fencing_token().value
           << "\n";
  }
  return report.flush() ? held.Finished()
                        : absl::UnknownError("cannot write report.txt");
}

absl::Status Run(const std::string& url) {
  const auto locks = trivet::Locks::Open(url);  // sqlite:///..., redis://...
  if (!locks.ok()) return locks.status();
  return (*locks)->RunLocked("report", absl::Seconds(30), WriteReport);
}

int main(int argc, char** argv) {
  const std::string file = std::filesystem::absolute("locks.db");
  const absl::Status status = Run(argc > 1 ? argv[1] : "sqlite://" + file);
  std::cout << status << "\n";
  return status.ok() ? 0 : 1;
}

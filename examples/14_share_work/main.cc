// SPDX-License-Identifier: Apache-2.0
//
// A job that runs once a day, work for at most two at a time, and a reader and
// a writer. Start it several times; pass a URL to use several machines.
//
//   $ ./share_work
//   report
//   train
//   read
//   write
//   OK

#include <filesystem>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

auto Say(const char* what) {
  return [what](const trivet::HeldLock& held) {
    std::cout << what << "\n";  // held.slot() would name the GPU.
    return held.Finished();
  };
}

absl::Status Run(trivet::Locks& locks) {
  const absl::Duration wait = absl::Seconds(30);
  const absl::Duration day = absl::Hours(24);
  absl::Status s =
      locks.RunOncePer("report", day, wait, Say("report")).status();
  if (s.ok()) s = locks.RunShared("gpu#shared", wait, Say("train"), 2);
  if (s.ok()) s = locks.RunShared("catalog#shared", wait, Say("read"));
  if (s.ok()) s = locks.RunLocked("catalog#shared", wait, Say("write"));
  return s;
}

int main(int argc, char** argv) {
  const std::string file = std::filesystem::absolute("locks.db");
  const auto locks =
      trivet::Locks::Open(argc > 1 ? argv[1] : "sqlite://" + file);
  const absl::Status status = locks.ok() ? Run(**locks) : locks.status();
  std::cout << status << "\n";
  return status.ok() ? 0 : 1;
}

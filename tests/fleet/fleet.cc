// SPDX-License-Identifier: Apache-2.0

#include "tests/fleet/fleet.h"

#include <algorithm>
#include <csignal>
#include <fstream>
#include <iostream>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"

namespace trivet::fleet {

Fleet::~Fleet() {
  while (!members_.empty()) {
    const auto [release, name] = members_.begin()->first;
    Kill(release, name);
  }
  if (!::testing::Test::HasFailure()) return;
  std::cout << output_ << "The journal:\n"
            << std::ifstream(folder_.Sub("journal")).rdbuf();
}

void Fleet::Start(Release release, const std::string& name,
                  const std::string& program, const Words& arguments) {
  const std::string programs =
      release == kCurrent ? TRIVET_MEMBERS : TRIVET_PREVIOUS_RELEASE;
  Words words = {programs + "/" + program, folder_.path()};
  words.insert(words.end(), arguments.begin(), arguments.end());
  members_.try_emplace({release, name}, Process::InThisSession(), words);
}

void Fleet::Kill(Release release, const std::string& name) {
  Process& member = members_.at({release, name});
  member.Send(SIGKILL);
  EXPECT_EQ(member.Status(), 128 + SIGKILL) << name << " has ended by itself";
  absl::StrAppend(&output_, name, " of the ",
                  release == kCurrent ? "current" : "previous",
                  " release has printed:\n", member.said());
  members_.erase({release, name});
}

Journal Fleet::Await(absl::FunctionRef<bool(const Journal&)> goal) const {
  const auto has_ended = [](const auto& member) {
    return member.second.HasEnded();
  };
  // A semaphore's writer alone sends over a hundred requests, and Kubernetes on
  // a busy machine answers only a few in a second.
  const absl::Time end = absl::Now() + 4 * kPatience;
  for (;; LetTimePass(absl::Milliseconds(50))) {
    Journal journal = ReadJournal();
    if (std::any_of(members_.begin(), members_.end(), has_ended)) {
      ADD_FAILURE() << "a member has ended by itself";
    } else if (absl::Now() > end) {
      ADD_FAILURE() << "the journal has never met the goal";
    } else if (!goal(journal)) {
      continue;
    }
    return journal;
  }
}

Journal Fleet::ReadJournal() const {
  Journal journal;
  std::ifstream file(folder_.Sub("journal"));
  // A line without its end is still being written.
  for (std::string line; std::getline(file, line) && !file.eof();) {
    std::vector<std::string> words =
        absl::StrSplit(line, absl::MaxSplits(' ', 3));
    words.resize(4);
    journal.push_back({words[0] == TRIVET_VERSION_STRING ? kCurrent : kPrevious,
                       words[1], words[2], words[3]});
  }
  return journal;
}

}  // namespace trivet::fleet

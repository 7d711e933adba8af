// SPDX-License-Identifier: Apache-2.0
//
// parts_cost [GROUP...]: what the ready-made parts cost, each on a small and a
// large input and beside a baseline. Prints tables of Markdown.

#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "bench/parts/parts.h"

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  namespace bench = trivet::bench;
  const std::map<std::string, void (*)()> groups = {
      {"fences", bench::ShowFences},   {"groups", bench::ShowLockGroups},
      {"locks", bench::ShowLockParts}, {"logs", bench::ShowLogs},
      {"ring", bench::ShowRingParts},  {"roles", bench::ShowRoles},
      {"tool", bench::ShowTool}};
  std::vector<std::string> all;
  all.reserve(groups.size());
  for (const auto& [name, show] : groups) all.push_back(name);
  const std::vector<std::string> chosen(argv + 1, argv + argc);
  for (const std::string& name : chosen.empty() ? all : chosen) {
    const auto group = groups.find(name);
    if (group == groups.end()) {
      std::cerr << "parts_cost: no group '" << name << "'; the groups are:";
      for (const std::string& known : all) std::cerr << ' ' << known;
      std::cerr << '\n';
      return 2;
    }
    std::cout << '\n' << name << "\n\n" << std::flush;
    group->second();
  }
  return 0;
}

// SPDX-License-Identifier: Apache-2.0
//
// Sends crowds of clients to trivet's entry points, in simulated time.
//
//   overload_table [ROW...] [SETTING=NUMBER...]
//   overload_table --list
//
// Exits with 0 if all cells keep the rule, 1 if one breaks it, and 2 if the
// program could not run.

#include <fnmatch.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "tests/overload/cell.h"
#include "tests/overload/rows.h"
#include "tests/overload/rule.h"
#include "tests/overload/service.h"

namespace trivet {
namespace overload {
namespace {

// A setting has several values, unless the command line chooses one.
using Settings = std::map<std::string, std::vector<int>>;

Settings DefaultSettings() {
  return {{"seed", {1}},   {"rtt_ms", {1, 100}}, {"timeout_ms", {1000, 10000}},
          {"work_us", {}}, {"event_us", {0}},    {"scale", {1}},
          {"verbose", {0}}};
}

// Returns the smallest crowd's cell for each combination of the settings.
std::vector<Cell> FirstCells(const Row& row, const Settings& settings) {
  std::vector<Cell> cells;
  Cell cell;
  cell.seed = static_cast<uint64_t>(settings.at("seed").front());
  const std::vector<int>& work_us = settings.at("work_us");
  cell.work = work_us.empty() ? row.work : absl::Microseconds(work_us.front());
  cell.event = absl::Microseconds(settings.at("event_us").front());
  cell.is_verbose = settings.at("verbose").front() != 0;
  for (const int rtt_ms : settings.at("rtt_ms")) {
    cell.round_trip = absl::Milliseconds(rtt_ms);
    for (const int timeout_ms : settings.at("timeout_ms")) {
      cell.timeout = absl::Milliseconds(timeout_ms);
      cells.push_back(cell);
    }
  }
  return cells;
}

void PrintCell(const Row& row, const Cell& cell, const Result& result,
               const std::vector<std::string>& marks) {
  absl::PrintF("%-25s %3d %7d %7d %8.1f %8.1f %4.1f %8d %7.2f %8.1f %s\n",
               row.name, absl::ToInt64Milliseconds(cell.round_trip),
               absl::ToInt64Milliseconds(cell.timeout), cell.clients,
               result.goodput, result.worst, absl::ToDoubleSeconds(result.stay),
               result.failures, absl::ToDoubleSeconds(result.longest_call),
               absl::ToDoubleSeconds(result.recovery),
               absl::StrJoin(marks, " "));
  std::fflush(stdout);
}

// Runs `cell` with 6 clients, and with `scale` times 60 and 600. Returns
// whether all three keep the rule.
bool RunCrowds(const Row& row, Cell cell, int scale) {
  bool holds = true;
  double usual = 0;
  double best = 0;
  for (const int clients :
       {kFewClients, scale * kClientsMax / 10, scale * kClientsMax}) {
    cell.clients = clients;
    const Result result = RunCell(row, cell, usual);
    std::vector<std::string> marks =
        Violations(PromiseAt(cell.round_trip, row.promise), result, best);
    // Any share of no goodput would pass.
    if (clients == kFewClients && result.goodput == 0)
      marks.emplace_back("IDLE");
    PrintCell(row, cell, result, marks);
    holds = holds && marks.empty();
    best = std::max(best, result.goodput);
    if (clients == kFewClients) usual = result.goodput;
  }
  return holds;
}

void ParseSetting(const std::string& argument, Settings* settings) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(argument, '=');
  int value = 0;
  if (settings->count(parts.first) == 0 ||
      !absl::SimpleAtoi(parts.second, &value) || value < 0) {
    Require(absl::InvalidArgumentError(
        argument + " is no setting; tests/overload/README.md lists them"));
  }
  (*settings)[parts.first] = {value};
}

void AddRows(const std::string& pattern, std::vector<Row>* rows) {
  const size_t before = rows->size();
  for (const Row& row : AllRows()) {
    if (fnmatch(pattern.c_str(), row.name.c_str(), 0) == 0)
      rows->push_back(row);
  }
  if (rows->size() > before) return;
  Require(absl::NotFoundError(pattern + " matches no row; --list prints them"));
}

int Main(const std::vector<std::string>& arguments) {
  std::vector<Row> rows;
  Settings settings = DefaultSettings();
  for (const std::string& argument : arguments) {
    if (argument == "--list") {
      for (const Row& row : AllRows()) absl::PrintF("%s\n", row.name);
      return 0;
    }
    if (absl::StrContains(argument, '=')) {
      ParseSetting(argument, &settings);
    } else {
      AddRows(argument, &rows);
    }
  }
  if (rows.empty()) rows = AllRows();
  absl::PrintF(
      "row                       rtt timeout clients  goodput    worst stay "
      "failures longest recovery broken\n");
  bool holds = true;
  for (const Row& row : rows) {
    for (const Cell& cell : FirstCells(row, settings))
      holds = RunCrowds(row, cell, settings.at("scale").front()) && holds;
  }
  return holds ? 0 : 1;
}

}  // namespace
}  // namespace overload
}  // namespace trivet

int main(int argc, char** argv) {
  return trivet::overload::Main({argv + 1, argv + argc});
}

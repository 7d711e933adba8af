// SPDX-License-Identifier: Apache-2.0
//
// bench_tables DIRECTORY: reads the JSON of every benchmark program there,
// prints the tables of bench/README.md, and leaves there what gnuplot draws.
// With --summary, reads summary.json only and prints its table.

#include <iostream>
#include <string>
#include <vector>

#include "bench/results.h"
#include "bench/tables.h"

int main(int argc, char** argv) {
  const bool summary = argc == 3 && std::string(argv[2]) == "--summary";
  if (argc != 2 && !summary) {
    std::cerr << "usage: bench_tables DIRECTORY [--summary]\n";
    return 1;
  }
  const std::string directory = argv[1];
  trivet::bench::Results results;
  std::vector<std::string> programs = {"lookup", "change", "successor",
                                       "snapshot", "balance"};
  if (summary) programs = {"summary"};
  for (const std::string& program : programs) {
    const std::string error = results.Read(directory, program);
    if (error.empty()) continue;
    std::cerr << "bench_tables: " << error << "\n";
    return 1;
  }
  std::cout << results.Machine() << ".\n";
  if (summary) {
    trivet::bench::PrintSummary(results, std::cout);
    return 0;
  }
  trivet::bench::PrintFigures(results, std::cout);
  trivet::bench::PrintTables(results, std::cout);
  trivet::bench::WriteColumns(results, directory);
  for (const std::string& series : results.missing()) {
    std::cerr << "bench_tables: no row of " << series << "\n";
  }
  return results.missing().empty() ? 0 : 1;
}

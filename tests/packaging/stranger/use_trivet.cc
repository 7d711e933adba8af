// SPDX-License-Identifier: Apache-2.0
//
// A program that uses only the ring loads no client library.

#include <fstream>
#include <iostream>
#include <string>

#include "absl/strings/match.h"
#include "trivet/ring.h"

int main() {
  const auto ring = trivet::HashRing::Builder().Add("a").Build();
  if (!ring.ok() || ring->Lookup("user:42").id != "a") return 1;
  std::ifstream loaded("/proc/self/maps");
  int lines = 0;
  for (std::string line; std::getline(loaded, line); ++lines) {
    for (const char* const library :
         {"/libpq.", "/libsqlite3.", "/libmariadb.", "/libhiredis.", "/libcurl",
          "/libssl.", "/libgrpc", "/libprotobuf."}) {
      if (!absl::StrContains(line, library)) continue;
      std::cerr << "it has loaded " << line << "\n";
      return 1;
    }
  }
  return lines > 0 ? 0 : 1;
}

// SPDX-License-Identifier: Apache-2.0

#include <fstream>
#include <string>

#include "absl/strings/match.h"
#include "trivet/host/transport.h"
#include "trivet/parts/roles/elected.h"

namespace {

struct NoNetwork : trivet::Transport {
  void Send(trivet::Envelope /*envelope*/) override {}
  template <typename... Arguments>
  void Register(const Arguments&... /*arguments*/) {}
  void Unregister(const std::string& /*role*/) {}
};

bool HasLoadedAClient() {
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    for (const char* const client :
         {"/libsqlite3", "/libpq", "/libhiredis", "/libgrpc", "/libcurl",
          "/libmariadb", "/libssl"}) {
      if (absl::StrContains(line, client)) return true;
    }
  }
  return false;
}

}  // namespace

int main() {
  NoNetwork net;
  const auto bank =
      trivet::ElectedCoordinator::StartOnOwnLog({nullptr, &net}, "bank", {});
  return bank.ok() || HasLoadedAClient() ? 1 : 0;
}

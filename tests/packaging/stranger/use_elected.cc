// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "trivet/host/transport.h"
#include "trivet/parts/roles/elected.h"

namespace {

struct NoNetwork : trivet::Transport {
  void Send(trivet::Envelope /*envelope*/) override {}
  template <typename... Arguments>
  void Register(const Arguments&... /*arguments*/) {}
  void Unregister(const std::string& /*role*/) {}
};

}  // namespace

int main() {
  NoNetwork net;
  return trivet::ElectedCoordinator::Start({nullptr, &net}, "bank", {}).ok()
             ? 1
             : 0;
}

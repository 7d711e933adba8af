// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/service.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
namespace overload {

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::printf("could not run: %s\n", status.ToString().c_str());
  std::fflush(stdout);
  std::_Exit(2);
}

// The host gets an empty process, because only a host with a process is subject
// to FaultOptions::slow_host.
testing::SimHost& Environment::AddHost(std::string name) const {
  return sim->AddHost(std::move(name), [](testing::SimHost&) {
    return std::make_shared<int>();
  });
}

std::function<void()> Environment::WorkOn(testing::SimHost* host,
                                          absl::Duration cost) const {
  if (cost == absl::ZeroDuration()) return [] {};
  return [host, world = sim, cost,
          busy_until = std::make_shared<absl::Duration>()] {
    const absl::Duration now = world->Elapsed();
    *busy_until = std::max(*busy_until, now) + cost;
    host->Pause(*busy_until - now);
  };
}

embed::RowWork Environment::HandlerOn(testing::SimHost* host) const {
  return [take_time = WorkOn(host, work)](
             embed::Rows& rows,
             const std::string& payload) -> absl::StatusOr<std::string> {
    take_time();
    const std::string row = payload.substr(1);
    std::string count = rows.Get(row).value_or("0");
    if (payload[0] == '+') rows.Put(row, absl::StrCat(std::stoll(count) + 1));
    return count;
  };
}

std::string NodeName(int node) { return absl::StrCat("node", node); }

std::string NameFor(Keys keys, const Call& call) {
  if (keys == Keys::kHot && !call.is_bystander) return "hot";
  return absl::StrCat("own", call.client);
}

}  // namespace overload
}  // namespace trivet

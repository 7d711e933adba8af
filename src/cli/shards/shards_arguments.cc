// SPDX-License-Identifier: Apache-2.0
//
// The command line of `trivet shards`.

#include <CLI/CLI.hpp>
#include <memory>
#include <ostream>
#include <vector>

#include "src/cli/shards/shards_status.h"
#include "src/cli/subcommand.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {

void AddShards(CLI::App* app, std::vector<Subcommand>* commands) {
  const auto command = std::make_shared<ShardsStatus>();
  CLI::App* const status =
      app->add_subcommand("shards", "Inspect a sharded service")
          ->require_subcommand(1)
          ->add_subcommand(
              "status", "Show nodes, shares, moves and shards short of copies");
  status
      ->add_option("URL", command->url,
                   "The store: sqlite:///FILE, postgres://... or etcd://...")
      ->required();
  status->add_option("--table", command->table, "The name of the shard table")
      ->capture_default_str();
  status->add_flag("--json", command->json, "Print JSON");
  commands->push_back({status, [] { return ""; },
                       [command](std::ostream& out) {
                         return ExitStatus(ShowShards(*command, out), out);
                       }});
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet

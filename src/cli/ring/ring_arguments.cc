// SPDX-License-Identifier: Apache-2.0
//
// The options of `trivet ring`.

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <new>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/cli/ring/ring_command.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/subcommand.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr char kFooter[] = R"(
The members file is UTF-8, and has one 'id [weight [zone]]' per line. A '#' at
the start of a word begins a comment:
  cache-1
  cache-2 2 east
It may also be CSV with the columns id, weight and zone, twemproxy's lines
'- HOST:PORT:WEIGHT [NAME]', nginx's lines 'server ADDRESS [weight=N];', or
JSON. JSON takes any id literally. It is a list of nodes, or an object with
that list and the ring's options:
  [{"id": "cache-1"}, {"id": "cache-2", "weight": 2, "zone": "east"}]
  {"vnodes_per_weight": 160, "placement": "trivet", "nodes": [...]}

The file may also be another program's: a nutcracker.yml, with its hash and hash
tag; an nginx configuration; Kubernetes Endpoints or EndpointSlices as JSON; a
Consul service; or SRV records from dig. --pool chooses one of several.
A file of twemproxy or nginx selects that program's placement, and --add then
also takes a server in the form of that file.

Without keys, prints each node's share of the ring and its ratio to the fair
share, which is proportional to the weight. max/mean and min/mean are the
largest and smallest ratios. For a change, also prints how much data moves
between each pair of nodes. --remove, --add and --reweight apply in that order,
as one change. With --replicas, 'copies' is a node's share of all copies, and
'stores' is the share of all keys that have a copy on it.

With keys, prints 'KEY -> NODE...' for each key. For a change, '=> NODE...' adds
the nodes after it. A key may contain any bytes except a line end (LF or CRLF).
Text that is not a plain word is quoted, with \xHH for unprintable bytes.
With --hash-tag '{}', only the 42 of user:{42}:cart is hashed.

--json prints one document: the first form without keys, the second with keys:
  {"ring": {"placement", "key_hash", "vnodes_per_weight", "ring_size_min",
            "ring_size_max", "points", "fingerprint", "max_over_mean",
            "min_over_mean",
            "nodes": [{"id", "weight", "zone", "share", "of_fair",
                       "copies", "stores"}]},
   "after": as "ring", "moves": {"replicas", "share", "arcs",
            "pairs": [{"from", "to", "share", "arcs"}],
            "transfers": [{"after", "through", "from", "to"}]}}
  {"fingerprint", "fingerprint_after",
   "keys": [{"key", "nodes": [id], "nodes_after": [id]}]}
Fields that describe a change appear only if there is one, "transfers" only with
--arcs, and "copies" and "stores" only with --replicas above 1. A share is a
fraction of 1; in "moves", each copy of a key counts. Tokens and fingerprints
are strings of 16 hexadecimal digits. An arc is the token range
(after, through], which may wrap past zero. Text that is not UTF-8 is printed
as {"hex": "..."}. Only a ketama placement has "key_hash". Only the placement
even has "arc_bits", and its "points" are its arcs. With --even:
  {"vnodes_per_weight", "points", "bytes", "max_over_mean", "min_over_mean"}

Exit status:
  0      success
  1      error; the reason is on standard error
  >100   invalid arguments)";

using Strings = std::vector<std::string>;

// Adds an option that accepts only an unsigned decimal integer.
template <typename Use>
CLI::Option* AddNumber(CLI::App* app, const std::string& name,
                       const std::string& help, uint32_t shown, Use use) {
  const auto take = [use](const Strings& texts) {
    const std::optional<uint32_t> number = NumberOf(texts.back());
    if (number.has_value()) use(*number);
    return number.has_value();
  };
  return app->add_option(name, take, help)
      ->type_name("N")
      ->default_str(std::to_string(shown));
}

// An empty file name is usually a shell variable that is not set.
void NoteIfEmpty(CLI::Option* option) {
  option->each([name = option->get_name()](const std::string& value) {
    if (!value.empty()) return;
    std::fprintf(stderr, "trivet: note: %s is empty, and is ignored\n",
                 name.c_str());
  });
}

void AddInputs(CLI::App* app, RingCommand* ring) {
  app->add_option("members", ring->members_file,
                  "File of members; - is standard input")
      ->required();
  for (const NumberOption& option : kNumberOptions) {
    const uint32_t shown = HashRingOptions().*option.member;
    AddNumber(app, option.flag, option.help, shown,
              [ring, &option](uint32_t n) {
                ring->numbers.emplace_back(option.member, n);
              });
  }
  app->add_option("--placement", ring->placement,
                  "Placement algorithm: trivet, even, or another program's")
      ->check(CLI::IsMember(PlacementNames()));
  app->add_option("--key-hash", ring->key_hash,
                  "With a ketama placement: the hash of a key")
      ->check(CLI::IsMember(KeyHashNames()));
  NoteIfEmpty(
      app->add_option("--pool", ring->pool,
                      "The pool, upstream or service to read from the file"));
  NoteIfEmpty(
      app->add_option("--secret-file", ring->secret_file,
                      "Use all bytes of this file as the ring's secret"));
}

void AddQueryOptions(CLI::App* app, RingCommand* ring) {
  AddRepeatable(app, "--remove", ring->removed, "A node to remove: 'id'");
  AddRepeatable(app, "--add", ring->added,
                "A node to add: 'id [weight [zone]]'");
  AddRepeatable(app, "--reweight", ring->reweighted,
                "A node to change: 'id weight'");
  CLI::Option* key =
      AddRepeatable(app, "--key", ring->keys, "A key to look up");
  CLI::Option* keys = app->add_option("--keys", ring->keys_file,
                                      "File of keys to look up, one per line");
  NoteIfEmpty(keys);
  NoteIfEmpty(app->add_option(
      "--hash-tag", ring->hash_tag,
      "Hash only the part of a key between these two characters, "
      "such as '{}'"));
  AddNumber(app, "--replicas", "Number of replicas per key", ring->replicas,
            [ring](uint32_t n) { ring->replicas = n; });
  app->add_flag("--zones", ring->zones,
                "Spread each key's replicas over zones");
  CLI::Option* arcs =
      app->add_flag("--arcs", ring->arcs, "List every token range that moves");
  CLI::Option* json = app->add_flag_callback(
      "--json", [ring] { ring->format = RingCommand::kJson; },
      "Print one JSON document");
  app->add_flag_callback(
         "--svg", [ring] { ring->format = RingCommand::kSvg; },
         "Print an SVG picture of the ring")
      ->excludes(json)
      ->excludes(key)
      ->excludes(keys)
      ->excludes(arcs);
  const auto take_bound = [ring](const Strings& texts) {
    absl::string_view number = texts.back();
    if (!absl::ConsumeSuffix(&number, "%") ||
        !absl::SimpleAtod(number, &ring->even) ||
        !(ring->even >= 0.1 && ring->even < 100))
      ring->even = -1;
    return true;
  };
  app->add_option("--even", take_bound,
                  "Find the --vnodes or --arc-bits that keeps each share this "
                  "near to fair")
      ->type_name("N%");
}

// Returns an error message if the options conflict, or "".
std::string CheckConflicts(const RingCommand& ring) {
  const bool no_keys = ring.keys.empty() && ring.keys_file.empty();
  const bool no_change =
      ring.removed.empty() && ring.added.empty() && ring.reweighted.empty();
  if (ring.even < 0)
    return "--even needs a percentage from 0.1% to 99%, such as 5%";
  if (ring.even > 0 && (!no_keys || !no_change || ring.replicas != 1 ||
                        ring.format == RingCommand::kSvg))
    return "--even excludes keys, changes, --replicas and --svg";
  if (ring.zones && no_keys && no_change && ring.replicas == 1)
    return "--zones needs --key or --keys, --replicas 2 or more, or --add, "
           "--remove or --reweight";
  if (!ring.hash_tag.empty() && no_keys)
    return "--hash-tag needs --key or --keys";
  if (ring.arcs && no_change)
    return "--arcs needs --add, --remove or --reweight";
  if (ring.arcs && !no_keys) return "--arcs excludes --key and --keys";
  const int from_stdin = (ring.members_file == "-") + (ring.keys_file == "-") +
                         (ring.secret_file == "-");
  if (from_stdin > 1)
    return "only one of members, --keys and --secret-file can be -, standard "
           "input";
  return "";
}

// The limits on members and points do not bound a change or --replicas.
[[noreturn]] void ExitOutOfMemory() {
  std::fputs(
      "trivet: out of memory; use fewer or shorter members, smaller weights, "
      "or a smaller --vnodes or --replicas\n",
      stderr);
  std::_Exit(1);
}

int Run(const RingCommand& ring, std::ostream& out) {
  std::set_new_handler(ExitOutOfMemory);
  absl::Status status = RunRingCommand(ring, out);
  if (!out.flush())
    status = absl::DataLossError("the output could not be written");
  if (status.ok()) return 0;
  std::fprintf(stderr, "trivet: %s\n", std::string(status.message()).c_str());
  return 1;
}

}  // namespace

void AddRing(CLI::App* app, std::vector<Subcommand>* commands) {
  const auto ring = std::make_shared<RingCommand>();
  CLI::App* command = app->add_subcommand(
      "ring", "Show node shares, key owners and data movement");
  AddInputs(command, ring.get());
  AddQueryOptions(command, ring.get());
  command->footer(kFooter);
  commands->push_back({command, [ring] { return CheckConflicts(*ring); },
                       [ring](std::ostream& out) { return Run(*ring, out); }});
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The command line of `trivet txn`.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "src/cli/subcommand.h"
#include "src/cli/txn/txn_command.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

void AddTxn(CLI::App* app, std::vector<Subcommand>* commands) {
  const auto command = std::make_shared<TxnCommand>();
  CLI::App* const txn =
      app->add_subcommand("txn", "Inspect and resolve unfinished transactions");
  txn->require_subcommand(1);
  txn->footer(
      "A SOURCE is one of:\n"
      "  DIRECTORY                 the file log of a coordinator or "
      "participant\n"
      "  file:///FOLDER            the logs of elected roles\n"
      "  etcd://...                the logs of elected roles\n"
      "  postgres://...            a database, with all its schemas, and its "
      "logs\n"
      "  sqlite:///FILE            a database, and the logs in FILE.logs\n"
      "  mysql://...               a database of MySQL or MariaDB\n"
      "  URL?log=NAME              only that log");
  CLI::App* const list = txn->add_subcommand(
      "list", "List unfinished transactions; changes nothing");
  CLI::App* const show = txn->add_subcommand(
      "show", "Show one transaction with its work; changes nothing");
  CLI::App* const resolve = txn->add_subcommand(
      "resolve",
      "Commit or abort prepared branches by hand; can break atomicity");
  CLI::App* const accept = txn->add_subcommand(
      "accept", "Accept the loss that has stopped a role; repairs no data");
  accept->callback([command] { command->accepts = true; });
  CLI::App* const retire = txn->add_subcommand(
      "retire", "Stop waiting for a participant that will not return");
  retire
      ->add_option_function<std::string>(
          "NAME",
          [command](const std::string& name) { command->retired = name; },
          "The participant")
      ->required();
  CLI::App* const move = txn->add_subcommand(
      "move", "Let roles use a copy that has replaced their log or data");
  move->callback([command] { command->moves = true; });
  for (CLI::App* const parser : {show, resolve}) {
    parser
        ->add_option_function<std::string>(
            "ID", [command](const std::string& id) { command->id = id; },
            "The transaction, as `list` prints it")
        ->required();
  }
  resolve
      ->add_option_function<std::string>(
          "DECISION",
          [command](const std::string& word) {
            command->decision =
                word == "commit" ? Decision::kCommit : Decision::kAbort;
          })
      ->required()
      ->check(CLI::IsMember({"commit", "abort"}));
  for (CLI::App* const parser : {list, show, resolve, accept, retire, move}) {
    AddRepeatable(parser, "SOURCE", command->sources, "Logs and databases")
        ->expected(1, -1)
        ->allow_extra_args()
        ->required();
    if (parser == list || parser == show) {
      parser->add_flag("--json", command->json, "Print JSON");
    } else {
      parser->add_flag("--yes", command->yes, "Do not ask for confirmation");
    }
  }
  commands->push_back({txn, [] { return ""; },
                       [command](std::ostream& out) {
                         return ExitStatus(
                             RunTxn(*command, std::cin, out, std::cerr), out);
                       }});
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

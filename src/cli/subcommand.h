// SPDX-License-Identifier: Apache-2.0
//
// The interface between main() and the tool's subcommands.

#ifndef TRIVET_SRC_CLI_SUBCOMMAND_H_
#define TRIVET_SRC_CLI_SUBCOMMAND_H_

#include <functional>
#include <iostream>
#include <ostream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct Subcommand {
  const CLI::App* parser;
  std::function<std::string()> validate;      // Returns an error, or "".
  std::function<int(std::ostream& out)> run;  // Returns the exit status.

  // Optional. Runs before parsing, and removes the arguments that the parser
  // must not see.
  std::function<void(std::vector<std::string>* arguments)> take_raw = nullptr;
};

// Adds an option that appends each of its values to `into`. CLI11's own vector
// options would drop or split some values.
inline CLI::Option* AddRepeatable(CLI::App* app, const char* name,
                                  std::vector<std::string>& into,
                                  const char* help) {
  return app->add_option(name)
      ->description(help)
      ->type_name("TEXT")
      ->take_all()
      ->each([&into](const std::string& value) { into.push_back(value); });
}

// Flushes `out`. Prints the error, if any, and returns 0 or 1.
inline int ExitStatus(absl::Status status, std::ostream& out) {
  if (!out.flush())
    status.Update(absl::DataLossError("the output could not be written"));
  if (!status.ok()) std::cerr << "trivet: " << status.message() << "\n";
  return status.ok() ? 0 : 1;
}

// Each registers one command with its subcommands and options.
void AddShards(CLI::App* app, std::vector<Subcommand>* commands);
void AddTxn(CLI::App* app, std::vector<Subcommand>* commands);
void AddRing(CLI::App* app, std::vector<Subcommand>* commands);
void AddLock(CLI::App* app, std::vector<Subcommand>* commands);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_SUBCOMMAND_H_

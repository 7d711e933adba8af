// SPDX-License-Identifier: Apache-2.0
//
// The `trivet` tool. It exits with 0 on success, 1 after an error, and above
// 100 for invalid arguments. `trivet lock` has further exit statuses.

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "src/cli/subcommand.h"
#include "src/cli/text.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// CLI11 interprets arguments such as "[a,b]", "{}", "%%" and "++". A trailing
// NUL, which no real argument has, hides them until Unprotect removes it.
void Protect(std::string* argument) {
  if (argument->empty()) return;
  if (absl::StrContains("]}%+", argument->back())) argument->push_back('\0');
}

void Unprotect(CLI::App* app) {
  for (CLI::Option* const option : app->get_options()) {
    option->transform([](const std::string& value) {
      return value.substr(0, value.find('\0'));
    });
  }
  for (CLI::App* const command : app->get_subcommands({})) Unprotect(command);
}

// Keeps a socket or a database from getting the descriptor of a standard stream
// that was closed. Using the stream still fails, and a child process still
// finds it closed.
void ReserveStandardStreams() {
  for (int fd = 0; fd <= STDERR_FILENO; ++fd) {
    if (fcntl(fd, F_GETFD) < 0) open("/", O_PATH | O_CLOEXEC);
  }
}

// Overwrites the passwords in `argv`, which every user of the machine can read
// in the process list. The guard of `trivet lock run` inherits the result.
//
// `own` are the arguments that are left for the parser. The others belong to
// the user's command and stay readable, except for the URL of a nested run.
void HidePasswords(const std::vector<std::string>& given,
                   const std::vector<std::string>& own, char** argv) {
  for (size_t i = 1; i < given.size(); ++i) {
    const bool is_own = i < own.size() && own[i] == given[i];
    const bool is_backend =
        given[i - 1] == "--backend" || absl::StartsWith(given[i], "--backend=");
    if (!is_own && !is_backend) continue;
    std::string shown = WithoutPassword(given[i]);
    shown.resize(given[i].size(), '.');
    shown.copy(argv[i], shown.size());
  }
}

int Run(int argc, char** argv) {
  CLI::App app(
      "trivet: inspect rings and transactions, and run commands under a lock");
  app.set_version_flag("--version", TRIVET_VERSION_STRING);
  app.require_subcommand(1);
  std::vector<Subcommand> commands;
#ifdef TRIVET_CLI_RING
  AddRing(&app, &commands);
#endif
#ifdef TRIVET_CLI_LOCK
  AddLock(&app, &commands);
#endif
#ifdef TRIVET_CLI_SHARDS
  AddShards(&app, &commands);
#endif
#ifdef TRIVET_CLI_TXN
  AddTxn(&app, &commands);
#endif
  const std::vector<std::string> given(argv, argv + argc);
  std::vector<std::string> arguments = given;
  for (const Subcommand& command : commands) {
    if (command.take_raw != nullptr) command.take_raw(&arguments);
  }
  HidePasswords(given, arguments, argv);
  if (!arguments.empty()) {
    app.name(arguments.front());
    arguments.erase(arguments.begin());
  }
  for (std::string& argument : arguments) Protect(&argument);
  Unprotect(&app);
  std::reverse(arguments.begin(), arguments.end());  // As CLI11 wants them.
  try {
    app.parse(arguments);
  } catch (const CLI::ParseError& error) {
    std::ostringstream message;
    const int status = app.exit(error, std::cout, message);
    // The parser's message quotes unexpected arguments, such as the URL after a
    // misspelt option, so the message may contain a password.
    std::string text = message.str();
    for (const std::string& word : given)
      absl::StrReplaceAll({{word, WithoutPassword(word)}}, &text);
    std::cerr << text;
    return status;
  }
  for (const Subcommand& command : commands) {
    if (!command.parser->parsed()) continue;
    if (const std::string error = command.validate(); !error.empty())
      return app.exit(CLI::ValidationError(error));
    return command.run(std::cout);
  }
  return 1;
}

}  // namespace
}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  // Exit silently when the reader closes the pipe, as `| head` does.
  std::signal(SIGPIPE, SIG_DFL);
  // Reading keys from standard input flushes the answers when it would wait.
  std::ios::sync_with_stdio(false);
  trivet::cli::ReserveStandardStreams();
  return trivet::cli::Run(argc, argv);
}

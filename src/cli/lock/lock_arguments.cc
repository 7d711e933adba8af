// SPDX-License-Identifier: Apache-2.0
//
// The options of `trivet lock`.

#include <cstddef>
#include <iostream>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/lock_status.h"
#include "src/cli/lock/store.h"
#include "src/cli/subcommand.h"
#include "src/cli/text.h"
#include "src/facades/backends/stores.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr char kRunFooter[] = R"(
  trivet lock run nightly -- ./nightly.sh
  trivet lock run --backend redis://redis.internal -n nightly -- ./nightly.sh

trivet's options end at the first word of COMMAND. A DURATION is a number of
seconds, or a number with ms, s, m or h.

COMMAND receives TRIVET_FENCING_TOKEN ("GENERATION.TOKEN") in its environment.
Pass the token to every resource that COMMAND writes to.

If the lease cannot be renewed, trivet stops COMMAND before the lease expires.
It sends SIGTERM when the remaining time falls to --grace or a third of --ttl,
whichever is shorter, and then SIGKILL. These and forwarded signals also go to
COMMAND's descendants. kill -9 of trivet kills COMMAND, but not its descendants.
)";

constexpr char kDefaultStore[] = R"(
Percent-encode reserved characters. Without --backend, the URL comes from
TRIVET_LOCK_BACKEND, which keeps a password out of the process list. Without
that, the store is trivet/locks.db in $XDG_STATE_HOME or ~/.local/state, and a
lock excludes only this user's processes. --all-users selects locks.db in
$TRIVET_SHARED_DIR or /var/lib/trivet, which root's first use creates.
)";

std::string StoreHelp() {
  return "\nBackends:\n" + internal::BackendUrlHelp() + kDefaultStore;
}

constexpr char kStatusFooter[] = R"(
Prints one line per lock: 'NAME: free', or
'NAME: held, token GENERATION.TOKEN, by OWNER'. A lock held through another
client library shows no token or owner.

Exit status:
  0      success
  1      error; the reason is on standard error
  69     the backend is unavailable
  >100   invalid arguments
)";

constexpr char kRunStatus[] = R"(
Exit status: that of COMMAND, or:
  1      error; the reason is on standard error
  69     the backend stayed unavailable for --wait (without --wait: for 10s or
         --ttl, whichever is shorter)
  75     another owner held the lock until the wait ended
  76     the lock was lost
  126    COMMAND cannot be executed
  127    COMMAND was not found
  128+N  signal N ended COMMAND or the wait
Invalid arguments give a status above 100, and COMMAND does not run.)";

void AddDuration(CLI::App* app, const std::string& name,
                 const std::string& help, absl::Duration* into) {
  const auto take = [name, into](const std::vector<std::string>& texts) {
    const std::string& text = texts.back();
    const bool has_unit = text.find_first_not_of("0123456789.") != text.npos;
    if (absl::ParseDuration(has_unit ? text : text + "s", into) &&
        *into >= absl::ZeroDuration()) {
      return true;
    }
    std::cerr << name << " " << Shown(WithoutPassword(text))
              << ": use seconds (30) or a number with ms, s, m or h (1.5h)\n";
    return false;
  };
  app->add_option(name, take, help)
      ->type_name("DURATION")
      ->default_str(*into == absl::InfiniteDuration()
                        ? "forever"
                        : absl::FormatDuration(*into));
}

void AddBackend(CLI::App* app, StoreChoice* store) {
  CLI::Option* const url =
      app->add_option("--backend", store->url, "URL of the store");
  app->add_flag("--all-users", store->all_users,
                "Use the store that all users of this machine share")
      ->excludes(url);
  app->add_flag("-v,--verbose", store->verbose,
                "Print connections, fail-overs and skipped servers");
}

std::string CheckBackend(const StoreChoice& store,
                         const std::vector<std::string>& names) {
  // As a name, the password would be stored and shown, and the wrong store
  // used.
  for (const std::string& name : names) {
    const size_t scheme_end = name.find("://");
    if (scheme_end != name.npos &&
        WithoutPassword(name.substr(scheme_end + 1)) !=
            name.substr(scheme_end + 1) &&
        internal::FindStore(name.substr(0, scheme_end)) != nullptr) {
      return "the name of the lock is a URL with a password; pass a store's "
             "URL with --backend";
    }
  }
  return StoreUrl(store).empty()
             ? "--backend is required: the default store needs an absolute "
               "path in XDG_STATE_HOME or HOME"
             : "";
}

bool IsOption(const std::string& argument) {
  return argument.size() > 1 && argument[0] == '-' &&
         !absl::ascii_isdigit(static_cast<unsigned char>(argument[1]));
}

// Moves COMMAND of "trivet lock run ..." from `arguments` to `command`. It
// starts at the first word after NAME that is neither an option of `parser` nor
// the value of one.
void TakeCommand(const CLI::App& parser, std::vector<std::string>* arguments,
                 std::vector<std::string>* command) {
  std::vector<std::string>& words = *arguments;
  if (words.size() < 3 || words[1] != "lock" || words[2] != "run") return;
  bool has_name = false;
  bool options_ended = false;
  for (size_t i = 3; i < words.size(); ++i) {
    if (!options_ended && words[i] == "--") {
      options_ended = true;
    } else if (!options_ended && IsOption(words[i])) {
      const CLI::Option* const option = parser.get_option_no_throw(words[i]);
      if (option != nullptr && option->get_items_expected_min() > 0) ++i;
    } else if (std::exchange(has_name, true)) {
      command->assign(words.begin() + static_cast<ptrdiff_t>(i), words.end());
      words.resize(i);
      words.emplace_back("COMMAND");  // The parser requires one.
      return;
    }
  }
}

void AddRun(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto run = std::make_shared<LockRun>();
  CLI::App* command = lock->add_subcommand(
      "run",
      "Run a command while holding a lock: NAME -- COMMAND [ARGUMENT...]");
  command->add_option("name", run->lock, "Name of the lock")->required();
  command->add_option("command")
      ->description("The program and its arguments")
      ->required();
  AddBackend(command, &run->store);
  AddDuration(command, "--ttl",
              "Lease duration: how long the lock outlives a crash", &run->ttl);
  AddDuration(command, "--wait", "How long to wait for the lock", &run->wait);
  command->add_flag_callback(
      "-n,--no-wait", [run] { run->wait = absl::ZeroDuration(); },
      "Exit with status 75 if the lock is held");
  AddDuration(command, "--grace", "Time between SIGTERM and SIGKILL",
              &run->grace);
  command->footer(std::string(kRunFooter) + StoreHelp() + kRunStatus);
  commands->push_back({command,
                       [run] {
                         return run->command.empty()
                                    ? "expected NAME -- COMMAND"
                                    : CheckBackend(run->store, {run->lock});
                       },
                       [run](std::ostream&) { return RunUnderLock(*run); },
                       [run, command](std::vector<std::string>* arguments) {
                         TakeCommand(*command, arguments, &run->command);
                       }});
}

void AddStatus(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto status = std::make_shared<LockStatus>();
  CLI::App* command =
      lock->add_subcommand("status", "Show the current holder of each lock");
  AddRepeatable(command, "name", status->locks, "Names of the locks")
      ->expected(1, -1)
      ->allow_extra_args()
      ->required();
  AddBackend(command, &status->store);
  command->footer(std::string(kStatusFooter) + StoreHelp());
  commands->push_back(
      {command, [status] { return CheckBackend(status->store, status->locks); },
       [status](std::ostream& out) { return ShowLocks(*status, out); }});
}

}  // namespace

void AddLock(CLI::App* app, std::vector<Subcommand>* commands) {
  CLI::App* lock = app->add_subcommand(
      "lock", "Run a command under a lock, or inspect locks");
  lock->require_subcommand(1);
  AddRun(lock, commands);
  AddStatus(lock, commands);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The options of `trivet lock`.

#include <cstddef>
#include <iostream>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "src/cli/lock/lock_break.h"
#include "src/cli/lock/lock_help.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/lock_status.h"
#include "src/cli/lock/store.h"
#include "src/cli/subcommand.h"
#include "src/cli/text.h"
#include "src/facades/urls/stores.h"
#include "src/lock/shared_names.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::string StoreHelp() {
  return "\nBackends:\n" + internal::BackendUrlHelp() + kDefaultStore;
}

bool ReadDuration(const std::string& name, const std::string& text,
                  absl::Duration* into) {
  const bool has_unit = text.find_first_not_of("0123456789.") != text.npos;
  if (absl::ParseDuration(has_unit ? text : text + "s", into) &&
      *into >= absl::ZeroDuration()) {
    return true;
  }
  std::cerr << name << " " << Shown(WithoutPassword(text))
            << ": use seconds (30) or a number with ms, s, m or h (1.5h)\n";
  return false;
}

void AddDuration(CLI::App* app, const std::string& name,
                 const std::string& help, absl::Duration* into) {
  const auto take = [name, into](const std::vector<std::string>& texts) {
    return ReadDuration(name, texts.back(), into);
  };
  app->add_option(name, take, help)
      ->type_name("DURATION")
      ->default_str(*into == absl::InfiniteDuration()
                        ? "forever"
                        : absl::FormatDuration(*into));
}

CLI::Option* AddNumber(CLI::App* app, const std::string& name,
                       const std::string& help, int min, int max,
                       std::optional<int>* into) {
  const auto take = [=](const std::vector<std::string>& texts) {
    int& number = into->emplace();
    if (absl::SimpleAtoi(texts.back(), &number) && number >= min &&
        number <= max) {
      return true;
    }
    std::cerr << name << " " << Shown(WithoutPassword(texts.back()))
              << ": use a number from " << min << " to " << max << "\n";
    return false;
  };
  return app->add_option(name, take, help)->type_name("N");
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

void AddModes(CLI::App* command, LockRun* run) {
  CLI::Option* const shared = command->add_flag_callback(
      "-s,--shared",
      [run] { run->limit = run->limit.value_or(kSharedHoldersMax); },
      "Share the lock with other runs that pass this");
  CLI::Option* const limit =
      AddNumber(command, "--limit", "Share it among at most N holders", 1,
                kSharedHoldersMax, &run->limit);
  command->add_flag("-x,--exclusive", "Do not share it; the default")
      ->excludes(shared, limit);
  const auto take_period = [run](const std::vector<std::string>& texts) {
    absl::Duration& period = run->once_per.emplace();
    if (!ReadDuration("--once-per", texts.back(), &period)) return false;
    if (period >= absl::Seconds(1) && period <= absl::Hours(24 * 364) &&
        period == absl::Trunc(period, absl::Seconds(1))) {
      return true;
    }
    std::cerr << "--once-per " << Shown(texts.back())
              << ": use whole seconds from 1s to 8736h (364 days)\n";
    return false;
  };
  CLI::Option* const once =
      command
          ->add_option("--once-per", take_period,
                       "Run once in each period, on one of all hosts")
          ->type_name("DURATION")
          ->excludes(shared, limit);
  command
      ->add_flag("--until-success", run->once.until_success,
                 "Let others repeat a run that fails")
      ->needs(once);
}

std::string CheckRun(const LockRun& run) {
  if (run.command.empty()) return "expected NAME -- COMMAND";
  if (std::string error = CheckBackend(run.store, {run.lock}); !error.empty())
    return error;
  const bool has_suffix = absl::EndsWith(run.lock, internal::kSharedSuffix);
  if (run.limit.has_value() && !has_suffix) {
    return "the name of a shared lock must end in #shared; use " +
           Brief(run.lock + internal::kSharedSuffix) +
           ", also for exclusive runs";
  }
  return run.once_per.has_value() && has_suffix
             ? "--once-per needs a name that does not end in #shared"
             : "";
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
  AddModes(command, run.get());
  command->footer(std::string(kRunFooter) + StoreHelp() + kRunStatus);
  commands->push_back({command, [run] { return CheckRun(*run); },
                       [run](std::ostream&) { return RunUnderLock(*run); },
                       [run, command](std::vector<std::string>* arguments) {
                         TakeCommand(*command, arguments, &run->command);
                       }});
}

void AddStatus(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto status = std::make_shared<LockStatus>();
  CLI::App* command =
      lock->add_subcommand("status", "Show the current holders of each lock");
  AddRepeatable(command, "name", status->locks, "Names of the locks")
      ->expected(1, -1)
      ->allow_extra_args()
      ->required();
  AddBackend(command, &status->store);
  command->footer(std::string(kStatusFooter) + kQueryStatus + StoreHelp());
  commands->push_back(
      {command, [status] { return CheckBackend(status->store, status->locks); },
       [status](std::ostream& out) { return ShowLocks(*status, out); }});
}

void AddList(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto list = std::make_shared<LockList>();
  CLI::App* command = lock->add_subcommand("list", "Show all held locks");
  command->add_option("prefix", list->prefix,
                      "Only names that start with this");
  command->add_flag("--json", list->json, "Print JSON");
  AddBackend(command, &list->store);
  list->store.must_exist = true;
  command->footer(std::string(kListFooter) + kQueryStatus + StoreHelp());
  commands->push_back(
      {command, [list] { return CheckBackend(list->store, {list->prefix}); },
       [list](std::ostream& out) { return ListLocks(*list, out); }});
}

void AddBreak(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto order = std::make_shared<LockBreak>();
  CLI::App* command =
      lock->add_subcommand("break", "Take a lock away from its holders");
  command->add_option("name", order->lock, "Name of the lock")->required();
  AddNumber(command, "--slot", "Only this holder of a shared lock", 0,
            kSharedHoldersMax - 1, &order->slot);
  command->add_flag("--yes", order->yes, "Do not ask");
  AddBackend(command, &order->store);
  order->store.must_exist = true;
  command->footer(std::string(kBreakFooter) + kQueryStatus + StoreHelp());
  commands->push_back({command,
                       [order] {
                         return order->slot.has_value() &&
                                        !internal::IsSharedName(order->lock)
                                    ? "--slot needs a name that ends in #shared"
                                    : CheckBackend(order->store, {order->lock});
                       },
                       [order](std::ostream& out) {
                         return BreakLock(*order, std::cin, out, std::cerr);
                       }});
}

}  // namespace

void AddLock(CLI::App* app, std::vector<Subcommand>* commands) {
  CLI::App* lock = app->add_subcommand(
      "lock", "Run a command under a lock, or inspect and break locks");
  lock->require_subcommand(1);
  AddRun(lock, commands);
  AddStatus(lock, commands);
  AddList(lock, commands);
  AddBreak(lock, commands);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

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
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/backends/stores.h"
#include "src/cli/lock/lock_break.h"
#include "src/cli/lock/lock_help.h"
#include "src/cli/lock/lock_reset.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/lock_status.h"
#include "src/cli/lock/store.h"
#include "src/cli/subcommand.h"
#include "src/cli/text.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::string StoreHelp() { return std::string(kBackendsHint) + kChoiceOfStore; }

// CLI11 would follow a callback's own message with "Could not convert".
// So the callbacks succeed, and leave their first error here for CheckOptions.
std::string& BadValue() {
  static auto* const error = new std::string();
  return *error;
}

void Refuse(const std::string& name, const std::string& text,
            const std::string& advice) {
  if (BadValue().empty())
    BadValue() =
        absl::StrCat(name, " ", Shown(WithoutPassword(text)), ": ", advice);
}

absl::Duration DurationOf(const std::string& name, const std::string& text) {
  const bool has_unit = text.find_first_not_of("0123456789.") != text.npos;
  const size_t day = text.find('d');
  const std::string rest = day == text.npos ? text : text.substr(day + 1);
  absl::Duration days;
  absl::Duration others;
  const bool has_days = day != text.npos &&
                        text.find_first_not_of("0123456789.") == day &&
                        absl::ParseDuration(text.substr(0, day) + "h", &days);
  const bool is_valid =
      (day == text.npos || has_days) &&
      ((has_days && rest.empty()) ||
       absl::ParseDuration(has_unit ? rest : rest + "s", &others));
  if (!is_valid || others < absl::ZeroDuration())
    Refuse(name, text,
           "use seconds (30) or a number with ms, s, m, h or d (1.5h)");
  return 24 * days + others;
}

absl::Time TimeOf(const std::string& text) {
  absl::Time time;
  for (const char* const format :
       {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%d %H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M%Ez",
        "%Y-%m-%d", "@%s"}) {
    if (absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  Refuse("--at", text,
         "use 2027-01-04T02:30:00Z, 2027-01-04T02:30+01:00, a date in UTC, or "
         "@SECONDS since 1970");
  return time;
}

void AddDuration(CLI::App* app, const std::string& name,
                 const std::string& help, absl::Duration* into) {
  const auto take = [name, into](const std::vector<std::string>& texts) {
    *into = DurationOf(name, texts.back());
    return true;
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
    Refuse(name, texts.back(),
           absl::StrCat("use a number from ", min, " to ", max));
    return true;
  };
  return app->add_option(name, take, help)->type_name("N");
}

void AddBackend(CLI::App* app, StoreChoice* store) {
  app->add_option_function<std::string>(
      "--backend", [store](const std::string& url) { store->url = url; },
      "URL of the store");
  app->add_flag("--local", store->local,
                "Use this user's own store on this machine");
  app->add_flag("--all-users", store->all_users,
                "Use the store that all users of this machine share");
  app->add_flag(
      "-v,--verbose", store->verbose,
      "Print connections, failovers, skipped servers and skipped runs");
}

std::string CheckBackend(const StoreChoice& store,
                         const std::vector<std::string>& names) {
  // Refuse a URL with a password as a lock's name. The password would be stored
  // and shown, and the lock would be taken in the wrong store.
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
  return CheckChoice(store);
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

void AddSchedule(CLI::App* command, const std::string& name,
                 const std::string& help, std::optional<absl::Duration>* into) {
  const auto take = [name, into](const std::vector<std::string>& texts) {
    const absl::Duration length = into->emplace(DurationOf(name, texts.back()));
    if (length < absl::Seconds(1) || length > absl::Hours(24 * 364) ||
        length != absl::Trunc(length, absl::Seconds(1)))
      Refuse(name, texts.back(),
             "use whole seconds from 1s to 8736h (364 days)");
    return true;
  };
  command->add_option(name, take, help)->type_name("DURATION");
}

void AddModes(CLI::App* command, LockRun* run) {
  command->add_flag_callback(
      "-s,--shared",
      [run] { run->limit = run->limit.value_or(kSharedHoldersMax); },
      "Share the lock with other runs that pass this, up to 64");
  AddNumber(command, "--limit", "Share it among at most N holders", 1,
            kSharedHoldersMax, &run->limit);
  command->add_flag("-x,--exclusive")
      ->description("Do not share it; the default");
  AddSchedule(command, "--at-most-every",
              "Skip if a run started less than this long ago",
              &run->at_most_every);
  AddSchedule(command, "--once-per", "Run once in each period of this length",
              &run->once_per);
  const auto take_time = [run](const std::vector<std::string>& texts) {
    run->once.at = TimeOf(texts.back());
    return true;
  };
  command
      ->add_option("--at", take_time, "With --once-per: a time in the period")
      ->type_name("TIME");
  command->add_flag("--until-success", run->once.until_success,
                    "Let others repeat a run that fails");
  AddNumber(command, "-E,--conflict-exit-code",
            "Exit status after a conflict or a skip", 0, 255,
            &run->conflict_status);
}

// Checks for bad values and conflicting options. CLI11 could check for
// conflicts itself, but would then add a line to the help of each option.
std::optional<CLI::ParseError> CheckOptions(const CLI::App& command) {
  using Codes = CLI::ExitCodes;
  if (!BadValue().empty())
    return CLI::ParseError(BadValue(), Codes::ConversionError);
  const auto has = [&](const char* name) { return command.count(name) > 0; };
  constexpr std::pair<const char*, const char*> kConflicts[] = {
      {"--local", "--backend"},       {"--local", "--all-users"},
      {"--all-users", "--backend"},   {"--shared", "--exclusive"},
      {"--limit", "--exclusive"},     {"--shared", "--once-per"},
      {"--limit", "--once-per"},      {"--shared", "--at-most-every"},
      {"--limit", "--at-most-every"}, {"--once-per", "--at-most-every"}};
  for (const auto& [one, other] : kConflicts) {
    if (command.get_option_no_throw(one) != nullptr && has(one) && has(other))
      return CLI::ParseError(absl::StrCat(one, " excludes ", other),
                             Codes::ExcludesError);
  }
  if (command.get_option_no_throw("--at") == nullptr) return std::nullopt;
  if (has("--at") && !has("--once-per"))
    return CLI::ParseError("--at requires --once-per", Codes::RequiresError);
  if (has("--until-success") && !has("--once-per") && !has("--at-most-every"))
    return CLI::ParseError(
        "--until-success requires --once-per or --at-most-every",
        Codes::RequiresError);
  return std::nullopt;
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
  if (!run.is_job() || !has_suffix) return "";
  return "--once-per or --at-most-every needs a name that does not end in "
         "#shared; give the job its own name, and run it inside a `trivet lock "
         "run` that takes the shared lock";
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
  AddDuration(command, "--grace",
              "Time from SIGTERM to SIGKILL after the lock is lost",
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
  command->add_flag("--jobs", list->jobs, "Show only the last run of each job");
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

void AddReset(CLI::App* lock, std::vector<Subcommand>* commands) {
  const auto order = std::make_shared<LockReset>();
  CLI::App* command = lock->add_subcommand("reset", "Forget the runs of a job");
  command->add_option("name", order->lock, "Name of the job")->required();
  command->add_flag("--yes", order->yes, "Do not ask");
  AddBackend(command, &order->store);
  order->store.must_exist = true;
  command->footer(std::string(kResetFooter) + kQueryStatus + StoreHelp());
  commands->push_back(
      {command, [order] { return CheckBackend(order->store, {order->lock}); },
       [order](std::ostream& out) {
         return ResetJob(*order, std::cin, out, std::cerr);
       }});
}

}  // namespace

void AddLock(CLI::App* app, std::vector<Subcommand>* commands) {
  CLI::App* lock = app->add_subcommand(
      "lock", "Run a command under a lock, or inspect and break locks");
  lock->require_subcommand(1);
  const size_t first = commands->size();
  AddRun(lock, commands);
  AddStatus(lock, commands);
  AddList(lock, commands);
  AddBreak(lock, commands);
  AddReset(lock, commands);
  for (size_t i = first; i < commands->size(); ++i) {
    Subcommand& command = (*commands)[i];
    command.validate = [parser = command.parser, own = command.validate] {
      return CheckOptions(*parser).has_value() ? "" : own();
    };
    command.run = [parser = command.parser,
                   own = command.run](std::ostream& out) {
      const std::optional<CLI::ParseError> error = CheckOptions(*parser);
      return error.has_value() ? parser->exit(*error) : own(out);
    };
  }
  lock->footer("Backends:\n" + internal::BackendUrlHelp());
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

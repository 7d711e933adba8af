// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/child.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <ios>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/cli/lock/guard.h"
#include "src/cli/text.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Returns SIGCHLD and every signal that ends or stops a process and can be
// caught. If such a signal ended or stopped trivet, the command's children
// would go on without the lock.
sigset_t SignalsToCatch() {
  sigset_t signals;
  sigfillset(&signals);
  for (const int number : {SIGKILL, SIGSTOP, SIGCONT, SIGURG, SIGWINCH}) {
    sigdelset(&signals, number);
  }
  // Leave out signals that nohup or a shell set to be ignored. Blocking them
  // would deliver them to the signalfd.
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action {};
    sigaction(number, nullptr, &action);
    if (number != SIGCHLD && action.sa_handler == SIG_IGN) {
      sigdelset(&signals, number);
    }
  }
  return signals;
}

absl::Status Failed(absl::StatusCode code, const std::string& what, int error) {
  return {code,
          absl::StrCat(what, ": ", std::generic_category().message(error))};
}

std::string_view NameIn(std::string_view variable) {
  return variable.substr(0, variable.find('='));
}

std::vector<char*> Pointers(std::vector<std::string>* texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts->size() + 1);
  for (std::string& text : *texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

// Returns this process's environment, overridden by `variables`. Names must be
// unique: given duplicates, some programs use the first and shells the last.
std::vector<std::string> EnvironmentWith(
    const std::vector<std::string>& variables) {
  std::map<std::string_view, std::string_view> by_name;
  for (const std::string& one : variables) by_name.emplace(NameIn(one), one);
  for (char** one = environ; *one != nullptr; ++one) {
    by_name.emplace(NameIn(*one), *one);
  }
  std::vector<std::string> all;
  all.reserve(by_name.size());
  for (const auto& [name, variable] : by_name) all.emplace_back(variable);
  return all;
}

absl::Status CannotStart(const std::string& program, int error) {
  const bool absent = error == ENOENT || error == ENOTDIR;
  return Failed(absent ? absl::StatusCode::kNotFound
                       : absl::StatusCode::kPermissionDenied,
                program, error);
}

// The kernel reads a script's interpreter from the first 256 bytes.
absl::Status CheckInterpreter(const std::string& script) {
  std::string start(256, '\0');
  std::ifstream(script).read(start.data(),
                             static_cast<std::streamsize>(start.size()));
  if (!absl::StartsWith(start, "#!")) return absl::OkStatus();
  const size_t begin =
      std::min(start.find_first_not_of(" \t", 2), start.size());
  const std::string interpreter = start.substr(
      begin,
      start.find_first_of(std::string_view(" \t\n\0", 4), begin) - begin);
  if (interpreter.empty() || access(interpreter.c_str(), X_OK) == 0)
    return absl::OkStatus();
  const int error = errno;
  return CannotStart(
      absl::StrCat(script, ": its interpreter ", Brief(interpreter)), error);
}

// Checks the standard streams as well as /dev/tty, because a root file system
// without /proc often lacks /dev too.
bool HasTerminal() {
  for (int fd = 0; fd <= STDERR_FILENO; ++fd) {
    if (tcgetpgrp(fd) >= 0) return true;
  }
  const int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (terminal >= 0) close(terminal);
  return terminal >= 0;
}

}  // namespace

absl::StatusOr<Signals> Signals::Catch() {
  Signals signals;
  const sigset_t caught = SignalsToCatch();
  struct sigaction by_default {};
  by_default.sa_handler = SIG_DFL;
  sigaction(SIGCHLD, &by_default, nullptr);  // SIG_IGN would break waitid.
  pthread_sigmask(SIG_BLOCK, &caught, &signals.before_);
  signals.signals_ = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
  signals.wake_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (signals.signals_ >= 0 && signals.wake_ >= 0) return signals;
  return Failed(absl::StatusCode::kResourceExhausted,
                "cannot create a signalfd or eventfd", errno);
}

Signals::Signals(Signals&& other) noexcept
    : before_(other.before_),
      signals_(std::exchange(other.signals_, -1)),
      wake_(std::exchange(other.wake_, -1)) {}

Signals::~Signals() {
  if (signals_ >= 0) close(signals_);
  if (wake_ >= 0) close(wake_);
}

bool Signals::Signal::stops() const {
  return number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

Signals::Signal Signals::Next(absl::Duration timeout) const {
  ReapChildren();
  const Signal signal = NextOrStop(timeout);
  if (!signal.stops()) return signal;
  Suspend(signal);
  return {};
}

void Signals::Suspend(Signal signal) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal.number);
  raise(signal.number);
  pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
  pthread_sigmask(SIG_BLOCK, &one, nullptr);
}

Signals::Signal Signals::NextOrStop(absl::Duration timeout) const {
  std::array<pollfd, 2> fds = {pollfd{signals_, POLLIN, 0},
                               pollfd{wake_, POLLIN, 0}};
  const timespec limit =
      absl::ToTimespec(std::max(timeout, absl::ZeroDuration()));
  const bool ends = timeout < absl::InfiniteDuration();
  ppoll(fds.data(), fds.size(), ends ? &limit : nullptr, nullptr);
  uint64_t times = 0;
  [[maybe_unused]] const ssize_t woken = read(wake_, &times, sizeof times);
  signalfd_siginfo info{};
  if (read(signals_, &info, sizeof info) != sizeof info) return {};
  const int number = static_cast<int>(info.ssi_signo);
  // On a hangup, the kernel signals only the session leader. The rest of the
  // job gets SIGHUP when the leader exits.
  const bool alone = number == SIGHUP && getsid(0) == getpid();
  // The kernel also sends SIGALRM and SIGXCPU, but to this process only.
  const bool of_terminal =
      number == SIGHUP || number == SIGINT || number == SIGQUIT;
  return {number, of_terminal && info.ssi_code == SI_KERNEL && !alone};
}

void Signals::Wake() const {
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = write(wake_, &one, sizeof one);
}

void Signals::Restore() const {
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

absl::StatusOr<Child> Child::Start(const std::vector<std::string>& words,
                                   const std::vector<std::string>& variables,
                                   const Signals& signals,
                                   absl::FunctionRef<bool()> is_in_time) {
  std::vector<std::string> texts = words;
  std::vector<std::string> all_variables = EnvironmentWith(variables);
  const std::vector<char*> argv = Pointers(&texts);
  const std::vector<char*> environment = Pointers(&all_variables);
  const std::vector<pid_t> inherited = Descendants(0, {});
  const bool has_group = !IsProcUsable() && !HasTerminal();
  int pipe_ends[2];
  if (pipe2(pipe_ends, O_CLOEXEC) != 0) {
    return Failed(absl::StatusCode::kResourceExhausted, "cannot create a pipe",
                  errno);
  }
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  absl::StatusOr<Guard> guard = Guard::Start([&] {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (has_group) setpgid(0, 0);
    signals.Restore();
    signal(SIGPIPE, SIG_DFL);  // libmariadb makes its process ignore it.
    const bool starts = is_in_time();
    if (starts) execvpe(argv[0], argv.data(), environment.data());
    const int error = starts ? errno : ETIME;
    [[maybe_unused]] const ssize_t written =
        write(pipe_ends[1], &error, sizeof error);
    _exit(127);
  });
  close(pipe_ends[1]);
  int error = 0;
  // The child writes errno if exec fails. A successful exec closes the pipe.
  const bool failed =
      guard.ok() && read(pipe_ends[0], &error, sizeof error) == sizeof error;
  close(pipe_ends[0]);
  if (!guard.ok()) return guard.status();
  if (!failed) return Child(*std::move(guard), has_group, inherited);
  if (error == ETIME) return absl::DeadlineExceededError("too late");
  return CannotStart(words[0], error);
}

absl::Status Child::CheckProgram(const std::string& program) {
  std::vector<std::string> folders = {""};
  if (!absl::StrContains(program, '/')) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool never sets a variable.
    const char* const path = std::getenv("PATH");
    if (path == nullptr) return absl::OkStatus();
    folders = absl::StrSplit(path, ':');
  }
  int error = ENOENT;
  for (const std::string& folder : folders) {
    const std::string file =
        folder.empty() ? program : absl::StrCat(folder, "/", program);
    struct stat info = {};
    const bool may_run = access(file.c_str(), X_OK) == 0;
    if (may_run && stat(file.c_str(), &info) == 0 && S_ISREG(info.st_mode))
      return CheckInterpreter(file);
    if (may_run || errno == EACCES) error = EACCES;
  }
  return CannotStart(program, error);
}

absl::Status Child::CheckReach() {
  if (IsProcUsable()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "/proc is missing or belongs to another PID namespace, so trivet cannot "
      "stop ",
      HasTerminal() ? "the processes that the command starts"
                    : "a process that leaves the command's process group",
      "; mount /proc"));
}

std::optional<pid_t> Child::Send(Signals::Signal signal) const {
  std::optional<pid_t> out_of_reach;
  // The command already has the signal, because the terminal has sent it to
  // trivet's whole process group.
  if (signal.by_terminal && !has_group_) return out_of_reach;
  for (const pid_t process : Running()) {
    if (kill(process, signal.number) != 0 && errno == EPERM) {
      out_of_reach = std::abs(process);
    }
  }
  return out_of_reach;
}

void Child::Stop() const {
  std::set<pid_t> stopped;
  // Repeat until no new process is found, because a process may have forked
  // just before it was stopped.
  for (bool is_complete = false; !is_complete;) {
    is_complete = true;
    for (const pid_t process : Running()) {
      if (stopped.insert(process).second && kill(process, SIGSTOP) == 0)
        is_complete = false;
    }
  }
}

std::optional<int> Child::TryWait(bool all) {
  for (const pid_t ended : guard_.Reap()) inherited_.erase(ended);
  const bool waits_for_all = all || guard_.was_killed();
  return waits_for_all && !Running().empty() ? std::nullopt : guard_.status();
}

// Parents come first, so they are signalled first. A shell that outlived its
// child would start its next command.
std::vector<pid_t> Child::Running() const {
  const pid_t group = -guard_.command();
  if (has_group_ && (kill(group, 0) == 0 || errno == EPERM)) return {group};
  std::vector<pid_t> running = Descendants(
      guard_.status().has_value() ? 0 : guard_.command(), inherited_);
  running.erase(std::remove(running.begin(), running.end(), guard_.pid()),
                running.end());
  return running;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/guard.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Maps each process to its parent. The map is empty if /proc is not usable.
std::map<pid_t, pid_t> Parents() {
  std::map<pid_t, pid_t> parents;
  if (!IsProcUsable()) return parents;
  std::error_code missing;
  for (const auto& process :
       std::filesystem::directory_iterator("/proc", missing)) {
    std::ifstream file(process.path() / "stat");
    std::string stat;
    std::getline(file, stat, '\0');
    // "PID (NAME) STATE PARENT ...", and a name may have any bytes.
    const size_t name_end = stat.rfind(')');
    pid_t pid = 0;
    pid_t parent = 0;
    char state = 0;
    if (name_end != stat.npos && std::istringstream(stat) >> pid &&
        std::istringstream(stat.substr(name_end + 1)) >> state >> parent) {
      parents.emplace(pid, parent);
    }
  }
  return parents;
}

// Returns the exit status, or -N if signal N ended the process.
int ResultIn(const siginfo_t& info) {
  return info.si_code == CLD_EXITED ? info.si_status : -info.si_status;
}

absl::Status CannotCreate(const std::string& what, int error) {
  return absl::ResourceExhaustedError("cannot " + what + ": " +
                                      std::generic_category().message(error));
}

// Makes `fd` the standard output, and closes all other descriptors. Otherwise
// the guard's copy of a connection to the store would keep that connection open
// after trivet has closed it.
void KeepOnlyAsStdout(int fd) {
  dup2(fd, STDOUT_FILENO);
  close(STDIN_FILENO);
#ifdef SYS_close_range
  if (syscall(SYS_close_range, STDERR_FILENO, ~0U, 0) == 0) return;
#endif
  // This limit is enough, because trivet's descriptors have the lowest numbers
  // that were free.
  constexpr int kFilesMax = 4096;
  for (int other = STDERR_FILENO; other < kFilesMax; ++other) close(other);
}

void ReportToParent(int number) {
  [[maybe_unused]] const ssize_t written =
      write(STDOUT_FILENO, &number, sizeof number);
}

// Reaps the children that have ended. If the command is among them, reports its
// result and sets `*command` to 0. Returns false if no child is left.
bool ReapAndReport(pid_t* command) {
  while (true) {
    siginfo_t info{};
    if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) return false;
    if (info.si_pid == 0) return true;
    // Report before reaping, so that trivet can reap the command itself if the
    // guard is killed before the report.
    if (info.si_pid == *command) {
      ReportToParent(ResultIn(info));
      *command = 0;
    }
    waitpid(info.si_pid, nullptr, 0);
  }
}

// Returns when trivet has written to the pipe `gate`. Exits if trivet closes it
// instead, or dies.
void AwaitGate(const int (&gate)[2]) {
  close(gate[1]);
  char go = 0;
  if (read(gate[0], &go, sizeof go) != sizeof go) _exit(0);
}

[[noreturn]] void RunGuard(pid_t parent, int reports, const int (&gate)[2],
                           absl::FunctionRef<void()> exec) {
  sigset_t signals;
  sigfillset(&signals);
  pthread_sigmask(SIG_SETMASK, &signals, nullptr);
  prctl(PR_SET_NAME, "lock-guard");  // So `killall -9 trivet` spares it.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  prctl(PR_SET_PDEATHSIG, SIGCHLD);
  if (getppid() != parent) _exit(0);
  pid_t command = fork();
  if (command == 0) {
    close(reports);  // Otherwise trivet would not notice the guard's death.
    AwaitGate(gate);
    exec();
  }
  // `pidof trivet` and `pgrep -f` read the command line, and not that name.
  char* const name = program_invocation_name;  // NOLINT(misc-include-cleaner)
  const size_t name_size = std::strlen(name);
  std::fill_n(name, name_size, ' ');
  std::copy_n("guard", std::min<size_t>(name_size, 5), name);
  const int started = command > 0 ? command : -errno;
  bool may_have_group = started > 0 && !IsProcUsable();
  // The guard needs a session of its own. With only a process group of its own,
  // the guard would keep the command's group from becoming orphaned, and a
  // stopped command would get no SIGHUP.
  setsid();
  KeepOnlyAsStdout(reports);
  ReportToParent(started);
  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  while (ReapAndReport(&command)) {
    if (getppid() == parent) {
      kill(parent, SIGCHLD);
    } else {  // Repeated after each exit: that process may just have forked.
      for (const pid_t left : Descendants(command, {})) kill(left, SIGKILL);
      if (std::exchange(may_have_group, false)) kill(-started, SIGKILL);
    }
    sigwaitinfo(&signals, nullptr);
  }
  _exit(0);
}

}  // namespace

bool IsProcUsable() {
  std::error_code missing;
  return std::filesystem::read_symlink("/proc/self", missing) ==
         std::to_string(getpid());
}

std::vector<siginfo_t> ReapChildren() {
  std::vector<siginfo_t> ended;
  siginfo_t info{};
  while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | __WNOTHREAD) == 0 &&
         info.si_pid != 0) {
    ended.push_back(info);
  }
  return ended;
}

std::vector<pid_t> Descendants(pid_t child, const std::set<pid_t>& spared) {
  std::map<pid_t, pid_t> parents = Parents();
  const pid_t self = getpid();
  if (child != 0) parents.emplace(child, self);
  std::vector<pid_t> found = {self};
  for (size_t i = 0; i < found.size(); ++i) {
    for (const auto& [process, parent] : parents) {
      if (parent == found[i] && spared.count(process) == 0)
        found.push_back(process);
    }
  }
  found.erase(found.begin());
  return found;
}

absl::StatusOr<Guard> Guard::Start(absl::FunctionRef<void()> exec) {
  int gate[2];
  if (pipe2(gate, O_CLOEXEC) != 0) return CannotCreate("create a pipe", errno);
  const absl::Cleanup close_gate = [&gate] {
    close(gate[0]);
    close(gate[1]);
  };
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return CannotCreate("create a pipe", errno);
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid == 0) RunGuard(parent, ends[1], gate, exec);
  int started = pid < 0 ? -errno : 0;
  close(ends[1]);
  Guard guard(pid < 0 ? 0 : pid, ends[0]);
  [[maybe_unused]] const ssize_t got = read(ends[0], &started, sizeof started);
  if (started < 0) return CannotCreate("fork", -started);
  if (started == 0) {
    return absl::AbortedError(
        "trivet's process lock-guard was killed; the command was not started");
  }
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  guard.command_ = started;
  const char go = 0;
  [[maybe_unused]] const ssize_t written = write(gate[1], &go, sizeof go);
  return guard;
}

Guard::Guard(Guard&& other) noexcept
    : pid_(std::exchange(other.pid_, 0)),
      reports_(std::exchange(other.reports_, -1)),
      command_(other.command_),
      result_(other.result_) {}

Guard::~Guard() {
  if (pid_ != 0 && kill(pid_, SIGKILL) == 0) waitpid(pid_, nullptr, 0);
  if (reports_ >= 0) close(reports_);
}

std::vector<pid_t> Guard::Reap() {
  std::vector<pid_t> ended;
  for (const siginfo_t& info : ReapChildren()) {
    ended.push_back(info.si_pid);
    if (info.si_pid == pid_) pid_ = 0;
    if (info.si_pid == command_ && !result_.has_value())
      result_ = ResultIn(info);
  }
  int result = 0;
  if (read(reports_, &result, sizeof result) == sizeof result) result_ = result;
  return ended;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

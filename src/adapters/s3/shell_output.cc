// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/shell_output.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/poll.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns 0 after an error.
pid_t StartShell(std::string command, int output) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, output, 1);
  sigset_t none;  // trivet's threads block every signal.
  sigemptyset(&none);
  posix_spawnattr_t settings;
  posix_spawnattr_init(&settings);
  posix_spawnattr_setsigmask(&settings, &none);
  posix_spawnattr_setflags(&settings,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  std::array<char*, 4> words = {shell.data(), flag.data(), command.data(),
                                nullptr};
  pid_t child = 0;
  const int error =
      posix_spawn(&child, words[0], &actions, &settings, words.data(), environ);
  posix_spawnattr_destroy(&settings);
  posix_spawn_file_actions_destroy(&actions);
  return error == 0 ? child : 0;
}

}  // namespace

absl::StatusOr<std::string> ShellOutput(std::string command,
                                        absl::Duration timeout,
                                        const std::atomic<bool>& is_cancelled) {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0)
    return absl::UnavailableError("cannot create a pipe");
  const pid_t child = StartShell(std::move(command), ends[1]);
  close(ends[1]);
  const MonotonicTime end = PollLoop::Now() + timeout;
  std::string output;
  std::array<char, 4096> bytes = {};
  int status = 0;  // It stays 0 if the program reaps its children itself.
  bool runs = child != 0;
  for (int fd = ends[0];
       runs && !is_cancelled && output.size() < 65536 && PollLoop::Now() < end;
       runs = fd >= 0 || waitpid(child, &status, WNOHANG) == 0) {
    if (!PollLoop::Block(
            {fd, POLLIN, PollLoop::Now() + absl::Milliseconds(20)}))
      continue;
    const ssize_t got = read(fd, bytes.data(), bytes.size());
    if (got > 0) output.append(bytes.data(), static_cast<size_t>(got));
    if (got == 0) fd = -1;
  }
  close(ends[0]);
  if (child == 0) return absl::UnavailableError("cannot start /bin/sh");
  if (!runs && status == 0) return output;
  if (!runs) return absl::UnknownError("it failed; run it by hand to see why");
  kill(-child, SIGKILL);
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return absl::UnavailableError("it took over " +
                                absl::FormatDuration(timeout) +
                                ", or printed over 64 KiB");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/testing/runner/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/bytes.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// CLOCK_MONOTONIC stops while the machine is suspended, so a suspend does not
// count against the time limits.
absl::Duration Now() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return absl::DurationFromTimespec(now);
}

// The status of a child that other code has already reaped.
constexpr int kUnknown = -1;

// Returns the wait status; with WNOHANG, nullopt if the process still runs.
std::optional<int> StatusOf(pid_t pid, int options) {
  int status = 0;
  while (true) {
    const pid_t ended = waitpid(pid, &status, options);
    if (ended == pid) return status;
    if (ended == 0) return std::nullopt;
    if (errno != EINTR) return kUnknown;
  }
}

std::string DescribeChildExit(int status) {
  if (status == kUnknown) return "unknown exit status";
  if (WIFSIGNALED(status)) return absl::StrCat("signal ", WTERMSIG(status));
  if (WEXITSTATUS(status) == EXIT_SUCCESS) return "";
  return absl::StrCat("exit status ", WEXITSTATUS(status));
}

void Close(int* pipe) {
  if (*pipe >= 0) close(*pipe);
  *pipe = -1;
}

// Prefixes `message` with its length.
std::string Framed(std::string_view message) {
  std::string bytes;
  ByteWriter writer(&bytes);
  writer.U64(message.size());
  writer.Raw(message);
  return bytes;
}

// Removes and returns the first message, or nullopt if it is incomplete.
std::optional<std::string> TakeFramed(std::string_view* bytes) {
  ByteReader reader(*bytes);
  const uint64_t size = reader.U64();
  if (!reader.ok() || reader.remaining() < size) return std::nullopt;
  std::string message(reader.Raw(size));
  bytes->remove_prefix(bytes->size() - reader.remaining());
  return message;
}

// Appends available data to `bytes`, and closes the pipe at EOF. Returns
// whether more may be available. REQUIRES: the pipe is non-blocking.
bool ReadSome(int* pipe, std::string* bytes) {
  if (*pipe < 0) return false;
  std::array<char, size_t{1} << 16> buffer;
  const ssize_t got = read(*pipe, buffer.data(), buffer.size());
  if (got > 0) bytes->append(buffer.data(), static_cast<size_t>(got));
  if (got > 0 || (got < 0 && errno == EINTR)) return true;
  if (got == 0 || errno != EAGAIN) Close(pipe);
  return false;
}

[[noreturn]] void ChildMain(
    pid_t parent, int messages, int errors, ChildProcesses::Notes* notes,
    absl::FunctionRef<void(const ChildProcesses::Parent&)> work) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(EXIT_FAILURE);  // The parent died already.
  // The pipe may be descriptor 0, 1 or 2 if the program started with those
  // closed.
  const int channel = fcntl(messages, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  close(messages);
  if (errors != STDERR_FILENO) {
    dup2(errors, STDERR_FILENO);
    close(errors);
  }
  // An exception must not unwind into stack frames inherited from the parent.
  [&]() noexcept { work(ChildProcesses::Parent(channel, notes)); }();
  // Run exit handlers, for coverage data and leak checks.
  std::exit(EXIT_SUCCESS);  // NOLINT(concurrency-mt-unsafe): one thread
}

}  // namespace

// Memory that a child shares with its parent. A buggy child may corrupt it, so
// `used` is always bounds-checked.
struct ChildProcesses::Notes {
  std::atomic<size_t> used;  // Stored last, in case the child dies mid-write.
  std::atomic<bool> full;    // Drops all later notes, to leave no gaps.
  std::array<char, size_t{1} << 20> bytes;
};

void ChildProcesses::Unmap::operator()(Notes* notes) const {
  munmap(notes, sizeof(*notes));
}

void ChildProcesses::Parent::Send(std::string_view message) const {
  const std::string bytes = Framed(message);
  std::string_view left = bytes;
  while (!left.empty()) {
    const ssize_t wrote = write(pipe_, left.data(), left.size());
    if (wrote < 0 && errno != EINTR) return;  // Shows as an early exit.
    if (wrote > 0) left.remove_prefix(static_cast<size_t>(wrote));
  }
}

void ChildProcesses::Parent::Note(std::string_view message) const {
  const std::string bytes = Framed(message);
  const size_t used = notes_->used.load(std::memory_order_relaxed);
  if (notes_->full || used > notes_->bytes.size() ||
      bytes.size() > notes_->bytes.size() - used) {
    notes_->full = true;
    return;
  }
  std::copy(bytes.begin(), bytes.end(), notes_->bytes.data() + used);
  notes_->used.store(used + bytes.size(), std::memory_order_release);
}

void ChildProcesses::Parent::ClearNotes() const {
  notes_->full = false;
  notes_->used.store(0, std::memory_order_release);
}

ChildProcesses::ChildProcesses(absl::Duration limit)
    : limit_(limit), last_poll_(Now()) {
  // If the program inherited an ignored SIGCHLD, the kernel would discard the
  // children's exit statuses.
  struct sigaction now {};
  if (sigaction(SIGCHLD, nullptr, &now) == 0 && now.sa_handler == SIG_IGN) {
    now.sa_handler = SIG_DFL;
    sigaction(SIGCHLD, &now, nullptr);
  }
}

ChildProcesses::~ChildProcesses() {
  for (Child& child : children_) Kill(&child);
}

absl::Status ChildProcesses::Start(
    uint64_t key, absl::FunctionRef<void(const Parent& parent)> work) {
  void* const shared = mmap(nullptr, sizeof(Notes), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) {
    return absl::ErrnoToStatus(errno, "cannot share memory with a child");
  }
  std::unique_ptr<Notes, Unmap> notes(static_cast<Notes*>(shared));
  notes->used = 0;
  notes->full = false;
  std::array<int, 2> messages = {-1, -1};
  std::array<int, 2> errors = {-1, -1};
  if (pipe2(messages.data(), O_CLOEXEC) != 0 ||
      pipe2(errors.data(), O_CLOEXEC) != 0) {
    const int error = errno;
    for (int& end : messages) Close(&end);
    return absl::ErrnoToStatus(error, "cannot make a pipe to a child process");
  }
  std::fflush(nullptr);  // Or the child would repeat buffered output.
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid == 0) {
    close(messages[0]);
    if (errors[0] != STDERR_FILENO) close(errors[0]);
    ChildMain(parent, messages[1], errors[1], notes.get(), work);
  }
  const int error = errno;
  Close(&messages[1]);
  Close(&errors[1]);
  if (pid < 0) {
    Close(&messages[0]);
    Close(&errors[0]);
    return absl::ErrnoToStatus(error, "cannot start a child process");
  }
  for (const int pipe : {messages[0], errors[0]}) {
    fcntl(pipe, F_SETFL, O_NONBLOCK);
  }
  children_.push_back({key, pid, messages[0], errors[0], polled_ + limit_,
                       std::move(notes), "", 0, "", false, std::nullopt});
  return absl::OkStatus();
}

void ChildProcesses::ResetDeadline(uint64_t key) {
  for (Child& child : children_) {
    if (child.key == key) child.deadline = polled_ + limit_;
  }
}

ChildProcesses::Event ChildProcesses::Await() {
  while (true) {
    if (std::optional<Event> event = TakeEvent()) return *std::move(event);
    Poll();
  }
}

std::optional<ChildProcesses::Event> ChildProcesses::TakeEvent() {
  for (size_t i = 0; i < children_.size(); ++i) {
    Child& child = children_[i];
    if (std::optional<std::string> message = TakeMessage(&child)) {
      Event event;
      event.key = child.key;
      event.message = std::move(message);
      return event;
    }
    if (child.status.has_value()) return Reap(i, /*timed_out=*/false);
    if (child.deadline <= polled_) return Reap(i, /*timed_out=*/true);
  }
  return std::nullopt;
}

std::optional<std::string> ChildProcesses::TakeMessage(Child* child) {
  std::string_view left = child->received;
  left.remove_prefix(child->consumed);
  std::optional<std::string> message = TakeFramed(&left);
  child->consumed = child->received.size() - left.size();
  if (!message.has_value()) {
    child->received.erase(0, child->consumed);
    child->consumed = 0;
  }
  return message;
}

ChildProcesses::Event ChildProcesses::Reap(size_t i, bool timed_out) {
  Child child = std::move(children_[i]);
  children_.erase(children_.begin() + static_cast<ptrdiff_t>(i));
  Event event;
  event.key = child.key;
  if (child.stderr_truncated) event.stderr_text = "[...]";
  event.stderr_text += child.stderr_text;
  event.died = DescribeChildExit(Kill(&child));
  event.timed_out = timed_out;
  const size_t used = child.notes->used.load(std::memory_order_acquire);
  std::string_view notes(child.notes->bytes.data(),
                         std::min(used, child.notes->bytes.size()));
  while (std::optional<std::string> note = TakeFramed(&notes)) {
    event.notes.push_back(*std::move(note));
  }
  return event;
}

// Drains both pipes. Bounded, because a child may write forever.
void ChildProcesses::Read(Child* child) {
  constexpr int kRoundsMax = 64;
  constexpr size_t kStderrMax = size_t{1} << 20;
  for (int i = 0; i < kRoundsMax; ++i) {
    const bool more_messages = ReadSome(&child->messages, &child->received);
    const bool more_stderr = ReadSome(&child->errors, &child->stderr_text);
    if (!more_messages && !more_stderr) return;
    if (child->stderr_text.size() > 2 * kStderrMax) {
      child->stderr_text.erase(0, child->stderr_text.size() - kStderrMax);
      child->stderr_truncated = true;
    }
  }
}

// Waits until a child writes, exits or times out.
void ChildProcesses::Poll() {
  // C libraries declare these in private headers behind <poll.h>.
  // NOLINTBEGIN(misc-include-cleaner)
  std::vector<pollfd> waiting;
  waiting.reserve(2 * children_.size());
  // Wake periodically, because an exit causes no EOF while descendants hold the
  // pipes. Wake sooner after an EOF, since that child is about to exit.
  absl::Duration wait = absl::Milliseconds(100);
  for (const Child& child : children_) {
    waiting.push_back({child.messages, POLLIN, 0});  // ppoll ignores -1.
    waiting.push_back({child.errors, POLLIN, 0});
    wait = std::min(wait, child.deadline - polled_);
    if (child.messages < 0) wait = std::min(wait, absl::Microseconds(200));
  }
  const timespec time = absl::ToTimespec(wait);
  ppoll(waiting.data(), waiting.size(), &time, nullptr);
  // NOLINTEND(misc-include-cleaner)
  // A longer gap means that this process was stopped or blocked on output. The
  // children were probably held up too, so do not charge them for it.
  const absl::Duration now = Now();
  polled_ += std::min(now - last_poll_, absl::Milliseconds(250));
  last_poll_ = now;
  for (Child& child : children_) {
    child.status = StatusOf(child.pid, WNOHANG);
    Read(&child);  // After waitpid, to get all output of an exited child.
  }
}

void ChildProcesses::KillAbove(uint64_t key) {
  const auto first =
      std::partition(children_.begin(), children_.end(),
                     [key](const Child& child) { return child.key <= key; });
  for (auto child = first; child != children_.end(); ++child) Kill(&*child);
  children_.erase(first, children_.end());
}

// Returns the wait status. Does not signal a reaped child, because its pid may
// have been reused.
int ChildProcesses::Kill(Child* child) {
  Close(&child->messages);
  Close(&child->errors);
  if (!child->status.has_value()) {
    kill(child->pid, SIGKILL);
    child->status = StatusOf(child->pid, /*options=*/0);
  }
  return child->status.value_or(kUnknown);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

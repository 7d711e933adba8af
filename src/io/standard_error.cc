// SPDX-License-Identifier: Apache-2.0

#include "src/io/standard_error.h"

#if defined(_WIN32)
#include <windows.h>
#else
#include <fcntl.h>
#include <sys/poll.h>
#include <unistd.h>
#endif

#include <cerrno>
#include <cstddef>
#include <string_view>

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

#if defined(_WIN32)

void WriteToStandardError(std::string_view text) {
  DWORD written = 0;
  WriteFile(GetStdHandle(STD_ERROR_HANDLE), text.data(),
            static_cast<DWORD>(text.size()), &written, nullptr);
}

#else

namespace {

// After stderr is closed, the next file or socket gets its descriptor number,
// and a log line would corrupt that file or socket. The descriptors of trivet
// and of the stores' clients can be recognized, because they are close-on-exec,
// and a real stderr is not.
bool HasStandardError() { return fcntl(STDERR_FILENO, F_GETFD) == 0; }

// If the process started without stderr, nothing is ever written. This also
// protects the application's own files, which may not be close-on-exec.
const bool began_without_stderr = !HasStandardError();

}  // namespace

void WriteToStandardError(std::string_view text) {
  while (!text.empty() && !began_without_stderr && HasStandardError()) {
    const auto written = write(STDERR_FILENO, text.data(), text.size());
    if (written > 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
      pollfd writable = {STDERR_FILENO, POLLOUT, 0};
      poll(&writable, 1, /*timeout=*/-1);
    } else {
      return;
    }
  }
}

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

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

// After stderr is closed, the next file or socket gets its number, and a line
// would corrupt that. Those of trivet and of the stores' clients are closed on
// exec, which an inherited or redirected stderr is not.
bool HasStandardError() { return fcntl(STDERR_FILENO, F_GETFD) == 0; }

// Covers the host's own files, too.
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

// SPDX-License-Identifier: Apache-2.0
// Names for the machine's boot clock, CLOCK_BOOTTIME. Two processes can compare
// their readings of that clock only if they get the same name for it.

#ifndef TRIVET_SRC_IO_BOOT_CLOCK_H_
#define TRIVET_SRC_IO_BOOT_CLOCK_H_

#include <sys/stat.h>
#if defined(__linux__)
#include <sys/syscall.h>
#include <unistd.h>
#endif

#include <cerrno>
#include <ctime>
#include <fstream>
#include <string>

#include "absl/strings/match.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the file's words with one space between them.
inline std::string WordsOfFile(const char* path) {
  std::ifstream file(path);
  std::string words;
  for (std::string word; file >> word;) {
    words += words.empty() ? word : " " + word;
  }
  return words;
}

// Returns "" if unknown. The name includes the offsets, because the kernel
// reuses the inode of a deleted namespace.
inline std::string NameOfTimeNamespace() {
  struct stat own {};
  if (stat("/proc/self/ns/time", &own) != 0) {
    return errno == ENOENT ? "0" : "";  // ENOENT: no time namespaces.
  }
  // timens_offsets describes the namespace of future children, so it is usable
  // only if that is this process's own namespace.
  struct stat next {};
  if (stat("/proc/self/ns/time_for_children", &next) != 0 ||
      own.st_ino != next.st_ino) {
    return "";
  }
  const std::string offsets = WordsOfFile("/proc/self/timens_offsets");
  if (offsets.empty()) return "";
  return std::to_string(own.st_ino) + " " + offsets;
}

// Returns "BOOT-ID/TIME-NAMESPACE", or "" if either is unknown.
inline std::string NameOfBootClock() {
  const std::string boot = WordsOfFile("/proc/sys/kernel/random/boot_id");
  const std::string space = NameOfTimeNamespace();
  return boot.empty() || space.empty() ? "" : boot + "/" + space;
}

// Whether a library such as libfaketime shifts the clock for this process.
inline bool IsBootClockShifted() {
#if defined(__linux__) && defined(__LP64__)
  timespec before = {};
  timespec own = {};
  timespec after = {};
  syscall(SYS_clock_gettime, CLOCK_BOOTTIME, &before);
  clock_gettime(CLOCK_BOOTTIME, &own);
  syscall(SYS_clock_gettime, CLOCK_BOOTTIME, &after);
  return own.tv_sec < before.tv_sec || own.tv_sec > after.tv_sec;
#else
  return false;
#endif
}

// Like NameOfBootClock, but also tells apart the clones of a running virtual
// machine. Such clones share a boot id, but their clocks have stood still for
// different times. So they report different wall-clock times for the boot, and
// the name includes that time.
inline std::string GlobalNameOfBootClock() {
  if (IsBootClockShifted()) return "";
  const std::string name = NameOfBootClock();
  std::ifstream file("/proc/stat");
  for (std::string line; !name.empty() && std::getline(file, line);) {
    if (absl::StartsWith(line, "btime ")) return line.append(" ").append(name);
  }
  return "";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BOOT_CLOCK_H_

// SPDX-License-Identifier: Apache-2.0
//
// Helpers for tests of the modes with which files are created.

#ifndef TRIVET_TESTS_SUPPORT_FILE_MODES_H_
#define TRIVET_TESTS_SUPPORT_FILE_MODES_H_

#include <sys/stat.h>
#include <sys/types.h>

#include <filesystem>
#include <string>

namespace trivet {

inline int ModeOf(const std::string& path) {
  return static_cast<int>(std::filesystem::status(path).permissions());
}

// While this object exists, the process has the umask 022, under which new
// files are readable by all users.
class UsualUmask {
 public:
  UsualUmask() = default;
  ~UsualUmask() { umask(before_); }
  UsualUmask(const UsualUmask&) = delete;
  UsualUmask& operator=(const UsualUmask&) = delete;

 private:
  const mode_t before_ = umask(022);
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_FILE_MODES_H_

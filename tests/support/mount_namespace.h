// SPDX-License-Identifier: Apache-2.0
//
// Lets a test make real mounts, which no other process sees.

#ifndef TRIVET_TESTS_SUPPORT_MOUNT_NAMESPACE_H_
#define TRIVET_TESTS_SUPPORT_MOUNT_NAMESPACE_H_

#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <fstream>

namespace trivet {

// Needs root, or a system that allows user namespaces. A process can enter a
// user namespace only while it has a single thread.
inline bool EnterOwnMountNamespace() {
  if (unshare(CLONE_NEWNS) != 0) {
    const auto user = getuid();
    const auto group = getgid();
    if (unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return false;
    std::ofstream("/proc/self/setgroups") << "deny";
    std::ofstream("/proc/self/uid_map") << "0 " << user << " 1";
    std::ofstream("/proc/self/gid_map") << "0 " << group << " 1";
  }
  return mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_MOUNT_NAMESPACE_H_

// SPDX-License-Identifier: Apache-2.0
//
// ServerProcess: a server of a test's own, in a process that ends with the
// test, however that ends.
//
//   ServerProcess server({program, "--port", std::to_string(FreePort())});
//   server.Start("Ready to accept connections");
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_SERVERS_SERVER_PROCESS_H_
#define TRIVET_TESTS_SERVERS_SERVER_PROCESS_H_

#include <sys/types.h>

#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "tests/support/real_time.h"

namespace trivet {

// Reserves a port of loopback until this process ends. Connections to it are
// refused, except while a server listens there, which must set SO_REUSEADDR.
int FreePort();

// What the servers' packages were unpacked into, and a program of theirs.
std::string ServersFolder();

class ServerProcess {
 public:
  // `words` are its command line. As `user`, unless that is 0.
  explicit ServerProcess(std::vector<std::string> words, uid_t user = 0);
  ~ServerProcess() { Kill(); }
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  // REQUIRES: it does not run. Returns when it has said `ready` on its stdout
  // or stderr; false if it has ended instead, or has not said so in a minute.
  bool Start(std::string_view ready);

  // Returns when it has said `text` since it was started; false as above.
  bool Await(std::string_view text);

  bool runs() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }

  void Kill();            // As by kill -9. Returns when it has ended.
  void Stop(int signal);  // Asks it to end, and waits for that.
  void Pause();
  void Continue();

  // All that it has said since it was started; or until it ends by itself.
  std::string said();
  std::string Finish();

 private:
  void Listen(int from);

  std::vector<std::string> words_;
  const uid_t user_;
  pid_t pid_ = 0;
  std::thread listener_;  // Whoever is not listened to stands still.
  SharedState state_;
  std::string said_;
  bool silent_ = false;  // For good.
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_SERVER_PROCESS_H_

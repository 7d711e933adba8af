// SPDX-License-Identifier: Apache-2.0
//
// ForeignClient: a program in another language that does what it is told: it
// reads a line and answers with one. It ends with the test, however that ends.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_SERVERS_FOREIGN_CLIENT_H_
#define TRIVET_TESTS_SERVERS_FOREIGN_CLIENT_H_

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

namespace trivet {

class ForeignClient {
 public:
  explicit ForeignClient(std::vector<std::string> words);
  ~ForeignClient();
  ForeignClient(const ForeignClient&) = delete;
  ForeignClient& operator=(const ForeignClient&) = delete;

  pid_t pid() const { return pid_; }

  void Tell(std::string_view line);

  // Its next line, for which this waits; empty: it has ended, and the test has
  // failed.
  std::string Answer();

  std::string Ask(std::string_view line) {
    Tell(line);
    return Answer();
  }

 private:
  pid_t pid_ = 0;
  int socket_ = -1;
  std::string read_;  // And not yet asked for.
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_FOREIGN_CLIENT_H_

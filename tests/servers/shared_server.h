// SPDX-License-Identifier: Apache-2.0
//
// SharedServer: one server for all cases of a process. List those cases under
// TOGETHER in trivet_test.

#ifndef TRIVET_TESTS_SERVERS_SHARED_SERVER_H_
#define TRIVET_TESTS_SERVERS_SHARED_SERVER_H_

#include <string>

#include "absl/strings/str_cat.h"

namespace trivet {

template <typename Server>
class SharedServer {
 public:
  Server& server() const { return *server_; }

  // Differs for each object. A case keeps its data under this name, so that
  // even a late request of an earlier case cannot change them.
  const std::string& name() const { return name_; }

  void Kill() { server_->Kill(); }
  void Start() { server_->Start(); }

 private:
  static Server* TheServer() {
    static Server server;
    return &server;
  }

  static inline int cases = 0;
  Server* const server_ = TheServer();
  const std::string name_ = absl::StrCat("case", ++cases);
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_SHARED_SERVER_H_

// SPDX-License-Identifier: Apache-2.0
//
// TcpProxy: a network between one client and one server that a test can break.
// A process of its own, on a free port of this machine's loopback; it ends with
// the test, however that ends.
//
//   client --connect--> port() [proxy] --connect--> the server's port
//
// What is held back is not lost: TCP loses nothing. It comes when it is let
// through again, or never, if the connections are cut before.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_SERVERS_TCP_PROXY_H_
#define TRIVET_TESTS_SERVERS_TCP_PROXY_H_

#include <sys/types.h>

#include <chrono>

namespace trivet {

class TcpProxy {
 public:
  // `delay` is added in each direction.
  explicit TcpProxy(int server_port, std::chrono::microseconds delay = {});
  ~TcpProxy();
  TcpProxy(const TcpProxy&) = delete;
  TcpProxy& operator=(const TcpProxy&) = delete;

  int port() const { return port_; }

  // Each has taken effect when it returns.
  void Cut();  // All connections; new ones may be made.
  void Hold(bool to_server, bool to_client);

  // Silently drops whatever the connections carry from now on, as a NAT does
  // that has forgotten them. `idle_only`: those that have carried nothing for
  // 100 ms.
  void Forget(bool idle_only);

  // Returns once the clients have closed all forgotten connections.
  void AwaitForgottenClosed();

 private:
  void Tell(char command);

  int port_ = 0;
  pid_t pid_ = 0;
  int commands_ = -1;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_TCP_PROXY_H_

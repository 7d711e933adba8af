// SPDX-License-Identifier: Apache-2.0
//
// Requests and replies of up to 64 KiB over Unix sockets. Replace this by your
// own RPC.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_RPC_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_RPC_H_

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <string>

#include "trivet/host/executor.h"

template <typename Attach>
int OpenSocket(const std::string& path, Attach attach) {
  sockaddr_un address = {AF_UNIX, {}};
  if (path.size() >= sizeof(address.sun_path)) return -1;
  path.copy(address.sun_path, path.size());
  const int fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);
  const timeval timeout = {1, 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(fd, SOL_SOCKET, option, &timeout, sizeof(timeout));
  if (attach(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0)
    return fd;
  close(fd);
  return -1;
}

inline std::string ReadMessage(int fd) {
  char bytes[65536];
  const auto size =
      static_cast<size_t>(recv(fd, bytes, sizeof(bytes), MSG_TRUNC));
  return {bytes, size <= sizeof(bytes) ? size : 0};
}

// Returns "" if the request failed or was refused.
inline std::string Rpc(const std::string& path, const std::string& request) {
  const int fd = OpenSocket(path, connect);
  if (fd < 0) return "";
  send(fd, request.data(), request.size(), MSG_NOSIGNAL);
  std::string reply = ReadMessage(fd);
  close(fd);
  return reply;
}

// Returns only if it cannot listen.
template <typename Server>
void ServeRpc(const std::string& path, trivet::Executor* threads,
              Server* server) {
  unlink(path.c_str());
  const int listener = OpenSocket(path, bind);
  while (listener >= 0 && listen(listener, 128) == 0) {
    const int fd = accept(listener, nullptr, nullptr);
    if (fd < 0) continue;
    threads->Post([fd, server] {
      const std::string reply = server->Handle(ReadMessage(fd));
      send(fd, reply.data(), reply.size(), MSG_NOSIGNAL);
      close(fd);
    });
  }
}

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_RPC_H_

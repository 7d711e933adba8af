// SPDX-License-Identifier: Apache-2.0
//
// SocketFile: the file of a server's Unix socket.
//
// gRPC cannot be given the final path. It would replace the socket of a running
// process, and it would accept connections before the mode could be set. So the
// server listens in a private folder, from which its socket is moved into
// place.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_SOCKET_FILE_H_
#define TRIVET_SRC_ADAPTERS_GRPC_SOCKET_FILE_H_

#include <sys/stat.h>
#include <sys/types.h>

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT SocketFile {
 public:
  // Calls `listen` with a temporary address, and then moves that socket to
  // `path`, with the permissions `mode`. Replaces only a socket on which no
  // process listens. After an error, the caller must stop its server.
  absl::Status Create(
      const std::string& path, mode_t mode,
      absl::FunctionRef<absl::Status(const std::string& address)> listen);

  // Removes the file, unless another file has taken its place. Call this before
  // the server stops, because another process may take the path afterwards.
  void Remove();

 private:
  std::string path_;  // Empty if there is no file.
  struct stat created_ = {};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_SOCKET_FILE_H_

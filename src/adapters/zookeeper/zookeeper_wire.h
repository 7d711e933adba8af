// SPDX-License-Identifier: Apache-2.0
//
// Encodes and decodes the records of zookeeper.jute that the adapter uses.
//
//   client                     server
//   handshake: session  --->
//                       <---   session and its timeout
//   xid, request        --->
//                       <---   xid, response       in request order
//                       <---   -1, watch event     at any time
//
// Messages, strings and lists start with their length. Integers are big-endian.
//
// Thread safety: the functions are pure, and the class is thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_WIRE_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_WIRE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// --- Encoding. Each result includes its length prefix. -----------------------

struct ZooKeeperSession {
  int64_t id = 0;  // 0 if there is no session.
  std::string password = std::string(16, '\0');
  int64_t last_zxid = 0;   // The latest transaction seen in a reply.
  absl::Duration timeout;  // Requested, or negotiated after the handshake.
};

TRIVET_EXPORT std::string EncodeZooKeeperHandshake(
    const ZooKeeperSession& session);

// `login` is "user:password". The reply has the xid kZooKeeperLoginXid.
TRIVET_EXPORT std::string EncodeZooKeeperLogin(std::string_view login);

// With `creator_only`, a new node's ACL admits only the current login and those
// in `request.acl`.
TRIVET_EXPORT std::string EncodeZooKeeperRequest(
    int32_t xid, const ZooKeeperRequest& request, bool creator_only);

TRIVET_EXPORT std::string EncodeZooKeeperClose(int32_t xid);

// --- Decoding ----------------------------------------------------------------

inline constexpr int32_t kZooKeeperEventXid = -1;
inline constexpr int32_t kZooKeeperLoginXid = -4;

// Splits a byte stream into messages.
class TRIVET_EXPORT ZooKeeperMessages {
 public:
  void Feed(std::string_view bytes) { bytes_.append(bytes); }

  // Sets `message` to the next message without its length prefix, valid until
  // the next call. Returns false if it is incomplete, and kUnavailable if its
  // length is invalid.
  absl::StatusOr<bool> Next(std::string_view* message);

 private:
  std::string bytes_;  // Those before `read_` were returned.
  size_t read_ = 0;
};

// The decoders return kUnavailable for malformed input.

// Sets the session's id to 0 if the session has expired.
TRIVET_EXPORT absl::Status DecodeZooKeeperHandshake(std::string_view message,
                                                    ZooKeeperSession* session);

struct ZooKeeperReply {
  int32_t xid = 0;
  int64_t last_zxid = 0;  // The server's latest transaction, if positive.
  int code = 0;
  std::string_view rest;
};
TRIVET_EXPORT absl::StatusOr<ZooKeeperReply> DecodeZooKeeperReply(
    std::string_view message);

TRIVET_EXPORT absl::StatusOr<ZooKeeperResponse> DecodeZooKeeperResponse(
    ZooKeeperRequest::Kind kind, const ZooKeeperReply& reply);

// Returns the path of the changed or deleted node, or "" for a session event.
TRIVET_EXPORT absl::StatusOr<std::string> DecodeZooKeeperEvent(
    const ZooKeeperReply& reply);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_WIRE_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_errors.h"

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status ZooKeeperError(int code) {
  struct Meaning {
    int code;
    absl::StatusCode status;
    const char* text;
  };
  using Status = absl::StatusCode;
  static constexpr Meaning kMeanings[] = {
      {-5, Status::kUnavailable,
       "the server failed to process the request; see its log"},
      {-6, Status::kUnimplemented,
       "unsupported request; ZooKeeper 3.5 or newer is required"},
      {-8, Status::kInvalidArgument, "the server does not allow this path"},
      {-101, Status::kUnavailable, "no such node"},
      {-102, Status::kPermissionDenied,
       "an ACL denies access; check that this process has a login with the "
       "right password, and give every login the rights cdrwa on the base node "
       "and the nodes below it"},
      {-108, Status::kDataLoss,
       "a node on the lock's path is ephemeral and cannot have children"},
      {-110, Status::kUnavailable, "the node exists"},
      {-112, Status::kUnavailable, "the session has ended"},
      {-114, Status::kUnauthenticated,
       "invalid ACL: the server has not accepted the login, or does not know a "
       "scheme in the base node's ACL"},
      {-115, Status::kUnauthenticated,
       "authentication failed; the server must allow the scheme digest"},
      {-118, Status::kUnavailable, "the session has moved to another server"},
      {-119, Status::kUnavailable,
       "the server is read-only, because it has no quorum"},
      {-120, Status::kUnimplemented,
       "the server has only local sessions, which cannot hold locks; set "
       "localSessionsUpgradingEnabled=true on it"},
      {-124, Status::kUnauthenticated,
       "the server requires SASL or another login (enforce.auth.schemes); "
       "trivet supports a password (digest) and a client certificate (x509), "
       "but not SASL"},
      // An exceeded quota is not a permanent error, because each release makes
      // room.
      {-125, Status::kResourceExhausted,
       "a hard quota on this path is exceeded; raise it with setquota"},
      {-127, Status::kUnavailable,
       "the server is overloaded, and has throttled the request"},
  };
  if (code == ZooKeeperResponse::kOk) return absl::OkStatus();
  for (const Meaning& meaning : kMeanings) {
    if (meaning.code == code) return {meaning.status, meaning.text};
  }
  return absl::UnavailableError(
      absl::StrCat("error ", code, "; see the server's log"));
}

const char* ZooKeeperRefusalCause(std::optional<std::string_view> state) {
  if (state.has_value()) {
    if (state->empty()) {
      return "it closes every connection from this host, so it is at "
             "maxClientCnxns or maxCnxns, the TLS settings of the port differ, "
             "or a proxy or sidecar in between cannot reach it";
    }
    if (absl::StrContains(Sv(*state), "not currently serving")) {
      return "it has no quorum, or is still starting; a majority of the "
             "servers must run and reach each other";
    }
    if (absl::StrContains(Sv(*state), "Mode: read-only")) {
      return "it is read-only, because it has no quorum; a majority of the "
             "servers must run and reach each other";
    }
    if (absl::StrContains(Sv(*state), "Mode: "))
      return "it throttles new sessions, or has only just begun to serve";
  }
  return "it may have no quorum, lag behind this client, be at maxClientCnxns "
         "or require TLS, or a proxy or sidecar in between cannot reach it; "
         "see its log";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

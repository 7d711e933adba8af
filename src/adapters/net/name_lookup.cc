// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/net/name_lookup.h"

#include <netdb.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "src/adapters/net/endpoint.h"
#include "src/internal/mutex_lock.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

absl::Status LookupError(int code) {
  return absl::Status(
      code == EAI_NONAME ? absl::StatusCode::kNotFound
                         : absl::StatusCode::kUnavailable,
      absl::StrCat("cannot look up its name: ",
                   code == EAI_SYSTEM ? std::generic_category().message(errno)
                                      : gai_strerror(code)));
}

NameLookup::Result Resolve(const Endpoint& endpoint) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const int code =
      getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(),
                  &hints, &list);
  if (code != 0) return LookupError(code);
  std::vector<SocketAddress> addresses;
  for (const addrinfo* at = list; at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST] = "";
    getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, nullptr, 0,
                NI_NUMERICHOST);
    addresses.push_back({text, {}, at->ai_addrlen});
    std::memcpy(&addresses.back().storage, at->ai_addr, at->ai_addrlen);
  }
  freeaddrinfo(list);
  return addresses;
}

}  // namespace

struct NameLookup::State {
  void Finish(Result found) {
    const MutexLock lock(&mu);
    result = std::move(found);
    if (event >= 0) eventfd_write(event, 1);
  }

  absl::Mutex mu;
  int event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);  // -1 once abandoned.
  std::optional<Result> result;
};

NameLookup::NameLookup(const Endpoint& endpoint)
    : state_(std::make_shared<State>()) {
  const absl::Status started = state_->event < 0
                                   ? LookupError(EAI_SYSTEM)
                                   : thread_.Start([state = state_, endpoint] {
                                       state->Finish(Resolve(endpoint));
                                     });
  if (!started.ok()) state_->Finish(started);
}

NameLookup::~NameLookup() {
  const MutexLock lock(&state_->mu);
  if (state_->event >= 0) close(std::exchange(state_->event, -1));
  if (!state_->result.has_value()) thread_.Detach();
}

std::optional<NameLookup::Result> NameLookup::result() const {
  const MutexLock lock(&state_->mu);
  return state_->result;
}

int NameLookup::fd() const { return state_->event; }

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// What a server of ZooKeeper may send: any bytes, in pieces of any size, make
// the same messages as in one piece; and whatever a message is, it is
// understood or refused, and takes no more memory than a few times its size.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/adapters/zookeeper/zookeeper_wire.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace trivet {
namespace {

using internal::ZooKeeperMessages;
using internal::ZooKeeperRequest;

// Those that are there; false: then something that is none.
bool Take(ZooKeeperMessages* from, std::vector<std::string>* messages) {
  while (true) {
    std::string_view message;
    const absl::StatusOr<bool> is_there = from->Next(&message);
    if (!is_there.ok()) {
      FUZZ_CHECK(absl::IsUnavailable(is_there.status()));
      return false;
    }
    if (!*is_there) return true;
    messages->emplace_back(message);
  }
}

void Understand(std::string_view message, ZooKeeperRequest::Kind kind) {
  internal::ZooKeeperSession session;
  if (internal::DecodeZooKeeperHandshake(message, &session).ok() &&
      session.id != 0) {
    FUZZ_CHECK(session.timeout > absl::ZeroDuration());
  }
  const auto reply = internal::DecodeZooKeeperReply(message);
  if (!reply.ok()) return;
  internal::DecodeZooKeeperEvent(*reply).status().IgnoreError();
  const auto answer = internal::DecodeZooKeeperResponse(kind, *reply);
  if (!answer.ok()) return;
  FUZZ_CHECK(answer->status.ok() == (answer->code == 0));
  FUZZ_CHECK(answer->text.size() <= message.size());
  FUZZ_CHECK(answer->children.size() * 4 <= message.size());
}

void Run(Input input) {
  const auto kind = static_cast<ZooKeeperRequest::Kind>(input.Below(11));
  const size_t piece = 1 + input.Byte();
  const std::string bytes = input.Rest();
  ZooKeeperMessages whole;
  std::vector<std::string> messages;
  whole.Feed(bytes);
  const bool sound = Take(&whole, &messages);
  ZooKeeperMessages pieces;
  std::vector<std::string> same;
  bool same_sound = true;
  for (size_t i = 0; i < bytes.size() && same_sound; i += piece) {
    pieces.Feed(std::string_view(bytes).substr(i, piece));
    same_sound = Take(&pieces, &same);
  }
  FUZZ_CHECK(sound == same_sound && messages == same);
  for (const std::string& message : messages) Understand(message, kind);
}

}  // namespace
}  // namespace trivet

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::Run({data, size});
  return 0;
}

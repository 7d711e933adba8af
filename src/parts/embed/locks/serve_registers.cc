// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/serve_registers.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/locks/remote_registers.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace {

std::string EncodeReply(uint64_t id,
                        const absl::StatusOr<VersionedValue>& result) {
  if (!result.ok()) {
    return Seal(RegisterReply{id, static_cast<uint64_t>(result.status().code()),
                              std::string(result.status().message())});
  }
  return Seal(RegisterReply{
      id, 0, result->value, result->version,
      static_cast<uint64_t>(absl::ToInt64Microseconds(result->age))});
}

}  // namespace

bool ServeRegisters(StoredRegisters* registers, StoredCounter* counter,
                    std::string_view payload, SendPayload reply) {
  std::optional<RegisterRequest> request = Unseal<RegisterRequest>(payload);
  if (!request.has_value()) return false;
  auto answer = [id = request->id, send = std::move(reply)](
                    const absl::StatusOr<VersionedValue>& result) {
    send(EncodeReply(id, result));
  };
  if (request->key == kCounterKey) {
    auto asked = Unseal<internal::CounterRequest>(request->value);
    if (!asked.has_value()) return false;
    counter->Serve(*std::move(asked), [answer](const auto& served) {
      if (!served.ok()) return answer(served.status());
      answer(VersionedValue{Seal(*served)});
    });
  } else if (const std::optional<uint64_t> expected =
                 request->expected_version) {
    registers->Set(request->id, std::move(request->key), *expected,
                   std::move(request->value),
                   [answer](const absl::StatusOr<uint64_t>& version) {
                     if (!version.ok()) return answer(version.status());
                     answer(VersionedValue{"", *version});
                   });
  } else {
    registers->Get(std::move(request->key), std::move(answer));
  }
  return true;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Parses Redis replies with hiredis, within size limits, and converts error
// replies to a Status.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLY_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLY_H_

#include <hiredis/hiredis.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct FreeRedisReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using RedisReply = std::unique_ptr<redisReply, FreeRedisReply>;

// Accessors for a reply or an array element. Each returns nullopt, or an empty
// span, if it has another type.
std::optional<int64_t> IntOf(const redisReply& reply);
std::optional<std::string_view> TextOf(const redisReply& reply);  // A string.
std::optional<uint64_t> NumberIn(const redisReply& reply);  // In a string.
absl::Span<redisReply* const> ElementsOf(const redisReply& reply);

// Converts an error reply to a Status; any other reply is OK. The message shows
// neither `secret` nor a command's arguments.
absl::Status StatusOf(const redisReply& reply, std::string_view secret = {});

// Whether the reply is an error that begins with this word.
bool IsError(const redisReply& reply, std::string_view word);

// Whether the server lacks the command, or forbids it to this user.
bool IsRefusal(const redisReply& reply);

// Splits a byte stream into replies. Thread-compatible.
class TRIVET_EXPORT RedisReader {
 public:
  RedisReader() = default;
  explicit RedisReader(size_t size_max) : size_max_(size_max) {}

  // kUnavailable: the input is malformed or too large, or memory ran out.
  absl::Status Feed(std::string_view bytes);

  // Returns the next reply, or null if it is incomplete. Fails like Feed.
  absl::StatusOr<RedisReply> Next();

 private:
  struct Free {
    void operator()(redisReader* reader) const { redisReaderFree(reader); }
  };
  std::unique_ptr<redisReader, Free> reader_;
  size_t size_max_ = size_t{1} << 20;  // Of one reply.
  size_t size_ = 0;  // Bytes received since the last complete reply.
};

// Encodes a command in RESP. Arguments may contain any bytes.
std::string RedisCommand(absl::Span<const std::string_view> arguments);

inline absl::Status InvalidScriptReplyError() {
  return absl::DataLossError("Redis: a lock script returned an invalid reply");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLY_H_

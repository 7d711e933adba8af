// SPDX-License-Identifier: Apache-2.0
//
// Turns messages and entries into those of a release that has appended a field.

#ifndef TRIVET_TESTS_PARTS_EMBED_LATER_RELEASE_H_
#define TRIVET_TESTS_PARTS_EMBED_LATER_RELEASE_H_

#include <map>
#include <string>
#include <string_view>

#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/parts/embed/journal/layout.h"

namespace trivet::embed {

inline std::string WithChecksum(std::string body, std::string_view key = {}) {
  internal::ByteWriter(&body).U32(
      internal::ExtendCrc32c(internal::Crc32c(key), body));
  return body;
}

inline std::string WithLaterField(const std::string& sealed,
                                  std::string_view key = {}) {
  return WithChecksum(sealed.substr(0, sealed.size() - 4) + "\x05later", key);
}

// Extends each of trivet's entries that has a checksum.
inline std::map<std::string, std::string> WithLaterFields(
    std::map<std::string, std::string> store) {
  for (auto& [key, value] : store) {
    if (IsOwnKey(key) && value.size() >= 4) value = WithLaterField(value, key);
  }
  return store;
}

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_PARTS_EMBED_LATER_RELEASE_H_

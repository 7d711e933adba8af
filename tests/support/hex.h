// SPDX-License-Identifier: Apache-2.0
//
// Decodes the hexadecimal bytes of golden files. No form of abseil's
// HexStringToBytes is both in old releases and undeprecated in new ones.

#ifndef TRIVET_TESTS_SUPPORT_HEX_H_
#define TRIVET_TESTS_SUPPORT_HEX_H_

#include <cstddef>
#include <string>

namespace trivet {

inline std::string BytesFromHex(const std::string& hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  }
  return bytes;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_HEX_H_

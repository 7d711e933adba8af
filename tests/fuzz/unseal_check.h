// SPDX-License-Identifier: Apache-2.0
//
// What Unseal promises for any bytes, and for any type of message or entry.

#ifndef TRIVET_TESTS_FUZZ_UNSEAL_CHECK_H_
#define TRIVET_TESTS_FUZZ_UNSEAL_CHECK_H_

#include <optional>
#include <string>

#include "src/parts/embed/journal/fields.h"
#include "tests/fuzz/allocations.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/parts/embed/later_release.h"

namespace trivet::embed {

// A fuzzer cannot guess a checksum, so `body` gets the right one.
template <typename T>
void CheckUnseal(const std::string& body) {
  const std::string sealed = WithChecksum(body);
  const Allocations allocations;
  const std::optional<T> value = Unseal<T>(sealed);
  // One byte can encode an empty string in a vector that doubles as it grows.
  FUZZ_CHECK(allocations.Bytes() <= 2 * AllocationLimit(sealed.size()));
  FUZZ_CHECK(!Unseal<T>(sealed, "another key").has_value());
  if (!value.has_value()) return;

  const std::string again = Seal(*value);
  for (const std::string& same : {again, WithLaterField(sealed)}) {
    const std::optional<T> read = Unseal<T>(same);
    FUZZ_CHECK(read.has_value() && Seal(*read) == again);
  }
}

template <typename... T>
void CheckUnsealAsEach(const std::string& body) {
  (CheckUnseal<T>(body), ...);
}

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_FUZZ_UNSEAL_CHECK_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/internal/random.h"

#if defined(_WIN32)
#include <windows.h>
// bcrypt.h must be included after windows.h.
#include <bcrypt.h>
#else
#include <sys/random.h>
#endif

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>

#include "src/internal/invariant.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The newest source of this thread, which heads a linked list of the older
// sources. A container would be unsafe, because MinGW may free a thread_local
// before its destructor runs.
thread_local RandomSource* newest_source = nullptr;

// REQUIRES: size <= 256.
bool FillFromSystem(unsigned char* bytes, size_t size) {
#if defined(_WIN32)
  return BCryptGenRandom(nullptr, bytes, static_cast<ULONG>(size),
                         BCRYPT_USE_SYSTEM_PREFERRED_RNG) == 0;
#else
  return getentropy(bytes, size) == 0;
#endif
}

void FillRandom(unsigned char* bytes, size_t size) {
  if (newest_source == nullptr) {
    const bool is_filled = FillFromSystem(bytes, size);
    TRIVET_INVARIANT(is_filled, "the operating system gives random bytes");
    return;
  }
  for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
    const uint64_t drawn = newest_source->Draw();
    std::memcpy(bytes + at, &drawn, std::min(size - at, sizeof(drawn)));
  }
}

}  // namespace

std::string UniqueId() {
  std::array<unsigned char, 16> bytes;
  FillRandom(bytes.data(), bytes.size());
  std::string text;
  text.reserve(2 * bytes.size());
  for (const unsigned char byte : bytes) {
    text.push_back("0123456789abcdef"[byte >> 4]);
    text.push_back("0123456789abcdef"[byte & 15]);
  }
  return text;
}

uint64_t RandomSeed() {
  std::array<unsigned char, sizeof(uint64_t)> bytes;
  FillRandom(bytes.data(), bytes.size());
  uint64_t seed;
  std::memcpy(&seed, bytes.data(), sizeof(seed));
  return seed;
}

RandomSource::RandomSource() : older_(std::exchange(newest_source, this)) {}

RandomSource::~RandomSource() {
  RandomSource** link = &newest_source;
  while (*link != this) link = &(*link)->older_;
  *link = older_;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

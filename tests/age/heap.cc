// SPDX-License-Identifier: Apache-2.0

#include "tests/age/heap.h"

#include <malloc.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>

namespace {

trivet::age::Heap heap;

void Free(void* block) {
  heap.bytes -= static_cast<int64_t>(malloc_usable_size(block));
  std::free(block);
}

}  // namespace

// The standard library's other forms of `new` and `delete` call these.
void* operator new(size_t size) {
  void* const block = std::malloc(size > 0 ? size : 1);
  if (block == nullptr) std::abort();
  heap.bytes += static_cast<int64_t>(malloc_usable_size(block));
  ++heap.allocations;
  return block;
}
void operator delete(void* block) noexcept { Free(block); }
void operator delete(void* block, size_t /*size*/) noexcept { Free(block); }

namespace trivet::age {

Heap HeapNow() { return heap; }

}  // namespace trivet::age

// SPDX-License-Identifier: Apache-2.0
//
// Converts between strings and gRPC's buffers.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_BYTES_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_BYTES_H_

#include <grpcpp/grpcpp.h>

#include <string>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline grpc::ByteBuffer BufferOf(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

// Returns "" for a buffer that is not valid.
inline std::string BytesOf(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  std::string bytes;
  if (!buffer.Dump(&slices).ok()) return bytes;
  for (const grpc::Slice& slice : slices)
    bytes.append(slice.begin(), slice.end());
  return bytes;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_BYTES_H_

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/grpc/grpc_transport.h"

int main() {
  trivet::GrpcTransportOptions options;
  options.listen = "no port";
  return trivet::GrpcTransport::Create(nullptr, options).ok() ? 1 : 0;
}

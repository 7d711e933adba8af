// SPDX-License-Identifier: Apache-2.0
//
// HostServer: an application's own gRPC server, without TLS.

#ifndef TRIVET_TESTS_ADAPTERS_GRPC_HOST_SERVER_H_
#define TRIVET_TESTS_ADAPTERS_GRPC_HOST_SERVER_H_

#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>

#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {

class HostServer {
 public:
  explicit HostServer(GrpcTransport* transport,
                      const std::string& address = "127.0.0.1:0")
      : transport_(transport) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(address, grpc::InsecureServerCredentials(),
                             &port_);
    transport->AddTo(&builder);
    server_ = builder.BuildAndStart();
  }
  ~HostServer() {
    transport_->Stop();
    server_->Shutdown();  // Would hang if Stop left a stream open.
  }
  int port() const { return port_; }

 private:
  GrpcTransport* const transport_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_GRPC_HOST_SERVER_H_

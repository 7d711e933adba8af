// SPDX-License-Identifier: Apache-2.0
//
// GrpcSide: a transport on loopback with its own threads and an inbox.

#ifndef TRIVET_TESTS_ADAPTERS_GRPC_GRPC_SIDE_H_
#define TRIVET_TESTS_ADAPTERS_GRPC_GRPC_SIDE_H_

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/certificates.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"

namespace trivet {

inline GrpcTransportOptions OnLoopback(
    const Certificates* certificates = nullptr, const std::string& name = "") {
  GrpcTransportOptions options;
  options.listen = "127.0.0.1:0";
  options.allow_plaintext = certificates == nullptr;
  if (certificates != nullptr)
    options.tls = {certificates->File("ca.pem"),
                   certificates->File(name + ".pem"),
                   certificates->File(name + ".key")};
  return options;
}

inline std::string LoopbackAt(int port) {
  return absl::StrCat("127.0.0.1:", port);
}

struct GrpcSide {
  explicit GrpcSide(std::string name,
                    GrpcTransportOptions options = OnLoopback())
      : role(std::move(name)),
        net(GrpcTransport::Create(executor.get(), std::move(options)).value()) {
    net->Register(role, [this](Envelope envelope) {
      EXPECT_FALSE(executor->MayBlock()) << "receivers run on the executor";
      state.Update([&] { inbox.insert(std::move(envelope.payload)); });
    });
  }

  std::string address() const { return LoopbackAt(net->port()); }
  GrpcPeerState peer() const { return net->Peers().at(0); }
  std::set<std::string> Inbox() {
    std::set<std::string> copy;
    state.Update([&] { copy = inbox; });
    return copy;
  }
  bool Await(const std::string& payload) {
    return state.WaitFor([&] { return inbox.count(payload) > 0; });
  }

  // Sends until the payload has arrived.
  bool Reach(GrpcSide& to, const std::string& payload) const {
    return Eventually([&] {
      net->Send({role, to.role, payload});
      return to.Inbox().count(payload) > 0;
    });
  }
  std::string AwaitError() const {
    Eventually([&] { return !peer().last_error.empty(); });
    return peer().last_error;
  }

  const std::string role;
  SharedState state;
  std::set<std::string> inbox;
  const std::unique_ptr<ThreadExecutor> executor =
      ThreadExecutor::Create({1}).value();
  std::unique_ptr<GrpcTransport> net;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_GRPC_GRPC_SIDE_H_

// SPDX-License-Identifier: Apache-2.0
//
// GrpcTransport passes TransportSuite in each of its set-ups.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/adapters/grpc/grpc_side.h"
#include "tests/adapters/grpc/host_server.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/transport_suite.h"

namespace trivet {
namespace grpc_suite_test {
namespace {

using testing::TransportSuite;

enum class Mode { kPlain, kTls, kHostServer, kOneProcess };

class Subject final : public testing::TransportSubject {
 public:
  explicit Subject(Mode mode) : mode_(mode) {
    if (mode == Mode::kHostServer)
      host_ = std::make_unique<HostServer>(far_.get());
  }
  void Serve(std::string role, Receiver receiver) override {
    near_->SetPeer(role, LoopbackAt(host_ ? host_->port() : far_->port()));
    far_->Register(std::move(role), std::move(receiver));
  }
  Transport* transport() override {
    return mode_ == Mode::kOneProcess ? far_.get() : near_.get();
  }
  testing::Pace pace() const override { return pace_; }
  bool StopServing(std::string_view role) override {
    far_->Unregister(role);
    return true;
  }
  bool RouteToUnresponsivePeer(std::string_view role) override {
    for (GrpcTransport* const side : {near_.get(), far_.get()})
      side->SetPeer(std::string(role), "unix:" + folder_.Sub("absent"));
    return true;
  }

 private:
  std::unique_ptr<GrpcTransport> Create() const {
    static const Certificates certificates;
    GrpcTransportOptions options =
        OnLoopback(mode_ == Mode::kTls ? &certificates : nullptr, "client");
    options.certificate_name = [](std::string_view) { return "client"; };
    if (mode_ == Mode::kHostServer) options.listen = "";
    return GrpcTransport::Create(executor_.get(), options).value();
  }

  const Mode mode_;
  const TempDir folder_;
  const testing::Pace pace_;
  const std::unique_ptr<ThreadExecutor> executor_ =
      ThreadExecutor::Create().value();
  const std::unique_ptr<GrpcTransport> near_ = Create();
  const std::unique_ptr<GrpcTransport> far_ = Create();
  std::unique_ptr<HostServer> host_;
};

TRIVET_TEST_CONFORMANCE(GrpcPlain, TransportSuite,
                        [] { return std::make_unique<Subject>(Mode::kPlain); });
TRIVET_TEST_CONFORMANCE(GrpcTls, TransportSuite,
                        [] { return std::make_unique<Subject>(Mode::kTls); });
TRIVET_TEST_CONFORMANCE(GrpcHostServer, TransportSuite, [] {
  return std::make_unique<Subject>(Mode::kHostServer);
});
TRIVET_TEST_CONFORMANCE(GrpcOneProcess, TransportSuite, [] {
  return std::make_unique<Subject>(Mode::kOneProcess);
});

}  // namespace
}  // namespace grpc_suite_test
}  // namespace trivet

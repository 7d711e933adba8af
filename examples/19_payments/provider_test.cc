// SPDX-License-Identifier: Apache-2.0
//
// Checks the promises in provider.h. These tests use only the public methods of
// Provider, and nothing of the mock. So you can run them on your own Provider,
// with your provider's test account; see README.md.

#include "provider.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <future>
#include <string>
#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "pool.h"
#include "setting.h"
#include "trivet/testing/conformance/pace.h"

namespace {

// A server on loopback that answers every request with one HTTP code. With the
// code 0, it closes each connection without a reply.
class FailingServer {
 public:
  explicit FailingServer(int code) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    EXPECT_EQ(bind(listener_, generic, size), 0);
    EXPECT_EQ(getsockname(listener_, generic, &size), 0);
    EXPECT_EQ(listen(listener_, SOMAXCONN), 0);
    url_ = absl::StrCat("http://127.0.0.1:", ntohs(address.sin_port));
    thread_ = std::thread([this, code] { Serve(code); });
  }

  ~FailingServer() {
    shutdown(listener_, SHUT_RDWR);  // This makes accept fail.
    thread_.join();
    close(listener_);
  }

  const std::string& url() const { return url_; }

 private:
  void Serve(int code) const {
    const std::string reply =
        absl::StrCat("HTTP/1.0 ", code, " Error\r\nContent-Length: 0\r\n\r\n");
    while (true) {
      const int client = accept(listener_, nullptr, nullptr);
      if (client < 0) return;
      std::array<char, 4096> request = {};
      recv(client, request.data(), request.size(), 0);
      if (code != 0) send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
      close(client);
    }
  }

  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  std::string url_;
  std::thread thread_;
};

// Repeats `call` until it succeeds, as recovery does, for at most a minute.
Payment Eventually(absl::FunctionRef<absl::StatusOr<Payment>()> call) {
  const absl::Time deadline = absl::Now() + absl::Minutes(1);
  absl::StatusOr<Payment> payment = call();
  while (!payment.ok() && absl::Now() < deadline) {
    trivet::testing::Pace().Pass(absl::Milliseconds(200));
    payment = call();
  }
  EXPECT_TRUE(payment.ok()) << payment.status();
  return payment.value_or(Payment());
}

struct ProviderTest : ::testing::Test {
  std::string NewKey() {
    return pool.Run("SELECT gen_random_uuid()").value().at(0).at(0);
  }

  // `card` is the name of a variable that holds a card's token.
  std::string NewRequest(const char* card = "SHOP_GOOD_CARD") {
    return Provider::Request(/*order=*/NewKey(), Setting(card), /*cents=*/100);
  }

  Payment Authorize(const std::string& key, const std::string& request) const {
    return Eventually([&] { return provider.Authorize(key, request); });
  }

  // Returns the id of a new authorized payment.
  std::string NewHold() {
    const Payment payment = Authorize(NewKey(), NewRequest());
    EXPECT_EQ(payment.state, "authorized") << "is manual capture on?";
    return payment.id;
  }

  // These three methods return the payment's state.
  std::string Capture(const std::string& id) const {
    return Eventually([&] { return provider.Capture(id); }).state;
  }
  std::string Void(const std::string& id) const {
    return Eventually([&] { return provider.Void(id); }).state;
  }
  std::string Read(const std::string& id) const {
    return Eventually([&] { return provider.Read(id); }).state;
  }

  Pool pool{Setting("SHOP_DATABASE")};
  const Provider provider{Setting("SHOP_API"), &pool};
};

TEST_F(ProviderTest, AllCallsWithOneKeyReturnTheSamePayment) {
  const std::string key = NewKey();
  const std::string request = NewRequest();
  const auto authorize = [&] { return Authorize(key, request).id; };
  auto at_the_same_time = std::async(std::launch::async, authorize);
  const std::string id = authorize();
  EXPECT_EQ(at_the_same_time.get(), id);
  EXPECT_EQ(Void(id), "voided");

  // The first request can arrive after recovery has voided its repetition.
  EXPECT_EQ(authorize(), id);
  EXPECT_EQ(Read(id), "voided");
}

TEST_F(ProviderTest, ANewKeyMakesANewPayment) {
  const std::string request = NewRequest();
  const Payment first = Authorize(NewKey(), request);
  const Payment second = Authorize(NewKey(), request);
  EXPECT_NE(first.id, second.id);
  EXPECT_EQ(Void(first.id), "voided");
  EXPECT_EQ(Capture(second.id), "captured");
}

TEST_F(ProviderTest, ADeclineIsAResultAndNotAnError) {
  EXPECT_EQ(Authorize(NewKey(), NewRequest("SHOP_DECLINED_CARD")).state,
            "declined");
}

TEST_F(ProviderTest, ACardThatNeedsAuthenticationIsDeclined) {
  EXPECT_EQ(Authorize(NewKey(), NewRequest("SHOP_3DS_CARD")).state, "declined");
}

TEST_F(ProviderTest, ACapturedPaymentStaysCaptured) {
  const std::string id = NewHold();
  EXPECT_EQ(Capture(id), "captured");
  EXPECT_EQ(Capture(id), "captured");
  EXPECT_EQ(Void(id), "captured");
  EXPECT_EQ(Read(id), "captured");
}

TEST_F(ProviderTest, AVoidedPaymentStaysVoided) {
  const std::string id = NewHold();
  EXPECT_EQ(Void(id), "voided");
  EXPECT_EQ(Void(id), "voided");
  EXPECT_EQ(Capture(id), "voided");
  EXPECT_EQ(Read(id), "voided");
}

TEST_F(ProviderTest, TwoProcessesMayCaptureAtOnce) {
  const std::string id = NewHold();
  auto other = std::async(std::launch::async, [&] { return Capture(id); });
  EXPECT_EQ(Capture(id), "captured");
  EXPECT_EQ(other.get(), "captured");
  EXPECT_EQ(Read(id), "captured");
}

TEST_F(ProviderTest, AFailedRequestIsAnErrorAndNotADecline) {
  for (const int code : {0, 401, 409, 429, 500, 503}) {
    SCOPED_TRACE(absl::StrCat("HTTP code ", code));
    const FailingServer server(code);
    const Provider failing(server.url(), &pool);
    EXPECT_FALSE(failing.Authorize(NewKey(), NewRequest()).ok());
    EXPECT_FALSE(failing.Capture("unfinished").ok());
    EXPECT_FALSE(failing.Void("unfinished").ok());
  }
}

TEST_F(ProviderTest, TheAccountIsTheSameInEachObject) {
  EXPECT_NE(provider.account(), "");
  EXPECT_EQ(Provider(Setting("SHOP_API"), &pool).account(), provider.account());
}

}  // namespace

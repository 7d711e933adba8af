// SPDX-License-Identifier: Apache-2.0
//
// The code of the first part of src/manual/transactions/across-services.md.

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "first_request.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "trivet/service.h"

namespace trivet {
namespace service_guide_test {
namespace {

// [request]
std::string Pay(ElectedCoordinator& bank, const std::string& request_id,
                const std::string& cents) {
  const CommitResult results = bank.Commit(
      request_id, {{"east", "-" + cents}, {"west", cents}}, absl::Seconds(30));
  if (results.ok()) return "paid; east has " + results->front();
  const absl::Status& error = results.status();
  const absl::Status refusal = RefusalOf(error);  // Your callback's own error.
  if (!refusal.ok()) return "refused: " + std::string(refusal.message());
  const bool is_mistake =
      absl::IsAlreadyExists(error) || absl::IsInvalidArgument(error) ||
      absl::IsNotFound(error) || absl::IsUnimplemented(error);
  return (is_mistake ? "mistake: " : "send it again: ") + error.ToString();
}
// [/request]

TEST(ServiceGuideTest, PaysOnceOverRestarts) {
  const TempDir folder(WhereSyncsAreCheap());
  const std::string& dir = folder.path();
  for (int start = 0; start < 2; ++start) {
    const auto threads = ThreadExecutor::Create().value();
    InProcessTransport transport(threads.get());
    const RoleNetwork net(threads.get(), &transport);
    const ElectedOptions where = {"file://" + dir + "/logs", /*create=*/true};

    const auto east_data = OpenAccount(dir + "/east.db");
    const auto west_data = OpenAccount(dir + "/west.db");
    const auto east =
        ElectedParticipant::Start(net, "east", east_data.get(), where).value();
    const auto west =
        ElectedParticipant::Start(net, "west", west_data.get(), where).value();
    const auto bank = ElectedCoordinator::Start(net, "bank", where).value();
    EXPECT_EQ(Pay(*bank, "request-1", "60"), "paid; east has 40");
    EXPECT_EQ(Pay(*bank, "request-2", "60"), "refused: no funds");
    EXPECT_THAT(Pay(*bank, "request-1", "70"),
                ::testing::StartsWith("mistake: ALREADY_EXISTS"));
    EXPECT_THAT(Pay(*bank, "request-3", "x"),
                ::testing::StartsWith("refused: not an amount"));
  }
}

}  // namespace
}  // namespace service_guide_test
}  // namespace trivet

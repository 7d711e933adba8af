// SPDX-License-Identifier: Apache-2.0
//
// PostgresResource passes ResourceSuite on a real server.

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/hold_up.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/resource_calls.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace postgres_resource_conformance_test {
namespace {

class Subject final : public testing::ResourceSubject {
 public:
  Subject() {
    EXPECT_EQ(
        Session(server_).Run("CREATE TABLE seat (n int UNIQUE CHECK (n > 0))"),
        "");
  }

  Resource* resource() override { return primary_.get(); }
  Resource* standby_resource() override { return standby_.get(); }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return Take(++seats_); }
  int CountDone() override {
    return std::stoi(Session(server_).Run("SELECT count(*) FROM seat"));
  }
  std::string refused_work() override { return Take(0); }
  bool Restart() override {
    server_.Kill();
    primary_ = nullptr;
    server_.Start();
    primary_ = Open();
    return true;
  }
  // The kill loses the server's WAL buffers, and so each asynchronous commit.
  bool RestartWithoutUnsyncedWrites() override { return Restart(); }
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    return {Take(1), Take(1)};
  }
  std::string NewWorkOfTheLargestSize() override {
    return std::string(size_t{1} << 20, ' ') + NewWork();
  }
  bool HoldUpStore(bool held) override { return HoldUp(server_, held); }

 private:
  static std::string Take(int seat) {
    return absl::StrCat("INSERT INTO seat VALUES (", seat, ") RETURNING n");
  }
  std::unique_ptr<PostgresResource> Open() const {
    return PostgresResource::Open(At(server_), RunAsSql).value();
  }

  // Only trivet's own settings make a vote or a commit durable here.
  PostgresServer server_{{absl::StrCat("max_prepared_transactions=", kRoom),
                          "synchronous_commit=off"}};
  const testing::Pace pace_;
  int seats_ = 0;
  std::unique_ptr<PostgresResource> primary_ = Open();
  std::unique_ptr<PostgresResource> standby_ = Open();
};

TRIVET_TEST_CONFORMANCE(PostgresResource, ResourceSuite,
                        [] { return std::make_unique<Subject>(); });

}  // namespace
}  // namespace postgres_resource_conformance_test
}  // namespace trivet

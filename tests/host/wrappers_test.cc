// SPDX-License-Identifier: Apache-2.0
//
// The forwarding base classes omit no method, and bypass no override.

#include <cstddef>
#include <fstream>
#include <regex>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/memory_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/host/log_store_wrapper.h"
#include "trivet/host/versioned_store_wrapper.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/faulty_log_store.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace wrappers_test {
namespace {

using ::testing::ElementsAre;

static_assert(!std::is_abstract_v<VersionedStoreWrapper>);

std::string CodeOf(const std::string& header) {
  std::ifstream file("include/trivet/" + header + ".h");
  EXPECT_TRUE(file.is_open()) << header;
  std::string code;
  for (std::string line; std::getline(file, line);)
    code += line.substr(0, line.find("//")) + " ";
  return code;
}

// Reads the headers, because C++ cannot list the methods of a class.
std::vector<std::string> Omitted(const std::string& base,
                                 const std::string& wrapper) {
  const std::regex method(R"(\bvirtual [^~;]*?(\w+)\()");
  std::vector<std::string> omitted;
  for (std::sregex_iterator it(base.begin(), base.end(), method), end;
       it != end; ++it) {
    const std::string name = (*it)[1];
    const bool is_private =
        base.find("private:") < static_cast<size_t>(it->position());
    if (!std::regex_search(wrapper,
                           std::regex(" " + name + R"(\([^;{]*override)")) ||
        (!is_private &&
         wrapper.find("target_->" + name + "(") == std::string::npos)) {
      omitted.push_back(name);
    }
  }
  return omitted;
}

TEST(WrappersTest, EachForwardsEveryVirtualMethod) {
  for (const std::string header :
       {"host/log_store", "host/transport", "host/versioned_store",
        "lock/lock_backend", "txn/resource"}) {
    const std::string base =
        "virtual int AddedLater() const; " + CodeOf(header);
    EXPECT_THAT(Omitted(base, CodeOf(header + "_wrapper")),
                ElementsAre("AddedLater"))
        << header;
    EXPECT_GT(Omitted(base, "").size(), 3U) << header;
  }
}

TEST(WrappersTest, AnOverrideThatDoesNotForwardCountsAsOmitted) {
  EXPECT_THAT(Omitted("virtual int F();", "int F() override { return 0; }"),
              ElementsAre("F"));
}

struct SharingLog final : MemoryLogStore {
  void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                          AppendDone done) override {
    shared.push_back(records[0]);
    Append(epoch, std::move(records), Durability::kForced, std::move(done));
  }
  std::vector<std::string> shared;
};

struct Exclaims final : LogStoreWrapper {
  using LogStoreWrapper::LogStoreWrapper;
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    records[0] += "!";
    LogStoreWrapper::Append(epoch, std::move(records), durability,
                            std::move(done));
  }
};

TEST(WrappersTest, ASharedSyncPassesThroughEachOverrideOfAppend) {
  SharingLog log;
  Exclaims inner(&log);
  Exclaims outer(&inner);
  outer.AppendWithNextSync(0, {"a"}, [&](const auto&) {
    outer.Append(0, {"b"}, Durability::kForced, [](const auto&) {});
  });
  EXPECT_THAT(log.Records(), ElementsAre("a!!", "b!!"));
  EXPECT_THAT(log.shared, ElementsAre("a!!"));
}

TEST(WrappersTest, FaultsApplyToASharedSync) {
  for (const bool fails : {false, true}) {
    testing::FaultOptions faults;
    faults.sync_error = fails ? 1 : 0;
    SharingLog log;
    testing::Simulation sim(1, faults);
    testing::FaultyLogStore faulty(&sim.AddHost("h"), "log", &log);
    absl::StatusOr<LogIndex> last;
    faulty.AppendWithNextSync(0, {"a"}, [&](const auto& got) { last = got; });
    sim.RunFor(absl::Minutes(1));
    EXPECT_EQ(absl::IsUnavailable(last.status()), fails);
    EXPECT_TRUE(fails || log.shared.size() == 1);
  }
}

}  // namespace
}  // namespace wrappers_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include <array>
#include <cstddef>
#include <memory>
#include <sstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "spdlog/common.h"
#include "spdlog/logger.h"
#include "spdlog/sinks/ostream_sink.h"
#include "tests/support/real_time.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"

namespace trivet {
namespace logging_guide_test {
namespace {

using ::testing::EndsWith;

// [spdlog]
void SendTrivetsLogTo(const std::shared_ptr<spdlog::logger>& logger) {
  RedirectProcessLog([logger](const LogEvent& event) {
    constexpr std::array kLevels = {spdlog::level::debug, spdlog::level::info,
                                    spdlog::level::warn, spdlog::level::err};
    logger->log(kLevels[static_cast<size_t>(event.level)], "trivet {}.{}: {}",
                event.part, event.name, event.message);
  });
}
// [/spdlog]

TEST(LoggingGuideTest, SpdlogGetsTheEvents) {
  std::ostringstream out;
  SendTrivetsLogTo(std::make_shared<spdlog::logger>(
      "app", std::make_shared<spdlog::sinks::ostream_sink_mt>(out)));
  ProcessLog()->Write({LogEvent::Level::kError, "txn", "stopped", "a {} b"});
  Eventually(FlushProcessLog);
  RedirectProcessLog(nullptr);
  EXPECT_THAT(out.str(), EndsWith("[error] trivet txn.stopped: a {} b\n"));
}

}  // namespace

}  // namespace logging_guide_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// An operator follows src/manual/shards/operate.md, with the tool and real
// processes.

#include <csignal>
#include <cstddef>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/shards/processes/gateways.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace guide_test {
namespace {

using ::testing::HasSubstr;

// The numbered steps under a heading of the guide.
std::vector<std::string> StepsOf(const std::string& heading) {
  std::ifstream guide("src/manual/shards/operate.md");
  std::vector<std::string> steps;
  std::string line;
  while (std::getline(guide, line) && line != heading) {
  }
  while (std::getline(guide, line) && !absl::StartsWith(line, "#")) {
    if (absl::StartsWith(line, std::to_string(steps.size() + 1) + ". ")) {
      steps.push_back(line);
    } else if (absl::StartsWith(line, "   ")) {
      steps.back() += line.substr(2);
    }
  }
  return steps;
}

struct ShardGuideTest : ::testing::Test, Gateways {
  // Runs the first `trivet ...` in `text`, and returns what it prints.
  std::string Tool(const std::string& text, const std::string& id = "") {
    const size_t begin = text.find("`trivet ") + 1;
    std::map<std::string, std::string> values = {
        {"trivet", TRIVET_TOOL}, {"URL", url}, {"ID", id}};
    Words words =
        absl::StrSplit(text.substr(begin, text.find('`', begin) - begin), ' ');
    for (std::string& word : words)
      word = values.try_emplace(word, word).first->second;
    words.insert(words.end(), {"--table", folder});
    Process tool(words);
    EXPECT_EQ(tool.Status(), 0) << tool.said();
    return tool.said();
  }
  void AwaitOutput(const std::string& step, const char* part) {
    Eventually([&] { return absl::StrContains(Tool(step), part); });
  }
};

TEST_F(ShardGuideTest, RestoresTheLastCopy) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  running.erase("a");
  CopyDisk("a", "backup");
  Start("a");
  WriteAll();
  Audit();
  running.erase("a");
  running.erase("b");
  // Where c has no copy, the backup's reading is all that can be saved.
  int saved = 0;
  for (size_t device = 0; device < kDevices; ++device) {
    if (CopiesOf(device) > 0) continue;
    acknowledged[device] = ReadingOn("backup", device);
    saved += acknowledged[device];
  }
  ASSERT_GT(saved, 0);
  CopyDisk("none", "a");
  CopyDisk("none", "b");
  Start("b");  // By its supervisor.

  const std::vector<std::string> steps =
      StepsOf("### When the last copy is lost");
  ASSERT_EQ(steps.size(), 6U);
  AwaitOutput(steps[0], "wait for one of: a b\n");
  EXPECT_THAT(steps[1], HasSubstr("If one of them still has its latest disk"));
  EXPECT_THAT(steps[2], HasSubstr("restore the backup"));
  CopyDisk("backup", "a");
  EXPECT_THAT(steps[3], HasSubstr("Start all nodes"));
  Start("a");
  AwaitOutput(steps[3], "a: has an empty or outdated disk (a backup");
  Tool(steps[4], "a");
  Eventually([&] { return !absl::StrContains(Tool(steps[5]), "wait for"); });
  Audit();
}

TEST_F(ShardGuideTest, RemovesANodeAndTakesItBack) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  EXPECT_THAT(
      Tool("`trivet shards drain URL ID --wait`", "c"),
      ::testing::EndsWith("c has no shards left, and can be stopped.\n"));
  Start("c");
  AwaitHealthy("c");
  EXPECT_EQ(Report().nodes.at(2).weight, 0U);
  Tool("`trivet shards undrain URL ID`", "c");
  Audit();
}

TEST_F(ShardGuideTest, RecoversOnAnEmptyStore) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  for (auto& [id, gateway] : running) {
    gateway.Send(SIGTERM);
    EXPECT_EQ(gateway.Status(), 0) << gateway.said();
  }
  ChangeStore("sqlite://" + folder + "other");
  const std::vector<std::string> steps =
      StepsOf("### When the table is lost or restored");
  ASSERT_EQ(steps.size(), 3U);
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Eventually([&] { return !Report().alarm.empty(); });
  EXPECT_THAT(Tool(steps[0]), HasSubstr("ALARM: "));
  EXPECT_THAT(Tool(steps[2]), HasSubstr("recovered"));
  Audit();
}

TEST_F(ShardGuideTest, ReplacesAllDisksInTurn) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  for (const char* const id : {"a", "b", "c"}) {
    Tool("`trivet shards can-stop URL ID --wait`", id);
    running.erase(id);
    CopyDisk("none", id);
    Start(id);
  }
  Audit();
}

}  // namespace
}  // namespace guide_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// An operator follows src/manual/data/operate-replicas.md and the runbooks for
// shards, with the tool and real processes.

#include <csignal>
#include <cstddef>
#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/processes/gateways.h"
#include "tests/support/process.h"
#include "tests/support/runbook.h"

namespace trivet {
namespace guide_test {
namespace {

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

  // Ignores how the shards are divided, and which node raises an alarm.
  Runbook Open(const std::string& name) const {
    return {TRIVET_TOOL,
            name,
            {{"URL", url + " --table " + folder}},
            R"(\d+ \d+ [\d.]+%|\b[1-9]\d*|"[abc]")"};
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

  Runbook book = Open("shard-last-copy-lost");
  book.Await("status");
  CopyDisk("backup", "a");
  Start("a");
  book.Await("status");
  book.Await("accept");  // It fails until c has reported its copies.
  book.Await("status");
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

TEST_F(ShardGuideTest, MovesToAnotherStore) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  for (auto& [id, gateway] : running) {
    gateway.Send(SIGTERM);
    EXPECT_EQ(gateway.Status(), 0) << gateway.said();
  }
  ChangeStore("sqlite://" + folder + "other");
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Eventually([&] {
    Process status({TRIVET_TOOL, "shards", "status", url, "--table", folder});
    return status.Status() == 0 &&
           absl::StrContains(status.said(), "have answered: a b c");
  });
  Tool("`trivet shards recover URL --wait --keep-newest`");
  Audit();
}

TEST_F(ShardGuideTest, RecoversOnAnEmptyStore) {
  for (const char* const id : {"a", "b", "c"}) Start(id);
  Settle();
  WriteAll();
  Audit();
  running.clear();
  ChangeStore("sqlite://" + folder + "other");
  Runbook book = Open("shard-table-lost");
  for (const char* const id : {"a", "b", "c"}) Start(id);
  book.Await("status");
  book.Run("recover");
  book.Await("status");
  Audit();
}

TEST_F(ShardGuideTest, BringsADeadNodeBack) {
  for (const char* const id : {"a", "b"}) Start(id);
  Settle();
  WriteAll();
  running.erase("b");
  Runbook book = Open("shard-node-down");
  book.Await("status");
  Start("b");
  book.Await("status");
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

// SPDX-License-Identifier: Apache-2.0
//
// The tool's commands as whole processes, beside the nearest standard command.

#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/redis_server.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet::bench {
namespace {

// Runs the line in a shell, in which $trivet is the tool.
void Run(const TempDir& folder, const std::string& line) {
  const std::string script =
      absl::StrCat("trivet='", TRIVET_TOOL, "'; cd '", folder.Sub(""),
                   "' && exec ", line, " >/dev/null");
  // NOLINTNEXTLINE(concurrency-mt-unsafe,bugprone-command-processor)
  if (std::system(script.c_str()) != 0) Fail(absl::InternalError(line));
}

void WriteLines(const std::string& file, const char* prefix, int count) {
  std::ofstream out(file);
  for (int i = 0; i < count; ++i) out << prefix << i << '\n';
}

}  // namespace

void ShowTool() {
  const TempDir folder;
  const RedisServer server;
  const std::string store = " --backend " + UrlOf(server);
  const auto locks = Must(Locks::Open(UrlOf(server)));
  constexpr int kHeld = 5000;
  std::vector<Lease> held;
  held.reserve(kHeld);
  for (int i = 0; i < kHeld; ++i)
    held.push_back(Must(locks->Lock(LockName(i), kWait)));
  WriteLines(folder.Sub("keys"), "user:", 1000000);
  WriteLines(folder.Sub("few"), "cache-", 100);
  WriteLines(folder.Sub("many"), "cache-", 10000);
  Must(FileLogStore::Create(folder.Sub("log")));
  const std::string table = " sqlite://" + folder.Sub("table.db");
  Run(folder, "$trivet shards create" + table + " --shards 4096 --copies 3");

  std::vector<Contest> contests;
  const auto add = [&](const char* name, const std::string& ours,
                       const char* rival, const std::string& theirs) {
    contests.push_back({name, rival,
                        Repeated([&folder, ours] { Run(folder, ours); }),
                        Repeated([&folder, theirs] { Run(folder, theirs); })});
  };
  const std::string version = "$trivet --version";
  const std::string copy = R"(awk '{ print $0, "->", "cache-12" }' keys)";
  add("`trivet --version`", version, "`true`", "true");
  add("`lock run`", "$trivet lock run" + store + " job -- true", "`flock`",
      "flock file true");
  add("`lock list` of 1", "$trivet lock list bench/4999" + store, "`--version`",
      version);
  add("`lock list` of 5,000", "$trivet lock list" + store, "`--version`",
      version);
  add("`ring`, a million keys", "$trivet ring few --keys keys",
      "awk copies them", copy);
  add("`ring --json`, a million keys", "$trivet ring few --keys keys --json",
      "awk copies them", copy);
  add("`ring --svg`, 100 nodes", "$trivet ring few --svg", "without `--svg`",
      "$trivet ring few");
  add("`ring --svg`, 10,000 nodes", "$trivet ring many --svg",
      "without `--svg`", "$trivet ring many");
  add("`txn list`", "$trivet txn list log", "`--version`", version);
  add("`shards status`, 4,096 shards", "$trivet shards status" + table,
      "`--version`", version);
  Hold(contests);
}

}  // namespace trivet::bench

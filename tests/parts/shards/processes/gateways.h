// SPDX-License-Identifier: Apache-2.0
//
// Gateways: processes of examples/11_iot_gateways, and their devices. Each
// device's readings count up.

#ifndef TRIVET_TESTS_PARTS_SHARDS_PROCESSES_GATEWAYS_H_
#define TRIVET_TESTS_PARTS_SHARDS_PROCESSES_GATEWAYS_H_

#include <array>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "examples/11_iot_gateways/rpc.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/key_hash.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {

struct Gateways {
  static constexpr size_t kDevices = 64;
  static constexpr size_t kShards = 32;

  // Without a URL, the store is a SQLite file.
  explicit Gateways(const std::string& store_url = "", size_t replicas = 2)
      : url(store_url.empty() ? "sqlite://" + folder + "db" : store_url),
        copies(replicas) {}

  // The first letter of an id is its zone. `name` is a program in
  // TRIVET_PROGRAMS, or an absolute path.
  void Start(const std::string& id, const std::string& name = "iot") {
    running.erase(id);
    const std::string program = std::filesystem::path(TRIVET_PROGRAMS) / name;
    if (!std::exchange(has_table, true)) {
      Process creator({program, url, folder, "create", absl::StrCat(copies)});
      EXPECT_EQ(creator.Status(), 0) << creator.said();
    }
    running.try_emplace(
        id, Process::InThisSession(),
        Words{program, url, folder, id, id.substr(0, 1), absl::StrCat(copies)});
  }
  void ChangeStore(const std::string& other) {
    url = other;
    const auto old = std::exchange(store, OpenVersionedStore(url).value());
    router = ShardRouter(store.get(), folder);
  }
  void AwaitHealthy(const std::string& id) const {
    Eventually(
        [&] { return Rpc(folder + id, "health 0").value_or("") == "OK"; });
  }

  std::string DiskOf(const std::string& id) const {
    return folder + id + ".disk";
  }
  // Replaces the disk `to`. A disk that does not exist is empty.
  void CopyDisk(const std::string& from, const std::string& to) const {
    std::filesystem::remove_all(DiskOf(to));
    if (!std::filesystem::exists(DiskOf(from))) return;
    std::filesystem::copy(DiskOf(from), DiskOf(to),
                          std::filesystem::copy_options::recursive);
  }

  ShardReport Report() {
    return router.Diagnose(kFuture).get().value_or(
        ShardReport{0, 0, 0, {}, {}, {{0, 0}}});  // Short of copies.
  }
  // Waits until the running gateways share all copies.
  void Settle() {
    Eventually([&] {
      const ShardReport report = Report();
      size_t full = 0;
      for (const ShardReport::Member& node : report.nodes)
        full += node.copies >= copies * kShards / running.size() ? 1U : 0U;
      return full == running.size() && report.nodes.size() == full &&
             report.moves.empty() && report.short_of_copies.empty() &&
             report.crowded.empty();
    });
  }

  // One attempt. Returns "" if it fails.
  std::string Ask(const char* verb, size_t device) {
    const auto [node, seen] = router.Find(absl::StrCat(device));
    std::string reply =
        Rpc(folder + node, absl::StrCat(verb, seen, " ", device, " ",
                                        acknowledged[device] + 1))
            .value_or("");
    if (reply.empty()) router.Refresh(kFuture).wait();
    return reply;
  }
  // Returns whether a gateway answered. A lost reading fails the test.
  bool Check(size_t device) {
    const std::string reading = Ask("get ", device);
    if (reading.empty()) return false;
    EXPECT_GE(std::stoi(reading), acknowledged[device]) << "device " << device;
    return true;
  }
  // Reads first, because a write would hide a loss.
  bool Write(size_t device) {
    if (!Check(device) || Ask("put ", device) != "ok") return false;
    ++acknowledged[device];
    return true;
  }
  void WriteAll() {
    for (size_t device = 0; device < kDevices; ++device)
      ASSERT_TRUE(Eventually([&] { return Write(device); }));
  }

  // Returns 0 if the disk has no reading of the device.
  int ReadingOn(const std::string& id, size_t device) const {
    std::ifstream file(absl::StrCat(
        DiskOf(id), "/", internal::ShardOfKey(absl::StrCat(device), kShards)));
    int reading = 0;
    for (std::string line; std::getline(file, line);) {
      // Each release's lines end with the device and its reading.
      const Words words = absl::StrSplit(line, ' ');
      if (int found = 0; words.size() >= 2 &&
                         words[words.size() - 2] == absl::StrCat(device) &&
                         absl::SimpleAtoi(words.back(), &found))
        reading = found;
    }
    return reading;
  }
  size_t CopiesOf(size_t device) const {
    size_t found = 0;
    for (const auto& [id, process] : running)
      found += ReadingOn(id, device) >= acknowledged[device] ? 1U : 0U;
    return found;
  }
  // Each acknowledged reading can be read, and is on one disk for each copy.
  void Audit() {
    Settle();
    for (size_t device = 0; device < kDevices; ++device) {
      ASSERT_TRUE(Eventually([&] {
        return Check(device) &&
               (acknowledged[device] == 0 || CopiesOf(device) == copies);
      }));
    }
  }

  const TempDir temp{WhereSyncsAreCheap()};
  const std::string folder = temp.path() + "/";  // Also the table's name.
  std::string url;
  const size_t copies;
  std::unique_ptr<VersionedStore> store = OpenVersionedStore(url).value();
  ShardRouter router{store.get(), folder};
  bool has_table = false;
  std::map<std::string, Process> running;
  std::array<int, kDevices> acknowledged = {};
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_PROCESSES_GATEWAYS_H_

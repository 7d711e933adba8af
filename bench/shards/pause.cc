// SPDX-License-Identifier: Apache-2.0
//
// How long a shard's writes pause while it moves. The nodes are processes with
// the host of examples/11_iot_gateways, on SQLite. One cluster uses SendAhead,
// the other sends everything in Send, and the two move in turns.

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "examples/11_iot_gateways/application.h"
#include "examples/11_iot_gateways/gateway.h"
#include "examples/11_iot_gateways/rpc.h"
#include "examples/11_iot_gateways/shard_file.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/file/file_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace bench {
namespace {

constexpr int kMoves = 9;

// A host without SendAhead.
class WholeShards final : public ShardHost {
 public:
  explicit WholeShards(ShardHost* host) : host_(*host) {}

  void Open(const ShardStamp& stamp, std::vector<std::string> copies,
            Done done) override {
    host_.Open(stamp, std::move(copies), std::move(done));
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    host_.SendAhead(stamp, to, /*first=*/true,
                    [this, stamp, to, done = std::move(done)](
                        const absl::StatusOr<bool>& more) mutable {
                      if (!more.ok()) return std::move(done)(more.status());
                      host_.Send(stamp, to, std::move(done));
                    });
  }
  void Drop(ShardId shard, Done done) override {
    host_.Drop(shard, std::move(done));
  }
  void Tell(std::string to, uint64_t version) override {
    host_.Tell(std::move(to), version);
  }

 private:
  ShardHost& host_;
};

std::string UrlOf(const std::string& folder) {
  return "sqlite://" + folder + "db";
}

int RunNode(const std::string& folder, const std::string& id, uint32_t copies,
            bool sends_ahead) {
  const auto threads = ThreadExecutor::Create({4}).value();
  const auto call = [&](const std::string& to, const std::string& request) {
    return Rpc(folder + to + ".peers", request);
  };
  Gateway gateway(id, folder + id + ".disk", /*shards=*/1, call, threads.get());
  WholeShards whole(&gateway);
  const auto mark =
      FileVersionedStore::OpenOrCreate(folder + id + ".disk/mark").value();
  ShardOptions options = ShardOptions::Durable(mark.get(), copies);
  options.rebuild_after = absl::ZeroDuration();  // Each move sends all rows.
  options.shards = 1;
  options.steady = absl::Milliseconds(500);
  options.poll = absl::Milliseconds(200);
  const auto executor = ThreadExecutor::Create().value();
  const auto store = OpenVersionedStore(UrlOf(folder)).value();
  const auto locks = OpenLockBackend(UrlOf(folder), executor.get()).value();
  ShardHost* const host =
      sends_ahead ? static_cast<ShardHost*>(&gateway) : &whole;
  const auto node = ShardNode::Join(executor.get(), store.get(), locks.get(),
                                    host, {id, 1, ""}, options)
                        .value();
  gateway.node = node.get();
  const auto answer_gateway = [&](const std::string& request) {
    return gateway.AnswerGateway(request);
  };
  const auto answer_client = [&](const std::string& request) {
    return gateway.AnswerClient(request, Serve);
  };
  const RpcServer for_gateways(folder + id + ".peers", 2, answer_gateway);
  const RpcServer for_clients(folder + id, 2, answer_client);
  return pause();  // Until it is killed.
}

// One shard, and one node more than it has copies.
class Cluster {
 public:
  Cluster(size_t rows, uint32_t copies, bool sends_ahead) : rows_(rows) {
    ShardOptions layout = ShardOptions::Durable(nullptr, copies);
    layout.shards = 1;
    if (const absl::Status s = router_.Create(layout, kFuture).get(); !s.ok())
      Fail(s);
    Rows readings;
    for (size_t row = 0; row < rows; ++row) readings[KeyOf(row)] = "1";
    for (uint32_t node = 0; node <= copies; ++node) {
      const std::string disk = absl::StrCat(folder_, node, ".disk");
      std::filesystem::create_directory(disk);
      ShardFile file(disk + "/0");
      file.Add(readings);
      file.Apply({0, 1, KeyOf(0), "1"});
      Spawn({"node", folder_, absl::StrCat(node), absl::StrCat(copies),
             sends_ahead ? "ahead" : "whole"});
    }
    WriteUntil([&] {
      router_.Refresh(kFuture).wait();
      const ShardReport report = router_.Report();
      return report.nodes.size() > copies && report.short_of_copies.empty();
    });
  }
  ~Cluster() {
    for (const pid_t pid : pids_) {
      kill(pid, SIGKILL);
      waitpid(pid, nullptr, 0);
    }
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Drains the leader. Returns the longest time between two acknowledged
  // writes.
  absl::Duration Move() {
    const std::string leader = router_.Find("").node;
    Rpc(folder_ + leader, "weight 0").IgnoreError();
    const absl::Duration pause =
        WriteUntil([&] { return router_.Find("").node != leader; });
    WriteUntil([&] {
      return Rpc(folder_ + leader, "weight 0").value_or("") == "left";
    });
    Rpc(folder_ + leader, "weight 1").IgnoreError();
    return pause;
  }

 private:
  static std::string NewFolder() {
    std::string path = std::filesystem::temp_directory_path() / "pauseXXXXXX";
    if (mkdtemp(path.data()) == nullptr)
      Fail(absl::InternalError("cannot create " + path));
    return path + "/";
  }
  static std::string KeyOf(size_t row) { return absl::StrCat("meter-", row); }

  void Spawn(std::vector<std::string> words) {
    std::vector<char*> argv;
    argv.reserve(words.size() + 1);
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    const pid_t pid = fork();
    if (pid < 0) Fail(absl::ResourceExhaustedError("cannot fork"));
    if (pid > 0) return pids_.push_back(pid);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    execv("/proc/self/exe", argv.data());
    _exit(1);
  }

  // One client writes to random rows, and retries after a millisecond.
  template <typename Goal>
  absl::Duration WriteUntil(Goal goal) {
    absl::Duration longest;
    absl::Time acknowledged = absl::Now();
    for (const absl::Time end = acknowledged + absl::Minutes(1);
         absl::Now() < end;) {
      const auto [node, seen] = router_.Find("");
      const std::string key = KeyOf(++writes_ * 7919 % rows_);
      if (!Rpc(folder_ + node,
               absl::StrCat("put ", seen, " ", key, " ", writes_))
               .ok()) {
        absl::SleepFor(absl::Milliseconds(1));
        router_.Refresh(kFuture).wait();
        continue;
      }
      const absl::Time now = absl::Now();
      longest = std::max(longest, now - std::exchange(acknowledged, now));
      if (goal()) return longest;
    }
    Fail(absl::DeadlineExceededError("the cluster is stuck"));
  }

  const size_t rows_;
  const std::string folder_ = NewFolder();
  const std::unique_ptr<VersionedStore> store_ =
      OpenVersionedStore(UrlOf(folder_)).value();
  ShardRouter router_{store_.get(), "shards"};
  std::vector<pid_t> pids_;
  size_t writes_ = 1;
};

std::string Summary(std::vector<absl::Duration> pauses) {
  std::sort(pauses.begin(), pauses.end());
  return absl::StrCat(absl::ToInt64Milliseconds(pauses[pauses.size() / 2]),
                      " ms, ", absl::ToInt64Milliseconds(pauses.back()), " ms");
}

void ShowPauses(size_t rows, uint32_t copies) {
  Cluster ours(rows, copies, /*sends_ahead=*/true);
  Cluster other(rows, copies, /*sends_ahead=*/false);
  std::vector<absl::Duration> ahead(kMoves);
  std::vector<absl::Duration> whole(kMoves);
  for (size_t move = 0; move < kMoves; ++move) {
    ahead[move] = ours.Move();
    whole[move] = other.Move();
  }
  std::cout << "| " << rows << " | " << copies << " | " << Summary(ahead)
            << " | " << Summary(whole) << " |\n"
            << std::flush;
}

}  // namespace
}  // namespace bench
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  if (argc == 5) {
    return trivet::bench::RunNode(argv[1], argv[2],
                                  static_cast<uint32_t>(argv[3][0] - '0'),
                                  std::string(argv[4]) == "ahead");
  }
  std::cout
      << "| rows | copies | with SendAhead: median, longest | without |\n";
  for (const size_t rows : {1000U, 100'000U}) {
    for (const uint32_t copies : {1U, 2U, 3U})
      trivet::bench::ShowPauses(rows, copies);
  }
}

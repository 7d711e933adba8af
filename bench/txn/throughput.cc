// SPDX-License-Identifier: Apache-2.0
//
//   txn_throughput MODE IN_FLIGHT TRANSACTIONS FOLDER [decided|applied|refused]
//
// Runs transactions of one coordinator and two participants. Prints
// transactions a second and the heap in use afterwards, in kB. MODE is one of:
//   memory  The logs and the resources do nothing.
//   grpc    The same, with messages over gRPC.
//   file    The logs are files, and the resources do nothing.
//   sqlite  The logs are files, the resources are on SQLite, and each request
//           has an idempotency key.
//   syncs   Only the three forced writes: the limit for one at a time.
//
// The last argument says how each transaction ends:
//   decided  It commits without CommitOptions::await_apply. This is the
//   default. applied  It commits with that option. refused  One participant
//   stores a refusal, and the other one cancels its
//            branch. Only for `sqlite`.

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/internal/notification.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

#ifdef TRIVET_BENCH_GRPC
#include "trivet/adapters/grpc/grpc_transport.h"
#endif

#ifdef TRIVET_BENCH_SQLITE
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"
#endif

namespace trivet {
namespace {

void Require(bool condition, const char* otherwise) {
  if (condition) return;
  std::cerr << "txn_throughput: " << otherwise << "\n";
  std::_Exit(1);
}

// Each role appends from one thread at a time.
struct NullLog : LogStore {
  absl::StatusOr<Epoch> Claim(Epoch, Visitor) override { return 1; }
  void Append(Epoch, std::vector<std::string> records, Durability,
              AppendDone done) override {
    std::move(done)(last += records.size());
  }
  void Trim(Epoch, LogIndex) override {}
  LogIndex last = 0;
};

struct NullResource : Resource {
  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::move(done)(std::vector<TxnId>());
  }
  void Prepare(const TxnId&, std::string,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)(Vote::Yes());
  }
  void Apply(const TxnId&, Decision, std::string,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    std::move(done)(absl::OkStatus());
  }
};

struct Load {
  std::string mode;
  int in_flight = 0;
  int count = 0;
  std::string folder;
  std::string ending = "decided";
};

constexpr char kRefusedWork[] = "more than the stock";

#ifdef TRIVET_BENCH_SQLITE
std::unique_ptr<Resource> OpenStock(const std::string& path) {
  SqliteResourceOptions options;
  options.create = true;
  options.schema = "CREATE TABLE stock AS SELECT 1000000000 AS free, 0 AS sold";
  options.reserve = [](SqlSession& sql,
                       const std::string& work) -> absl::StatusOr<std::string> {
    const auto rows = sql.Run(
        "UPDATE stock SET free = free - $1 WHERE free >= $1 RETURNING free",
        {work == kRefusedWork ? 2'000'000'000 : 1});
    if (rows.empty()) return absl::FailedPreconditionError("out of stock");
    return rows[0][0].text;
  };
  options.confirm = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("UPDATE stock SET sold = sold + 1");
  };
  options.cancel = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("UPDATE stock SET free = free + 1");
  };
  return SqliteResource::Open(path, std::move(options)).value();
}
#endif

std::unique_ptr<Resource> OpenResource(const Load& load,
                                       [[maybe_unused]] const char* name) {
  if (load.mode != "sqlite") return std::make_unique<NullResource>();
#ifdef TRIVET_BENCH_SQLITE
  return OpenStock(absl::StrCat(load.folder, name, ".db"));
#else
  Require(false, "this build has no such mode");
  return nullptr;
#endif
}

void Report(const Load& load, absl::Time begin) {
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begin);
  const auto heap = mallinfo2();
  std::cout << static_cast<int>(load.count / seconds) << " "
            << (heap.uordblks + heap.hblkhd) / 1000 << "\n";
}

void Drive(const Load& load, Coordinator* coordinator) {
  const std::string work(40, 'w');
  Require(coordinator->TryCommit({{"a", work}, {"b", work}}).ok(),
          "cannot start");
  const bool has_keys = load.mode == "sqlite";
  const bool is_refused = load.ending == "refused";
  const std::string work_of_b = is_refused ? kRefusedWork : work;
  CommitOptions options;
  options.await_apply = load.ending != "decided";
  std::atomic<int> unstarted{load.count};
  int unfinished = load.count;  // Callbacks run one at a time.
  internal::Notification finished;
  const std::function<void()> start = [&] {
    const int number = unstarted--;
    if (number <= 0) return;
    const auto done = [&](const CommitResult& result) {
      Require(is_refused ? !RefusalOf(result.status()).ok() : result.ok(),
              "a transaction has ended otherwise");
      start();
      if (--unfinished == 0) finished.Notify();
    };
    std::vector<Branch> branches = {{"a", work}, {"b", work_of_b}};
    if (has_keys) {
      coordinator->CommitAsync(absl::StrCat(number), std::move(branches),
                               absl::Minutes(1), done, options);
    } else {
      coordinator->TryCommitAsync(std::move(branches), done, options);
    }
  };
  const absl::Time begin = absl::Now();
  for (int i = 0; i < load.in_flight; ++i) start();
  finished.WaitForNotification();
  Report(load, begin);
}

template <typename Net>
void Measure(const Load& load, Executor* executor, Net* a_net, Net* b_net,
             Net* c_net) {
  std::vector<std::unique_ptr<LogStore>> logs;
  const auto log = [&](const char* name) {
    logs.push_back(std::make_unique<NullLog>());
    if (load.mode == "file" || load.mode == "sqlite")
      logs.back() = FileLogStore::Create(load.folder + name).value();
    return logs.back().get();
  };
  const std::unique_ptr<Resource> a_data = OpenResource(load, "/a");
  const std::unique_ptr<Resource> b_data = OpenResource(load, "/b");
  const auto a =
      Participant::Open(executor, a_net, log("/a"), a_data.get(), "a", {})
          .value();
  const auto b =
      Participant::Open(executor, b_net, log("/b"), b_data.get(), "b", {})
          .value();
  const auto c = Coordinator::Open(executor, c_net, log("/c"), "c", {}).value();
  a_net->Register("a", [&](Envelope e) { a->Receive(std::move(e)); });
  b_net->Register("b", [&](Envelope e) { b->Receive(std::move(e)); });
  c_net->Register("c", [&](Envelope e) { c->Receive(std::move(e)); });
  Drive(load, c.get());
  a_net->Unregister("a");
  b_net->Unregister("b");
  c_net->Unregister("c");
}

// Two files are synced side by side, and then a third.
void MeasureSyncs(const Load& load) {
  const std::string bytes(static_cast<size_t>(load.count) * 256, 'x');
  std::array<int, 3> files{};
  for (size_t i = 0; i < files.size(); ++i) {
    files[i] = creat(absl::StrCat(load.folder, "/", i).c_str(), 0600);
    Require(
        write(files[i], bytes.data(), bytes.size()) > 0 && fsync(files[i]) == 0,
        "cannot write to FOLDER");
  }
  std::mutex mu;
  std::condition_variable changed;
  int syncs = 0;
  const auto run = [&](int file, int after) {
    for (int i = 0; i < load.count; ++i) {
      std::unique_lock lock(mu);
      changed.wait(lock, [&] { return syncs >= 3 * i + after; });
      lock.unlock();
      Require(pwrite(file, bytes.data(), 256, off_t{i} * 256) > 0 &&
                  fdatasync(file) == 0,
              "cannot sync");
      lock.lock();
      if (++syncs % 3 != 1) changed.notify_all();
    }
  };
  const absl::Time begin = absl::Now();
  std::thread a(run, files[0], 0);
  std::thread b(run, files[1], 0);
  run(files[2], 2);
  a.join();
  b.join();
  Report(load, begin);
}

void Run(const Load& load) {
  if (load.mode == "syncs") return MeasureSyncs(load);
  const auto executor = ThreadExecutor::Create().value();
#ifdef TRIVET_BENCH_GRPC
  if (load.mode == "grpc") {
    GrpcTransportOptions options;
    options.listen = "127.0.0.1:0";
    options.allow_plaintext = true;
    std::map<std::string, std::unique_ptr<GrpcTransport>> nets;
    for (const char* const role : {"a", "b", "c"}) {
      nets[role] = GrpcTransport::Create(executor.get(), options).value();
    }
    for (const auto& from : nets) {
      for (const auto& [role, to] : nets) {
        from.second->SetPeer(role, absl::StrCat("127.0.0.1:", to->port()));
      }
    }
    return Measure(load, executor.get(), nets["a"].get(), nets["b"].get(),
                   nets["c"].get());
  }
#endif
  Require(load.mode == "memory" || load.mode == "file" || load.mode == "sqlite",
          "this build has no such mode");
  InProcessTransport net(executor.get());
  Measure(load, executor.get(), &net, &net, &net);
}

}  // namespace
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an error ends the measurement.
int main(int argc, char** argv) {
  trivet::Load load;
  trivet::Require(
      (argc == 5 || argc == 6) && absl::SimpleAtoi(argv[2], &load.in_flight) &&
          absl::SimpleAtoi(argv[3], &load.count) && load.in_flight > 0 &&
          load.count > 0,
      "expected: memory|grpc|file|sqlite|syncs IN_FLIGHT TRANSACTIONS FOLDER "
      "[decided|applied|refused]");
  load.mode = argv[1];
  load.folder = argv[4];
  if (argc == 6) load.ending = argv[5];
  trivet::Require(
      load.ending == "decided" || load.ending == "applied" ||
          (load.ending == "refused" && load.mode == "sqlite"),
      "the last argument must be decided or applied, or refused for sqlite");
  trivet::Run(load);
}

// SPDX-License-Identifier: Apache-2.0
//
// Appending to each kind of log and replaying it, beside a bare file.

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/countdown.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"

namespace trivet::bench {
namespace {

constexpr size_t kSmall = 100;
constexpr size_t kLarge = 65536;
constexpr int kReplayed = 256;

class Log {
 public:
  explicit Log(std::unique_ptr<LogStore> store) : store_(std::move(store)) {
    Replay();
  }

  void Replay() {
    epoch_ = Must(store_->Claim(
        0, [](LogIndex, std::string_view) { return absl::OkStatus(); }));
  }

  void Append(int records, size_t bytes) {
    Countdown ended(records);
    for (int i = 0; i < records; ++i) {
      store_->Append(epoch_, {std::string(bytes, 'x')}, Durability::kForced,
                     [&](absl::StatusOr<LogIndex> last) {
                       last_ = Must(std::move(last));
                       ended.DecrementCount();
                     });
    }
    ended.Wait();
  }

  void Trim() { store_->Trim(epoch_, last_); }

 private:
  const std::unique_ptr<LogStore> store_;
  Epoch epoch_ = 0;
  LogIndex last_ = 0;
};

Contest::Side Appends(const std::shared_ptr<Log>& log, size_t bytes) {
  return [log, bytes](int in_flight, int times) {
    const auto taken = TimeOf([&] {
      for (int i = 0; i < times; i += in_flight) log->Append(in_flight, bytes);
    });
    log->Trim();
    return taken;
  };
}

// Overwrites the same bytes, so that no sync has to change the file's size.
Contest::Side BareAppends(int file, size_t bytes) {
  return [file, bytes](int in_flight, int times) {
    const std::string all(bytes * static_cast<size_t>(in_flight), 'x');
    return TimeOf([&] {
      for (int i = 0; i < times; i += in_flight) {
        if (pwrite(file, all.data(), all.size(), 0) < 0 || fdatasync(file) != 0)
          Fail(absl::ErrnoToStatus(errno, "the bare file"));
      }
    });
  };
}

}  // namespace

void ShowLogs() {
  const TempDir folder;
  const EtcdServer etcd;
  const PostgresServer postgres({"fsync=on"});
  EtcdOptions on_etcd;
  on_etcd.endpoints = {absl::StrCat("127.0.0.1:", etcd.ports()[0])};
  PostgresOptions on_postgres;
  on_postgres.connection =
      absl::StrCat("postgres://postgres@127.0.0.1:", postgres.port());
  using Create = std::function<std::unique_ptr<LogStore>(const std::string&)>;
  const std::pair<std::string, Create> kinds[] = {
      {"file",
       [&](const auto& name) {
         return Must(FileLogStore::Create(folder.Sub(name)));
       }},
      {"etcd",
       [&](const auto& name) { return Must(CreateEtcdLog(on_etcd, name)); }},
      {"PostgreSQL", [&](const auto& name) {
         return Must(CreatePostgresLog(on_postgres, name));
       }}};

  const int file = open(folder.Sub("bare").c_str(), O_CREAT | O_RDWR, 0600);
  std::string read(kReplayed * kLarge, 'x');
  BareAppends(file, kLarge)(kReplayed, 1);
  const Contest::Side bare_read = Repeated([&] {
    if (pread(file, read.data(), read.size(), 0) < 0)
      Fail(absl::ErrnoToStatus(errno, "the bare file"));
  });
  std::vector<Contest> contests;
  for (const auto& [kind, create] : kinds) {
    const auto log = std::make_shared<Log>(create("appended"));
    for (const auto& [bytes, in_flight] :
         {std::pair(kSmall, 1), {kSmall, 256}, {kLarge, 16}}) {
      contests.push_back({absl::StrCat(kind, " log, ", bytes, " bytes"),
                          "write and sync a file", Appends(log, bytes),
                          BareAppends(file, bytes), in_flight});
    }
    const auto full = std::make_shared<Log>(create("replayed"));
    full->Append(kReplayed, kLarge);
    contests.push_back({kind + " log, replay of 16 MiB", "read a cached file",
                        Repeated([full] { full->Replay(); }), bare_read});
  }
  Hold(contests);
  close(file);
}

}  // namespace trivet::bench

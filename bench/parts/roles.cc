// SPDX-License-Identifier: Apache-2.0
//
// Elected roles with their logs in files and on etcd, beside the same roles on
// PostgreSQL, which service_cost compares with code by hand.

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::bench {
namespace {

// Stores nothing, so that only the roles and their logs are timed.
struct EmptyResource : Resource {
  absl::Status Fence(const std::string& /*participant*/,
                     Epoch /*epoch*/) override {
    return absl::OkStatus();
  }
  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::move(done)(std::vector<TxnId>());
  }
  void Prepare(const TxnId& /*id*/, std::string /*work*/,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)(Vote::Yes());
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    Prepare(id, std::move(request.work), std::move(done));
  }
  void Apply(const TxnId& /*id*/, Decision /*decision*/, std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    std::move(done)(absl::OkStatus());
  }
};

class Roles {
 public:
  explicit Roles(const std::string& store) {
    const RoleNetwork net(threads_.get(), &transport_);
    const ElectedOptions where = {store, /*create=*/true};
    east_ = Must(ElectedParticipant::Start(net, "east", &resource_, where));
    west_ = Must(ElectedParticipant::Start(net, "west", &resource_, where));
    bank_ = Must(ElectedCoordinator::Start(net, "bank", where));
  }

  // The wait for acknowledgements is left out, because service_cost measures
  // it.
  Contest::Side Commits() {
    return Repeated([this] {
      CommitOptions options;
      options.await_apply = false;
      Must(bank_->Commit(absl::StrCat(++keys_),
                         {{"east", "+5"}, {"west", "-5"}}, kWait, options));
    });
  }

 private:
  const std::unique_ptr<ThreadExecutor> threads_ =
      Must(ThreadExecutor::Create());
  InProcessTransport transport_{threads_.get()};
  EmptyResource resource_;
  std::unique_ptr<ElectedParticipant> east_;
  std::unique_ptr<ElectedParticipant> west_;
  std::unique_ptr<ElectedCoordinator> bank_;
  std::atomic<int> keys_{0};
};

}  // namespace

void ShowRoles() {
  const TempDir folder;
  const EtcdServer etcd;
  const PostgresServer postgres({"fsync=on"});
  Roles in_files("file://" + folder.Sub("logs"));
  Roles on_etcd(absl::StrCat("etcd://127.0.0.1:", etcd.ports()[0]));
  Roles on_postgres(absl::StrCat(
      "postgres://postgres@127.0.0.1:", postgres.port(), "/postgres"));
  std::vector<Contest> contests;
  for (const auto& [name, roles] :
       {std::pair("`ElectedCoordinator` on files", &in_files),
        {"`ElectedCoordinator` on etcd", &on_etcd}}) {
    for (const int threads : {1, 32}) {
      contests.push_back({name, "the same on PostgreSQL", roles->Commits(),
                          on_postgres.Commits(), threads});
    }
  }
  Hold(contests);
}

}  // namespace trivet::bench

// SPDX-License-Identifier: Apache-2.0
//
// A service whose coordinator and two participants each have one candidate of
// the previous release and one of today's code. Under load, each role fails
// over in both directions. A role that counts a malformed envelope exits, which
// fails the test.

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/fleet/fleet.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"

namespace trivet::fleet {
namespace {

// A participant's database.
struct Ledger {
  std::string location;
  // Returns the keys in the table `ledger`, separated by spaces.
  std::function<std::string()> keys;
  std::function<bool()> has_unfinished_branches;
};

Ledger SqliteLedger(const std::string& path) {
  const auto run = [path](const std::string& sql) {
    return SqliteFile(path).Run(sql);
  };
  EXPECT_EQ(run("CREATE TABLE ledger (key TEXT);"
                "CREATE TABLE reserved (key TEXT)"),
            "");
  return {path,
          [run] { return run("SELECT group_concat(key, ' ') FROM ledger"); },
          [run] { return run("SELECT count(*) FROM reserved") != "0"; }};
}

Ledger PostgresLedger(const std::string& server, const std::string& name) {
  EXPECT_EQ(Session(server + "postgres").Run("CREATE DATABASE " + name), "");
  const auto run = [url = server + name](const std::string& sql) {
    return Session(url).Run(sql);
  };
  EXPECT_EQ(run("CREATE TABLE ledger (key text)"), "");
  return {
      server + name,
      [run] { return run("SELECT string_agg(key, ' ') FROM ledger"); },
      [run] { return run("SELECT count(*) FROM pg_prepared_xacts") != "0"; }};
}

bool IsAnswer(const Entry& entry) {
  return entry.verb == "committed" || entry.verb == "refused";
}

// What one front end has reported since its last stall.
struct Streak {
  int answers = 0;
  int recalled_refusals = 0;
};

class Service {
 public:
  // The previous release creates the logs and tables, and serves first.
  Service(std::string store, Ledger east, Ledger west)
      : store_(std::move(store)),
        ledgers_{{"east", std::move(east)}, {"west", std::move(west)}} {
    for (const char* const role : {"bank", "east", "west"}) {
      StartCandidate(kPrevious, role);
      AwaitServing(kPrevious, role);
      StartCandidate(kCurrent, role);
    }
    for (const Release release : {kPrevious, kCurrent})
      fleet_.Start(release, "front_end", "role_member", {"front_end"});
    AwaitAnswers();
  }

  // The coordinator of each release meets the participants of each release.
  void FailOverEachRoleAndBack() {
    const std::vector<std::pair<std::string, Release>> steps = {
        {"bank", kCurrent},  {"east", kCurrent},  {"bank", kPrevious},
        {"west", kCurrent},  {"east", kPrevious}, {"bank", kCurrent},
        {"west", kPrevious}, {"bank", kPrevious}};
    for (const auto& [role, heir] : steps) {
      if (::testing::Test::HasFailure()) return;
      fleet_.Kill(Other(heir), role);
      AwaitServing(heir, role);
      StartCandidate(Other(heir), role);
      AwaitAnswers();
    }
  }

  // Stops the load, and compares the answers with both ledgers.
  std::set<std::string> Audit() {
    const Journal journal = fleet_.Await([](const Journal&) { return true; });
    for (const Release release : {kPrevious, kCurrent})
      fleet_.Kill(release, "front_end");
    const std::multiset<std::string> east = SettledKeysOf("east");
    const std::multiset<std::string> west = SettledKeysOf("west");
    std::set<std::string> violations;
    std::map<std::string, std::string> results;
    for (const Entry& answer : journal) {
      if (!IsAnswer(answer)) continue;
      const std::string& key = answer.subject;
      const size_t expected = answer.verb == "committed" ? 1 : 0;
      if (east.count(key) != west.count(key)) {
        violations.insert("a half commit of " + key);
      } else if (east.count(key) != expected) {
        violations.insert(absl::StrCat(key, " was ", answer.verb,
                                       ", and applied ", east.count(key),
                                       " times"));
      }
      if (results.emplace(key, answer.detail).first->second != answer.detail)
        violations.insert("two different answers to " + key);
    }
    return violations;
  }

 private:
  void StartCandidate(Release release, const std::string& role) {
    Words arguments = {role, release == kPrevious ? "1" : "2", store_};
    if (role != "bank") arguments.push_back(ledgers_.at(role).location);
    fleet_.Start(release, role, "role_member", arguments);
  }

  void AwaitServing(Release release, const std::string& role) {
    fleet_.Await([&](const Journal& journal) {
      const auto last =
          std::find_if(journal.rbegin(), journal.rend(), [&](const Entry& e) {
            return e.verb == "serves" && e.subject == role;
          });
      return last != journal.rend() && last->release == release;
    });
    serving_[role] = release;
  }

  // Waits until each front end has got another ten answers without a stall. If
  // west stores its refusals, one answer must also be a repeated refusal,
  // whichever releases the coordinator and the front end have.
  void AwaitAnswers() {
    const size_t start =
        fleet_.Await([](const Journal&) { return true; }).size();
    const bool stores_refusals = serving_.at("west") == kCurrent;
    const auto is_enough = [&](const Streak& streak) {
      return streak.answers >= 10 &&
             (!stores_refusals || streak.recalled_refusals > 0);
    };
    fleet_.Await([&](const Journal& journal) {
      std::array<Streak, 2> streaks = {};
      for (size_t i = start; i < journal.size(); ++i) {
        const Entry& entry = journal[i];
        Streak& streak = streaks[entry.release];
        if (IsAnswer(entry)) ++streak.answers;
        if (entry.verb == "recalled") ++streak.recalled_refusals;
        if (entry.verb == "stalled") streak = {};
      }
      return std::all_of(streaks.begin(), streaks.end(), is_enough);
    });
  }

  std::multiset<std::string> SettledKeysOf(const std::string& participant) {
    const Ledger& ledger = ledgers_.at(participant);
    Eventually([&] { return !ledger.has_unfinished_branches(); });
    return absl::StrSplit(ledger.keys(), ' ');
  }

  const std::string store_;
  const std::map<std::string, Ledger> ledgers_;
  std::map<std::string, Release> serving_;
  Fleet fleet_;
};

TEST(MixedRolesTest, OnSqlite) {
  const TempDir folder;
  Service service("sqlite://" + folder.Sub("leases.db"),
                  SqliteLedger(folder.Sub("east.db")),
                  SqliteLedger(folder.Sub("west.db")));
  service.FailOverEachRoleAndBack();
  EXPECT_THAT(service.Audit(), ::testing::IsEmpty());
}

TEST(MixedRolesTest, OnPostgres) {
  const PostgresServer postgres(
      {"max_connections=80", "max_prepared_transactions=20"});
  const std::string server =
      absl::StrCat("postgres://postgres@127.0.0.1:", postgres.port(), "/");
  Service service(server + "postgres", PostgresLedger(server, "east"),
                  PostgresLedger(server, "west"));
  service.FailOverEachRoleAndBack();
  EXPECT_THAT(service.Audit(), ::testing::IsEmpty());
}

TEST(MixedRolesTest, TheAuditSeesAHalfCommit) {
  const TempDir folder;
  const Ledger west = SqliteLedger(folder.Sub("west.db"));
  ASSERT_EQ(SqliteFile(west.location)
                .Run("CREATE TRIGGER forget BEFORE INSERT ON ledger "
                     "WHEN new.key = '7' BEGIN SELECT RAISE(IGNORE); END"),
            "");
  Service service("sqlite://" + folder.Sub("leases.db"),
                  SqliteLedger(folder.Sub("east.db")), west);
  EXPECT_THAT(service.Audit(), ::testing::ElementsAre("a half commit of 7"));
}

}  // namespace
}  // namespace trivet::fleet

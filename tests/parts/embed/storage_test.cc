// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/storage.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/crc32c.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/embed/opened_storage.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {

namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class StorageTest : public OpenedStorage {
 protected:
  size_t CountEntries(Table table) {
    return store_.Scan(KeyOf(table), EndOf(KeyOf(table)), SIZE_MAX)->size();
  }

  // As if the store had been open for `span`.
  void Age(absl::Duration span) {
    Close();
    const std::string key = KeyOf(Table::kClock);
    ClockEntry clock =
        Unseal<ClockEntry>(store_.Copy()[key], key).value_or(ClockEntry());
    clock.time += static_cast<uint64_t>(absl::ToInt64Microseconds(span));
    EXPECT_TRUE(store_.WriteAndSync({{key, Seal(clock, key)}}).ok());
    Open();
  }

  // Commits 1 to `count`, each with a row and a key.
  void Fill(uint64_t count) {
    for (uint64_t i = 1; i <= count; ++i)
      Commit(i, absl::StrCat("r", i, " 1"), absl::StrCat("k", i));
    EXPECT_EQ(Audit(count + 1, count), "");
  }
};

// Each job outlasts a round, and a slower machine only makes that more certain.
TEST_F(StorageTest, ABacklogIsAnsweredBeforeAllOfItHasRun) {
  constexpr int kJobs = 10;
  Event all_queued;
  int runs = 0;
  int answers = 0;
  for (int i = 0; i < kJobs; ++i) {
    storage_->TransactAsync(
        [&, i](Rows& rows) {
          all_queued.Wait();
          EXPECT_EQ(runs++, i);
          EXPECT_LE(runs - answers, 4);  // Four rounds share a sync.
          LetTimePass(absl::Milliseconds(21));
          rows.Put("row", "1");
          return std::string();
        },
        kPatience,
        [&](const absl::StatusOr<std::string>& result) {
          if (result.ok()) ++answers;
        });
  }
  all_queued.Notify();
  Close();
  EXPECT_EQ(answers, kJobs);
}

TEST_F(StorageTest, E4_LocalTransactionsRespectLocksAcrossAPowerCut) {
  EXPECT_EQ(Prepare(1, "read 0 written 5"), "yes: 5");
  CutPowerAndOpen();
  EXPECT_EQ(Local("written 0"),
            "DEADLINE_EXCEEDED: row \"written\" is locked until the decision "
            "of bank#1/1.1");
  EXPECT_THAT(Local("other 1 read 1"), StartsWith("DEADLINE_EXCEEDED"));
  EXPECT_EQ(Local("read 0 other 1"), "1");
  Awaiter<absl::StatusOr<std::string>> waiting;
  storage_->TransactAsync(Locally("written 1"), kPatience, waiting.Done());
  EXPECT_TRUE(Finish(*resource_, 1).ok());
  EXPECT_EQ(TextOf(waiting.Wait()), "6");
  CutPowerAndOpen();
  EXPECT_EQ(Local("written 0"), "6");
}

TEST_F(StorageTest, E4_ResourcesShareLocks) {
  const auto other = storage_->NewResource("q", AddToRows);
  EXPECT_EQ(Prepare(2, "x 1"), "yes: 1");
  EXPECT_EQ(VoteOf(*other, 1, "x 1").obstacle, Vote::kConflict);
  EXPECT_THAT(Shown(VoteOf(*other, 2, "x 1")),
              StartsWith("refusal: two branches"));
}

TEST_F(StorageTest, AWaitForAStuckRowFreesItsOtherRows) {
  EXPECT_EQ(Prepare(1, "stuck 1"), "yes: 1");
  Awaiter<absl::StatusOr<std::string>> waiting;
  storage_->TransactAsync(Locally("stuck 1 free 1"), kPatience, waiting.Done());
  EXPECT_EQ(Prepare(2, "free 1"), "yes: 1");
  storage_ = nullptr;
  EXPECT_THAT(TextOf(waiting.Wait()), StartsWith("CANCELLED"));
}

TEST_F(StorageTest, RowsSeeTheirOwnWritesAndAnErrorUndoesThem) {
  EXPECT_EQ(Local("x 1"), "1");
  for (const bool fails : {true, false}) {
    const auto result = storage_->Transact(
        [&](Rows& rows) -> absl::StatusOr<std::string> {
          EXPECT_EQ(rows.Get("x"), "1");
          rows.Delete("x");
          rows.Put("empty", "");
          EXPECT_EQ(rows.Get("x"), std::nullopt);
          EXPECT_EQ(rows.Get("empty"), "");
          // This blocking call would wait for itself.
          return fails ? storage_->Transact(Locally(""), kPatience) : "";
        },
        kPatience);
    EXPECT_EQ(absl::IsFailedPrecondition(result.status()), fails);
  }
  EXPECT_EQ(store_.Copy().count("x"), 0U);
  EXPECT_EQ(store_.Copy().count("empty"), 1U);
}

TEST_F(StorageTest, ReservedAndLongKeysAreRefused) {
  EXPECT_THAT(Local("x 1 " + KeyOf(Table::kFormat) + " 1"),
              HasSubstr("kReservedPrefix"));
  EXPECT_THAT(Prepare(1, KeyOf(Table::kFormat) + " 1"), StartsWith("refusal"));
  EXPECT_THAT(Prepare(2, std::string(301, 'x') + " 1"),
              HasSubstr("301 bytes; it must have 1 to 300"));
  Commit(3, std::string(300, 'x') + " 1", std::string(256, 'k'));
  EXPECT_EQ(Local("x 0"), "0");
}

TEST_F(StorageTest, AnExceptionFailsOnlyItsTransaction) {
  EXPECT_THAT(Prepare(1, "x 1 y secret"),
              StartsWith("refusal: the callback threw an exception: stoi"));
  EXPECT_THAT(Local("x 1 y secret"), StartsWith("INTERNAL"));
  EXPECT_EQ(Local("x 1"), "1");
  EXPECT_THAT(warnings_.Text(), HasSubstr("embed.work_threw"));
}

TEST_F(StorageTest, E2_AFailedWriteIsRepeatedWhetherOrNotItHappened) {
  int sum = 0;
  for (const auto fault : {TestStore::kLosesWrite, TestStore::kWritesAndFails,
                           TestStore::kThrows}) {
    const auto recover = [this] {
      store_.Set(TestStore::kNone);
      Eventually([this] { return storage_->Health().ok(); });
    };
    store_.Set(fault);
    EXPECT_THAT(Local("x 1"), StartsWith("UNKNOWN"));
    EXPECT_THAT(Local("x 0"), StartsWith("UNAVAILABLE"));
    EXPECT_THAT(storage_->Health().ToString(), HasSubstr("disk full"));
    recover();
    store_.Set(fault);
    EXPECT_THAT(Prepare(1, "x 10"), StartsWith("retry"));
    recover();
    CutPowerAndOpen();
    EXPECT_THAT(*PreparedOf(*resource_), IsEmpty());
    EXPECT_EQ(Local("x 0"), std::to_string(++sum));
  }
  EXPECT_THAT(warnings_.Text(), HasSubstr("embed.store_failing: "));
}

TEST_F(StorageTest, TheWorksAbortedIsAConflictAndNoFailure) {
  const auto resource =
      storage_->NewResource("q", [](Rows&, const std::string& /*work*/) {
        return absl::AbortedError("it depends");
      });
  ASSERT_EQ(resource->Fence("q", 1), absl::OkStatus());
  const Vote vote = VoteOf(*resource, 1, "", "key");
  EXPECT_EQ(Shown(vote), "retry: it depends");
  EXPECT_EQ(vote.obstacle, Vote::kConflict);
}

TEST_F(StorageTest, ALogIsCreatedOnlyOnRequest) {
  const auto open = [this](bool create) {
    return storage_->OpenLog("l", create).status();
  };
  EXPECT_TRUE(absl::IsNotFound(open(false)));
  EXPECT_THAT(open(false).ToString(), HasSubstr("disk is mounted"));
  EXPECT_EQ(open(true), absl::OkStatus());
  CutPowerAndOpen();
  EXPECT_EQ(open(false), absl::OkStatus());
}

TEST_F(StorageTest, EachReadMayFail) {
  for (uint64_t txn = 1; txn <= 8; ++txn) {
    Open();
    store_.failing_read = store_.reads + txn;
    const std::string key = std::to_string(txn);
    std::string vote = Prepare(txn, "x 1", key);
    if (absl::StartsWith(vote, "retry")) vote = Prepare(txn, "x 1", key);
    EXPECT_EQ(vote, "yes: " + key);
    absl::Status applied = Finish(*resource_, txn);
    if (absl::IsUnavailable(applied)) applied = Finish(*resource_, txn);
    EXPECT_EQ(applied, absl::OkStatus());
    store_.failing_read = 0;
  }
  EXPECT_EQ(Audit(9, 8), "");
  EXPECT_THAT(warnings_.Text(), HasSubstr("embed.read_failed"));
}

TEST_F(StorageTest, JobsThatArriveDuringASyncShareTheNext) {
  const auto log = storage_->OpenLog("l", /*create=*/true).value();
  ASSERT_TRUE(log->Claim(1, [](auto, auto) { return absl::OkStatus(); }).ok());
  const size_t before = store_.syncs;
  store_.Set(TestStore::kStalls);
  for (uint64_t i = 1; i <= 32; ++i) {
    log->Append(1, {"r"}, Durability::kForced, [](const auto&) {});
    resource_->Prepare(Txn(i), absl::StrCat(i, " 1"), [](const Vote&) {});
    storage_->TransactAsync(Locally("x 1"), kPatience, nullptr);
  }
  store_.Set(TestStore::kNone);
  EXPECT_EQ(Local("x 0"), "32");
  EXPECT_LE(store_.syncs - before, 2U);
}

TEST_F(StorageTest, KeysAndMarkersExpireInBatchesByRunningTime) {
  constexpr uint64_t kOld = 3500;
  Fill(kOld);
  Age(absl::Minutes(40));
  EXPECT_TRUE(PreparedOf(*resource_).ok());
  EXPECT_EQ(Find("k1"), "1");
  Commit(kOld + 1, "x 7", "young");
  Age(absl::Minutes(40));
  store_.largest_write = 0;
  EXPECT_TRUE(PreparedOf(*resource_).ok());
  Eventually([this] { return CountEntries(Table::kMarkers) == 1; });
  EXPECT_EQ(CountEntries(Table::kRequestKey), 1U);
  EXPECT_EQ(CountEntries(Table::kKeyByAge), 1U);
  EXPECT_LT(store_.largest_write, 2 * kOld);
  EXPECT_EQ(Find("k1"), "none");
  EXPECT_EQ(Find("young"), "7");
  EXPECT_EQ(Audit(kOld + 2, kOld + 1), "");
  EXPECT_THAT(Prepare(1, "x 1"), HasSubstr("already past"));
}

TEST_F(StorageTest, OpeningReadsNoRowKeyOrMarker) {
  const auto reads_to_serve = [this] {
    store_.reads = 0;
    Open();
    EXPECT_TRUE(PreparedOf(*resource_).ok());
    return store_.reads.load();
  };
  EXPECT_EQ(Audit(1, 0), "");
  const size_t when_empty = reads_to_serve();
  Fill(1000);
  EXPECT_EQ(reads_to_serve(), when_empty);
  store_.reads = 0;
  EXPECT_EQ(Audit(1001, 1000), "");
  EXPECT_LT(store_.reads, 10U);
}

TEST_F(StorageTest, AuditsCountAcrossEntriesAndStoreAFinding) {
  for (const unsigned txn : {1U, 63U, 64U, 65U, 127U, 128U, 300U})
    Commit(txn, "x 1");
  EXPECT_EQ(Audit(63, 1), "");
  EXPECT_EQ(Audit(64, 2), "");
  EXPECT_EQ(Audit(128, 5), "");
  EXPECT_TRUE(absl::IsDataLoss(Finish(*resource_, 299)));
  EXPECT_THAT(Audit(301, 8), HasSubstr("lacks 1 of the commits"));
  EXPECT_TRUE(absl::IsDataLoss(Fence(9)));
}

TEST_F(StorageTest, ATermWithoutMarkersIsWaived) {
  EXPECT_EQ(Audit(1, 0), "");
  EXPECT_TRUE(resource_->Fence("p", ++epoch_).ok());
  Commit(1, "x 1");
  Open();
  EXPECT_EQ(Audit(2, 1), "");
}

TEST_F(StorageTest, AResourceServesAParticipantOrADatabase) {
  EXPECT_TRUE(absl::IsFailedPrecondition(resource_->JoinDatabases("d")));
  const auto other = storage_->NewResource("q", AddToRows);
  EXPECT_TRUE(other->JoinDatabases("d").ok());
  EXPECT_FALSE(other->Fence("q", 1).ok());
  EXPECT_EQ(Shown(VoteOf(*other, 1, "x 1")), "yes: 1");
}

TEST_F(StorageTest, NamesWithOneChecksumStayApart) {
  // A text that ends in its own checksum has a constant one.
  const std::string names[] = {Seal(BytesEntry{"a"}), Seal(BytesEntry{"b"})};
  ASSERT_EQ(internal::Crc32c(names[0]), internal::Crc32c(names[1]));
  for (const std::string& name : names) {
    EXPECT_TRUE(storage_->NewResource(name, nullptr)->Fence(name, 1).ok());
    Awaiter<absl::StatusOr<uint64_t>> version;
    storage_->NewRegisters()->CompareAndSet(name, 0, "v", version.Done());
    EXPECT_TRUE(version.Wait().ok());
  }
}

// Has one of the usual mistakes.
class WrongStore : public TestStore {
 public:
  static constexpr int kMistakes = 8;
  explicit WrongStore(int mistake) : mistake_(mistake) {}

  absl::StatusOr<Value> Get(const std::string& key) override {
    Value value = *TestStore::Get(key);
    if (mistake_ == 0 && !value) return absl::NotFoundError("no such key");
    if (mistake_ == 1) return value.value_or("");
    if (mistake_ == 2 && value == "") return std::nullopt;
    return value;
  }
  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    return TestStore::Scan(mistake_ == 3 ? first + '\0' : first,
                           mistake_ == 4 ? end + '\0' : end,
                           mistake_ == 5 ? SIZE_MAX : limit);
  }
  absl::Status WriteAndSync(const Writes& writes) override {
    Writes done;
    for (const auto& [key, value] : writes) {
      if (mistake_ != 6 || value)
        done[mistake_ == 7 ? key.substr(0, key.find('\0')) : key] = value;
    }
    return TestStore::WriteAndSync(done);
  }

 private:
  const int mistake_;
};

TEST(StoreCheckTest, OpenNamesTheUsualMistakes) {
  for (int mistake = 0; mistake < WrongStore::kMistakes; ++mistake) {
    WrongStore store(mistake);
    EXPECT_THAT(Storage::Open(&store).status().ToString(),
                HasSubstr("breaks its contract"))
        << mistake;
  }
}

}  // namespace

}  // namespace embed
}  // namespace trivet

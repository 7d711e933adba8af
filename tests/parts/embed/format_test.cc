// SPDX-License-Identifier: Apache-2.0
//
// The stored layout and the frames, against tests/golden/embed_v1.txt.

#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_register.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/stamps.h"
#include "tests/parts/embed/golden_pairs.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/later_release.h"
#include "tests/parts/embed/opened_storage.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {

namespace {

using ::testing::HasSubstr;

class EmbedFormatTest : public OpenedStorage {
 protected:
  void SetUp() override {
    store_.Restore(GoldenPairs("entry"));
    epoch_ = 3;
  }
};

TEST_F(EmbedFormatTest, UnknownFieldsAtTheEndOfEntriesAreSkipped) {
  store_.Restore(WithLaterFields(GoldenPairs("entry")));
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_TRUE(PreparedOf(*resource_).ok());
  EXPECT_EQ(Prepare(80, "x 5", "paid"), "repeat: 5");
  EXPECT_TRUE(Finish(*resource_, 70).ok());
  EXPECT_EQ(Find("open"), "6");
  EXPECT_EQ(Audit(71, 43), "");
}

TEST_F(EmbedFormatTest, AnUnknownFieldIsChecksummedAndNotWrittenAgain) {
  const std::string known = Seal(RequestEntry{"work", "result"});
  std::string later = WithLaterField(known);
  EXPECT_EQ(Seal(Unseal<RequestEntry>(later).value_or(RequestEntry())), known);
  ++later[later.find("later")];
  EXPECT_FALSE(Unseal<RequestEntry>(later).has_value());
}

TEST_F(EmbedFormatTest, AMissingFieldIsDamage) {
  EXPECT_FALSE(Unseal<RequestEntry>(Seal(BytesEntry{"work"})).has_value());
}

TEST_F(EmbedFormatTest, TheGoldenStoreOpensWithAllOfItsData) {
  EXPECT_THAT(StoppedHost::Open(&store_, "q").status().ToString(),
              HasSubstr("belongs to node \"p\""));
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_EQ(resource_->Identify("p")->id, "0123");
  EXPECT_TRUE(PreparedOf(*resource_).ok());
  EXPECT_EQ(Find("expired"), "none");
  EXPECT_EQ(Prepare(80, "x 5", "paid"), "repeat: 5");
  EXPECT_THAT(Local("read 1"), HasSubstr("bank#1/1.70"));
  EXPECT_TRUE(Finish(*resource_, 70).ok());
  EXPECT_EQ(Find("open"), "6");
  EXPECT_EQ(Local("x 0") + Local("gone 0"), "60");
  EXPECT_EQ(Audit(71, 43), "");
  EXPECT_NE(Audit(71, 44), "");

  std::string records;
  const auto epoch =
      storage_->OpenLog("p", /*create=*/false)
          .value()
          ->Claim(0, [&](LogIndex index, std::string_view record) {
            records.append(std::to_string(index)).append(record);
            return absl::OkStatus();
          });
  EXPECT_EQ(epoch.value_or(0), 4U);
  EXPECT_EQ(records, "255a256b");

  Awaiter<absl::StatusOr<VersionedValue>> pending;
  storage_->NewRegisters()->Get("job", pending.Done());
  const VersionedValue job = pending.Wait().value();
  EXPECT_EQ(absl::StrCat(job.value, job.version), "held9");
  EXPECT_EQ(absl::ToInt64Hours(job.age), 1);
  storage_->NewRegisters()->Get(internal::CasRegisterKey("x"), pending.Done());
  EXPECT_EQ(pending.Wait().value().version, 12U);
}

TEST_F(EmbedFormatTest, TheGoldenRefusalsRefuseUntilTheyExpire) {
  TestStore::Data data = GoldenPairs("entry", "embed_refusal_v1");
  data.merge(store_.Copy());
  store_.Restore(data);
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_EQ(Prepare(80, "x 1", "old"), "refusal: no funds");
  EXPECT_TRUE(Finish(*resource_, 70).ok());
  EXPECT_TRUE(PreparedOf(*resource_).ok());  // This call starts the sweep.
  const Vote repeat = VoteOf(*resource_, 81, "x 1", "denied");
  EXPECT_EQ(repeat.cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(repeat.refusal_code, absl::StatusCode::kOutOfRange);
  EXPECT_EQ(repeat.reason, "no funds");
  EXPECT_EQ(Find("denied"), "none");
  EXPECT_EQ(Prepare(82, "x 1", "old"), "yes: 7");
}

TEST_F(EmbedFormatTest, ANewerOrDamagedStoreIsRefusedAndUnchanged) {
  const TestStore::Data golden = store_.Copy();
  for (const Table table : {Table::kFormat, Table::kClock, Table::kBranch}) {
    TestStore::Data changed = golden;
    changed.lower_bound(KeyOf(table))->second[0] += 3;
    store_.Restore(changed);
    EXPECT_EQ(Storage::Open(&store_, {absl::Hours(1), warnings_.log()})
                  .status()
                  .code(),
              table == Table::kFormat ? absl::StatusCode::kUnimplemented
                                      : absl::StatusCode::kDataLoss);
    EXPECT_EQ(store_.Copy(), changed);
  }
}

TEST_F(EmbedFormatTest, E8_AStorageRefusesABackupUntilItsMarkIsDeleted) {
  const TestStore::Data golden = GoldenPairs("entry", "embed_backup_v1");
  store_.Restore(golden);
  const absl::Status refused = Storage::Open(&store_).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(refused.ToString(), HasSubstr("KeyValueStore::kBackupKey"));
  EXPECT_EQ(store_.Copy(), golden);

  ASSERT_EQ(store_.WriteAndSync({{std::string(KeyValueStore::kBackupKey), {}}}),
            absl::OkStatus());
  EXPECT_EQ(Storage::Open(&store_).status(), absl::OkStatus());
}

TEST_F(EmbedFormatTest, ARetiredNodeStaysRetired) {
  Hosts nodes;
  nodes.store("a").Restore(GoldenPairs("entry", "embed_retired_v1"));
  nodes.OpenAll();
  EXPECT_THAT(nodes.Run("a", "k", {{"d", ""}}), HasSubstr("choose a new name"));
}

TEST_F(EmbedFormatTest, ListsOfLockNodesKeepTheirBytes) {
  std::set<std::string> sent;
  Hosts nodes;
  nodes.options.lock_nodes = {"c", "b", "a"};
  nodes.copies = [&](const auto&, const std::string& bytes) {
    sent.insert(bytes);
    return 1;
  };
  nodes.OpenAll();
  const TestStore::Data golden = GoldenPairs("frame", "embed_lock_list_v1");
  for (const char* name : {"request", "reply"})
    EXPECT_TRUE(
        nodes.RunUntil([&] { return sent.count(golden.at(name)) > 0; }));
}

TEST_F(EmbedFormatTest, FramesKeepTheirBytes) {
  const TestStore::Data frames = {
      {"to_participant",
       Seal(Frame{Frame::kToParticipant, 300, "a", "b", "x"})},
      {"to_coordinator",
       Seal(Frame{Frame::kToCoordinator, 300, "b", "a", "y"})},
      {"request", Seal(Frame{Frame::kRegisterRequest, 0, "a", "b",
                             Seal(RegisterRequest{7, "job", 9, "held"})})},
      {"reply", Seal(Frame{Frame::kRegisterReply, 0, "b", "a",
                           Seal(RegisterReply{7, 0, "held", 10, 1000})})}};
  EXPECT_EQ(frames, GoldenPairs("frame"));
  EXPECT_EQ(WithStamp(300, "trace"), "000000000000012ctrace");
}

}  // namespace

}  // namespace embed
}  // namespace trivet

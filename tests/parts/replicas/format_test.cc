// SPDX-License-Identifier: Apache-2.0
//
// The store and the messages, against tests/golden/replicas_v1.txt.

#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "tests/parts/embed/golden_pairs.h"
#include "tests/parts/replicas/rows_test.h"
#include "tests/parts/replicas/world.h"
#include "tests/support/commit_matchers.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::replicas {
namespace {

using ReplicaFormatTest = RowsTest;

TEST_F(ReplicaFormatTest, TheGoldenStoreServesItsRowsReceiptsAndLog) {
  options.shards = ShardOptions::Durable(nullptr, 1);
  options.shards.shards = 1;
  Found("a");
  Kill("a");
  Data& data = machines['a'].data;
  for (const auto& [key, value] : GoldenPairs("entry", "replicas_v1"))
    data[key] = value;
  const std::string mark = KeyOf(Table::kLocalRegister) + "golden";
  EXPECT_EQ(data[mark], Seal(LocalRegister{"value", 7}, mark));
  options.key_retention = absl::Minutes(1);
  Start("ab");
  EXPECT_EQ(Do('a', "", "ann get"), "2");
  node('a').node()->SetWeight(0);
  sim.RunFor(absl::Seconds(30));
  ASSERT_EQ(LeaderOf("ann"), 'b');
  EXPECT_EQ(node('b').Status().full_copies, 0U);
  // This receipt lacks the handler's code.
  const absl::Status refused = Call('b', "1", {"ann", "ann take"}).status();
  EXPECT_EQ(RefusalOf(refused), absl::FailedPreconditionError("empty"));
  EXPECT_TRUE(IsRepeatedRefusal(refused)) << refused;
  EXPECT_EQ(Do('b', "2", "ann add"), "1");
  sim.RunFor(absl::Minutes(2));
  EXPECT_EQ(Do('b', "4", "ann add"), "3");
  EXPECT_EQ(Do('b', "1", "ann take"), "0") << "its receipt has expired";
}

TEST_F(ReplicaFormatTest, MessagesKeepTheirBytes) {
  const Progress progress = {{1, 2, 3}, Position{4, 5, 6}, "from"};
  const Piece piece = {
      progress, Position{7, 8, 9}, {"batch"}, {{"key", "value"}}, "to"};
  Data messages = {
      {"request",
       Pack(Request{Request::Verb::kList, "key", "group", "work", 1, 2, 3})},
      {"reply",
       Pack(Reply{
           1, absl::StatusCode::kUnavailable, "text", {{"row", "value"}}})},
      {"sync", Pack(Sync{1, {2, 3, 4}, piece, progress})},
      {"synced", Pack(Synced{1, 2, "refusal", progress, piece})},
      {"bundle", Seal(Bundle{"a", "b", "cluster", 1, {Pack(Hint{2})}})}};
  // The golden reply lacks the last two fields, which have one byte each.
  messages["reply"].resize(messages["reply"].size() - 2);
  EXPECT_EQ(messages, GoldenPairs("message", "replicas_v1"));
  EXPECT_EQ(Unpack<Reply>(messages["reply"]).value_or(Reply()).text, "text");
}

TEST_F(ReplicaFormatTest, ARefusalKeepsItsBytes) {
  using Code = absl::StatusCode;
  const Data samples = {
      {"receipt", Seal(Receipt{7, true, "empty", Code::kNotFound}, "key")},
      {"reply",
       Pack(Reply{
           1, Code::kFailedPrecondition, "empty", {}, Code::kNotFound, true})}};
  EXPECT_EQ(samples, GoldenPairs("message", "replicas_refusal_v1"));
}

TEST_F(ReplicaFormatTest, APingKeepsItsBytes) {
  EXPECT_EQ(PackPing({kFirstPing + 1, absl::Milliseconds(7)}),
            GoldenPairs("message", "replicas_ping_v1")["ping"]);
}

TEST_F(ReplicaFormatTest, EachBundleAnnouncesTheSendersRelease) {
  EXPECT_EQ(Pack(Hello{0, 12, 3}),
            GoldenPairs("message", "replicas_hello_v1")["hello"]);
  std::set<std::string> last_messages;
  delay = [&](char, char, const std::string& bytes) {
    const Bundle bundle = Unseal<Bundle>(bytes).value_or(Bundle());
    last_messages.insert(bundle.messages.empty() ? "" : bundle.messages.back());
    return absl::ZeroDuration();
  };
  Found("abc");
  EXPECT_EQ(Do('a', "k", "ann add"), "1");
  delay = nullptr;
  EXPECT_EQ(last_messages, std::set<std::string>{Pack(Hello())});
}

TEST_F(ReplicaFormatTest, NodesSkipTheFieldsAndKindsOfALaterRelease) {
  Found("abc");
  delay = [this](char, char to, const std::string& bytes) {
    Bundle bundle = Unseal<Bundle>(bytes).value_or(Bundle());
    for (std::string& message : bundle.messages) message += "a new field";
    bundle.messages.emplace_back("a new kind");
    std::string later;
    FieldWriter{&later}(bundle, std::string("a new field"));
    internal::ByteWriter(&later).U32(internal::Crc32c(later));
    After(absl::Milliseconds(1),
          [this, to, later] { EXPECT_TRUE(node(to).Deliver(later)); });
    return absl::InfiniteDuration();
  };
  for (const char via : {'a', 'b', 'c'})
    EXPECT_EQ(Do(via, "k", "ann add"), "1");
  ExpectEqualCopies();
}

}  // namespace
}  // namespace trivet::embed::replicas

// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite accepts example 11, and finds a host that breaks one of the
// rules S19 to S23.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "examples/11_iot_gateways/copy.h"
#include "examples/11_iot_gateways/gateway.h"
#include "examples/11_iot_gateways/row.h"
#include "examples/11_iot_gateways/shard_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/manual_executor.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/executor.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet {
namespace replication_suite_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class Subject : public testing::ShardHostSubject {
 public:
  Executor* executor() override { return &executor_; }
  testing::Pace pace() const override { return pace_; }

 private:
  ManualExecutor executor_;
  const testing::Pace pace_{
      [this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

class Gateways final : public Subject {
 public:
  bool SetWire(Wire wire) override {
    wire_ = std::move(wire);
    return true;
  }
  ShardHost* AddHost(const std::string& id, ShardNode* node) override {
    const auto call = [this](const std::string& to,
                             const std::string& request) {
      const auto reply = std::make_shared<Reply>();
      const auto deliver = [this, to, request, reply] {
        *reply = gateways_.at(to).AnswerGateway(request);
      };
      return wire_(to, deliver) ? *reply : absl::UnavailableError("lost");
    };
    std::filesystem::create_directory(folder_.Sub(id));
    Gateway& gateway = gateways_
                           .try_emplace(id, id, folder_.Sub(id), /*shards=*/1,
                                        call, executor())
                           .first->second;
    gateway.node = node;
    return &gateway;
  }
  absl::Status Write(const std::string& id, const std::string& key,
                     uint64_t value) override {
    Gateway& leader = gateways_.at(id);
    return leader.shard(0).Update(
        *leader.node, 0, key,
        [&](const std::string&) { return std::to_string(value); });
  }

  void Put(const std::string& id, const std::string& key,
           uint64_t value) override {
    Copy& copy = gateways_.at(id).shard(0).copy;
    // Different writes never share both an epoch and a number.
    const uint64_t epoch =
        epochs_.try_emplace({key, value}, 1000 + epochs_.size()).first->second;
    EXPECT_TRUE(
        copy.Apply({epoch, copy.Last().number + 1, key, std::to_string(value)})
            .ok());
  }
  uint64_t Get(const std::string& id, const std::string& key) override {
    return std::stoull("0" + gateways_.at(id).shard(0).copy.Get(key));
  }

 private:
  const TempDir folder_{WhereSyncsAreCheap()};
  Wire wire_;
  std::map<std::pair<std::string, uint64_t>, uint64_t> epochs_;
  std::map<std::string, Gateway> gateways_;
};

enum class Flaw {
  kNone,
  kOneStampForAllPieces,  // S19
  kUnmarksOnTheAnswer,    // S20
  kFirstKeepsOldPieces,   // S21
  kFirstKeepsItsPlace,    // S21
  kSendTrustsSendAhead,   // S20
  kAcceptsAMajority,      // S22
  kLeaderWritesFirst,     // S22
  kNotesNoWrite,
  kAbandonsAWrite,  // S22
  kOpenAsksNobody   // S23
};

// Sends one key in each piece, and whole copies in Open.
struct PieceHost final : ShardHost {
  using Rows = std::map<std::string, uint64_t>;
  using Change = std::function<void(PieceHost&)>;

  bool Ask(const std::string& to, const ShardStamp& stamp,
           const Change& change) const {
    const auto admitted = std::make_shared<bool>();
    return (*wire)(to,
                   [&peer = all->at(to), stamp, change, admitted] {
                     *admitted = peer.node->Admit(stamp).status().ok();
                     if (*admitted) change(peer);
                   }) &&
           *admitted;
  }
  static absl::Status StatusOf(bool ok) {
    return ok ? absl::OkStatus() : absl::UnavailableError("refused");
  }

  void Store(const std::string& key, uint64_t value) {
    rows[key] = value;
    unsent.insert(key);
    ++number;
  }
  bool Finish(const ShardNode::Pass& pass) {
    for (const auto& [key, value] : unfinished) {
      const Change store = [row = std::pair(key, value),
                            next = number + 1](PieceHost& host) {
        host.Store(row.first, row.second);
        host.number = next;
      };
      if (flaw == Flaw::kLeaderWritesFirst) rows[key] = value;
      size_t failed = 0;
      for (const std::string& other : pass.others()) {
        const bool ok = Ask(other, pass.NextStamp(), store);
        if (flaw != Flaw::kNotesNoWrite)
          node->NoteWrite(pass, other, StatusOf(ok));
        failed += ok ? 0U : 1U;
      }
      if (failed > 0) return flaw == Flaw::kAcceptsAMajority && failed == 1;
      store(*this);
    }
    unfinished.clear();
    return true;
  }
  bool Write(const std::string& key, uint64_t value) {
    const ShardNode::Pass pass = node->Write(key, 0).value();
    if (flaw != Flaw::kAbandonsAWrite && !Finish(pass)) return false;
    unfinished = {{key, value}};
    return Finish(pass);
  }

  void Open(const ShardStamp& stamp, std::vector<std::string> copies,
            Done done) override {
    bool ok = true;
    const auto learn = [](const PieceHost& from, PieceHost& to) {
      to.rows = from.rows;
      to.number = from.number;
    };
    if (&all->at(copies[0]) != this) copies.resize(1);
    for (size_t i = 1; i < copies.size() && flaw != Flaw::kOpenAsksNobody;
         ++i) {
      ok = ok && Ask(copies[i], stamp, [&](PieceHost& peer) {
             if (peer.number > number) learn(peer, *this);
           });
    }
    for (size_t i = 1; i < copies.size(); ++i)
      ok = ok &&
           Ask(copies[i], stamp, [&](PieceHost& peer) { learn(*this, peer); });
    std::move(done)(StatusOf(ok));
  }

  bool SendKeys(ShardStamp stamp, const std::string& to, bool first,
                size_t most) {
    if (first) first_stamp = stamp;
    if (flaw == Flaw::kOneStampForAllPieces) stamp = first_stamp;
    Rows piece;
    for (const std::string& key : unsent) {
      if (piece.size() < most) piece[key] = rows[key];
    }
    const auto unmark = [&] {
      for (const auto& row : piece) unsent.erase(row.first);
    };
    unmark();
    const bool clears = first && flaw != Flaw::kFirstKeepsOldPieces;
    const bool ok = Ask(to, stamp, [piece, clears](PieceHost& peer) {
      if (clears) peer.rows.clear();
      for (const auto& [key, value] : piece) peer.rows[key] = value;
    });
    if (flaw == Flaw::kUnmarksOnTheAnswer) unmark();
    return ok;
  }
  void SendAhead(const ShardStamp& stamp, std::string to, bool first,
                 More done) override {
    for (const auto& row : rows) {
      if (first && flaw != Flaw::kFirstKeepsItsPlace) unsent.insert(row.first);
    }
    if (!SendKeys(stamp, to, first, 1)) return std::move(done)(StatusOf(false));
    std::move(done)(unsent.size() >
                    (flaw == Flaw::kSendTrustsSendAhead ? 0 : 1));
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    if (flaw == Flaw::kSendTrustsSendAhead) unsent.clear();
    std::move(done)(StatusOf(SendKeys(stamp, to, false, rows.size())));
  }
  void Drop(ShardId, Done done) override {
    rows.clear();
    unsent.clear();
    std::move(done)(absl::OkStatus());
  }

  Flaw flaw = Flaw::kNone;
  ShardNode* node = nullptr;
  std::map<std::string, PieceHost>* all = nullptr;
  testing::ShardHostSubject::Wire* wire = nullptr;
  Rows rows;
  Rows unfinished;
  uint64_t number = 0;
  std::set<std::string> unsent;
  ShardStamp first_stamp;
};

class PieceHosts final : public Subject {
 public:
  explicit PieceHosts(Flaw flaw) : flaw_(flaw) {}
  bool SetWire(Wire wire) override {
    wire_ = std::move(wire);
    return true;
  }
  ShardHost* AddHost(const std::string& id, ShardNode* node) override {
    PieceHost& host = hosts_[id];
    host.flaw = flaw_;
    host.node = node;
    host.all = &hosts_;
    host.wire = &wire_;
    return &host;
  }
  void Put(const std::string& id, const std::string& key,
           uint64_t value) override {
    hosts_[id].Store(key, value);
  }
  uint64_t Get(const std::string& id, const std::string& key) override {
    return hosts_[id].rows.count(key) > 0 ? hosts_[id].rows[key] : 0;
  }
  absl::Status Write(const std::string& id, const std::string& key,
                     uint64_t value) override {
    return PieceHost::StatusOf(hosts_[id].Write(key, value));
  }

 private:
  const Flaw flaw_;
  Wire wire_;
  std::map<std::string, PieceHost> hosts_;
};

template <typename Hosts, typename... Arguments>
std::vector<std::string> NotKept(Arguments... arguments) {
  std::vector<std::string> names;
  for (const auto& tried : testing::TryAll<testing::ShardHostSuite>(
           [&] { return std::make_unique<Hosts>(arguments...); })) {
    // These subjects lack two hooks, which host_suite_test.cc covers.
    const bool lacks_hook =
        tried.finding.kind == testing::Finding::kNotChecked &&
        (absl::StrContains(tried.finding.text, "HoldUpStore") ||
         absl::StrContains(tried.finding.text, "AcceptsAnyNodeIdAndShard"));
    if (tried.finding.kind != testing::Finding::kKept && !lacks_hook)
      names.emplace_back(tried.name);
  }
  return names;
}

TEST(ShardReplicationSuiteTest, TheExampleKeepsEveryPromise) {
  EXPECT_THAT(NotKept<Gateways>(), IsEmpty());
}

TEST(ShardReplicationSuiteTest, FindsEachFlaw) {
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kNone), IsEmpty());
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kOneStampForAllPieces),
              ElementsAre("LatePieceIsRefused"));
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kUnmarksOnTheAnswer),
              ElementsAre("WriteDuringAPieceIsSent"));
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kFirstKeepsOldPieces),
              Contains("FirstPieceStartsAnew"));
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kFirstKeepsItsPlace),
              ElementsAre("FirstPieceStartsAnew"));
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kSendTrustsSendAhead),
              ElementsAre("FirstPieceStartsAnew"));
  for (const Flaw flaw : {Flaw::kAbandonsAWrite, Flaw::kAcceptsAMajority,
                          Flaw::kLeaderWritesFirst, Flaw::kNotesNoWrite}) {
    EXPECT_THAT(NotKept<PieceHosts>(flaw),
                ElementsAre("InterruptedWriteIsFinished"));
  }
  EXPECT_THAT(NotKept<PieceHosts>(Flaw::kOpenAsksNobody),
              ElementsAre("OpenSpreadsTheHighestWrite"));
}

TEST(ShardReplicationSuiteTest, TheExamplesMoveEndsHoweverFastItIsWritten) {
  const TempDir folder(WhereSyncsAreCheap());
  Copy copy(folder.Sub("shard"));
  const auto write = [&] {
    const uint64_t number = copy.Last().number + 1;
    EXPECT_TRUE(
        copy.Apply({1, number, "device-" + std::to_string(number), "1"}).ok());
  };
  for (size_t i = 0; i < 2 * Piece::kRowsMax; ++i) write();
  size_t pieces = 0;
  for (; pieces < 20 && copy.Unsent() > Piece::kRowsMax; ++pieces) {
    copy.NextPiece(/*first=*/pieces == 0, /*at_rest=*/false);
    for (size_t i = 0; i < 2 * Piece::kRowsMax && copy.TakeCredit(); ++i)
      write();
  }
  EXPECT_LT(pieces, 20U);
  copy.Reset(/*drop=*/false);
  EXPECT_TRUE(copy.TakeCredit());
}

TEST(ShardReplicationSuiteTest, TheExampleTakesWritesWhileItMovesLargeValues) {
  const TempDir folder(WhereSyncsAreCheap());
  Copy copy(folder.Sub("shard"));
  const std::string large(Piece::kBytesMax, 'v');
  for (const char* const key : {"a", "b", "c"})
    ASSERT_TRUE(copy.Apply({1, copy.Last().number + 1, key, large}).ok());
  for (const bool first : {true, false})
    EXPECT_EQ(copy.NextPiece(first, /*at_rest=*/false).rows.size(), 1U);
  EXPECT_TRUE(copy.TakeCredit());
}

TEST(ShardReplicationSuiteTest, TheExampleMovesAnyBytesAndDeletions) {
  const TempDir folder(WhereSyncsAreCheap());
  Copy from(folder.Sub("from"));
  Copy to(folder.Sub("to"));
  const auto write = [&](const std::string& key, const std::string& value) {
    EXPECT_TRUE(from.Apply({1, from.Last().number + 1, key, value}).ok());
  };
  Rows rows = {{"x%20", "%20"}, {"percent", "%"}};
  for (int byte = 0; byte < 256; ++byte)
    rows[std::to_string(byte)].assign(1024, static_cast<char>(byte));
  for (const auto& [key, value] : rows) write(key, value);
  for (bool first = true, is_final = false; !is_final; first = false) {
    std::istringstream request(Format(from.NextPiece(first, !first)));
    EXPECT_LT(request.str().size(), 65'000U);
    Piece piece;
    ASSERT_TRUE(request >> piece);
    ASSERT_TRUE(to.Take(piece).ok());
    is_final = piece.is_final;
    if (is_final) continue;
    write(piece.rows.begin()->first, "");
    rows.erase(piece.rows.begin()->first);
  }
  EXPECT_EQ(ShardFile(folder.Sub("to")).rows(), rows);
}

TEST(ShardReplicationSuiteTest, TheExampleReadsTheFilesOfRelease08) {
  const TempDir folder(WhereSyncsAreCheap());
  std::ofstream(folder.Sub("shard"))
      << "0 0 a%20b 18446744073709551615\n4 2 meter-1 7\n5 3 meter-1 8\n";
  const ShardFile file(folder.Sub("shard"));
  EXPECT_EQ(file.rows(),
            (Rows{{"a%20b", "18446744073709551615"}, {"meter-1", "8"}}));
  EXPECT_EQ(Format(file.last()), "5 3 meter-1 8\n");
}

}  // namespace
}  // namespace replication_suite_test
}  // namespace trivet

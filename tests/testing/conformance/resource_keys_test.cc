// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite's promises about keys and identity, on a resource that keeps
// them and on one with each flaw.

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/fenced_resource.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace resource_keys_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

enum Flaw {
  kNone,
  kOtherResult,
  kPreparesTwice,
  kRefusesAPreparedKey,
  kKeepsAnAbortedKey,
  kIgnoresTheWork,
  kKeysInMemory,
  kNoFenceForKeys,
  kNewIdAtEachStart,
  kKeysNotSynced,
  kFindsNoPreparedKey,
  kCutsKeys,
};

struct Data {
  struct Request {
    TxnId id;
    std::string work;
  };
  Flaw flaw = kNone;
  TestResource branches;
  Epoch epoch = 0;
  std::string id = "id";
  std::map<std::string, Request> requests;
};

class Keyed final : public FencedResource {
 public:
  explicit Keyed(Data* data)
      : FencedResource(&data->branches, &data->epoch), all_(*data) {}

  absl::StatusOr<Identity> Identify(const std::string&) override {
    return Identity{all_.id, all_.epoch};
  }

  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    std::string& key = request.key;
    const std::string& work = request.work;
    if (own_ != *stored_ && all_.flaw != kNoFenceForKeys)
      return std::move(done)(Vote::kNo);
    if (all_.flaw == kCutsKeys) key.resize(255);
    Vote vote = VoteOn(key, work);
    if (vote.kind == Vote::kYes) {
      all_.branches.prepared[id] = work;
      all_.requests[key] = {id, work};
      vote.result = id.ToString();
    }
    std::move(done)(std::move(vote));
  }

  void FindKey(
      std::string key,
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
          done) override {
    std::optional<std::string> result;
    if (all_.requests.count(key) > 0) {
      const TxnId& id = all_.requests[key].id;
      if (all_.branches.prepared.count(id) > 0 &&
          all_.flaw != kFindsNoPreparedKey)
        return std::move(done)(absl::UnavailableError("the key is prepared"));
      for (const TxnId& committed : all_.branches.committed) {
        if (committed == id) result = id.ToString();
      }
    }
    std::move(done)(result);
  }

 private:
  Vote VoteOn(const std::string& key, const std::string& work) const {
    const auto known = all_.requests.find(key);
    if (known == all_.requests.end()) return Vote::kYes;
    const Data::Request& request = known->second;
    const std::vector<TxnId>& aborted = all_.branches.aborted;
    Vote vote;
    if (all_.branches.prepared.count(request.id) > 0) {
      if (all_.flaw == kPreparesTwice) return Vote::kYes;
      vote.is_refusal = all_.flaw == kRefusesAPreparedKey;
    } else if (!aborted.empty() && aborted.back() == request.id &&
               all_.flaw != kKeepsAnAbortedKey) {
      return Vote::kYes;
    } else if (work != request.work && all_.flaw != kIgnoresTheWork) {
      vote.is_refusal = true;
    } else {
      vote = Vote::kReadOnly;
      if (all_.flaw != kOtherResult) vote.result = request.id.ToString();
    }
    return vote;
  }

  Data& all_;
};

class Subject final : public testing::ResourceSubject {
 public:
  explicit Subject(Flaw flaw) { data_.flaw = flaw; }

  Resource* resource() override { return &primary_; }
  Resource* standby_resource() override { return &standby_; }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return std::to_string(++works_); }
  int CountDone() override {
    return static_cast<int>(data_.branches.committed.size());
  }
  bool Restart() override {
    if (data_.flaw == kKeysInMemory) data_.requests.clear();
    if (data_.flaw == kNewIdAtEachStart) data_.id += "'";
    return true;
  }
  bool RestartWithoutUnsyncedWrites() override {
    if (data_.flaw == kKeysNotSynced) data_.requests.clear();
    return Restart();
  }

 private:
  Data data_;
  Keyed primary_{&data_};
  Keyed standby_{&data_};
  int works_ = 0;
  ManualExecutor executor_;
  const testing::Pace pace_{
      [this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

std::vector<std::string> Broken(Flaw flaw) {
  std::vector<std::string> broken = BrokenBy<testing::ResourceSuite>(
      [flaw] { return std::make_unique<Subject>(flaw); });
  // A resource that never refuses is expected to break this promise.
  broken.erase(std::remove(broken.begin(), broken.end(), "ARefusalIsStored"),
               broken.end());
  return broken;
}

TEST(ResourceKeysTest, EachFlawBreaksItsPromises) {
  EXPECT_THAT(Broken(kNone), IsEmpty());
  EXPECT_THAT(Broken(kOtherResult),
              ElementsAre("ARepeatedKeyGetsItsResult", "AKeyOutlivesARestart",
                          "AFenceCoversKeys", "AKeyOutlivesAPowerCut"));
  for (const Flaw flaw : {kPreparesTwice, kRefusesAPreparedKey})
    EXPECT_THAT(Broken(flaw),
                ElementsAre("APreparedKeyMustWait", "AKeyOutlivesARestart"));
  EXPECT_THAT(Broken(kKeepsAnAbortedKey), ElementsAre("APreparedKeyMustWait"));
  EXPECT_THAT(Broken(kCutsKeys),
              ::testing::Contains("ARepeatedKeyGetsItsResult"));
  EXPECT_THAT(Broken(kIgnoresTheWork), ElementsAre("AKeyIsForOneWork"));
  EXPECT_THAT(Broken(kKeysInMemory),
              ElementsAre("AKeyOutlivesARestart", "AKeyOutlivesAPowerCut"));
  EXPECT_THAT(Broken(kNoFenceForKeys), ElementsAre("AFenceCoversKeys"));
  EXPECT_THAT(Broken(kNewIdAtEachStart), ElementsAre("AnIdentityStays"));
  EXPECT_THAT(Broken(kKeysNotSynced), ElementsAre("AKeyOutlivesAPowerCut"));
  EXPECT_THAT(Broken(kFindsNoPreparedKey),
              ElementsAre("FindKeyShowsOnlyCommits"));
}

TEST(ResourceKeysTest, ABusyKeyWithoutItsReasonGetsOnlyAdvice) {
  Subject subject(kNone);  // NOLINT(misc-const-correctness): check changes it.
  const testing::Finding finding =
      PromiseNamed<testing::ResourceSuite>("APreparedKeyMustWait")
          .check(subject);
  EXPECT_EQ(finding.kind, testing::Finding::kKept);
  EXPECT_THAT(finding.advice, ::testing::HasSubstr("Vote::KeyInProgress"));
}

}  // namespace
}  // namespace resource_keys_test
}  // namespace trivet

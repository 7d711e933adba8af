// SPDX-License-Identifier: Apache-2.0
//
// etcd's gRPC proxy confirms watches in any order. A fake server always does.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "etcd_messages.pb.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/fake_etcd.h"
#include "tests/support/real_time.h"

namespace trivet::etcd_watch_order_test {
namespace {

using ::testing::ElementsAre;

// Each lock has a holder and a waiter. The server confirms the first two
// watches in reverse order, and then deletes the key of the first watch.
class EtcdWatchOrderTest : public ::testing::Test {
 protected:
  static std::string Confirmation(int64_t id) {
    trivet_etcd::WatchResponse response;
    response.set_watch_id(id);
    response.set_created(true);
    return response.SerializeAsString();
  }

  static std::string Deletion(int64_t id, const std::string& holder) {
    trivet_etcd::WatchResponse response;
    response.set_watch_id(id);
    trivet_etcd::WatchEvent& event = *response.add_events();
    event.mutable_kv()->set_key(holder);
    event.mutable_kv()->set_mod_revision(9);
    event.mutable_prev_kv()->set_value("trivet since 1 host");
    return response.SerializeAsString();
  }

  FakeEtcd::Answer AnswerWatch(const std::string& said) {
    trivet_etcd::WatchRequest request;
    EXPECT_TRUE(request.ParseFromString(said));
    watched_.push_back(request.create_request().key());
    if (watched_.size() != 2) return {{}, {}, /*awaits_next=*/true};
    deleted_ = watched_[0];
    return {{Confirmation(2), Confirmation(1), Deletion(1, deleted_)}, {}};
  }

  // A waiter reads its own key, and then the range of the keys before it.
  FakeEtcd::Answer AnswerRange(const std::string& said) const {
    trivet_etcd::RangeRequest request;
    EXPECT_TRUE(request.ParseFromString(said));
    const std::string key =
        request.key() + (request.range_end().empty() ? "" : "holder");
    trivet_etcd::RangeResponse range;
    if (key != deleted_) range.add_kvs()->set_key(key);
    return {{range.SerializeAsString()}, {}};
  }

  FakeEtcd::Answer Answer(const std::string& method, const std::string& said) {
    FakeEtcd::Answer answer = {{""}, {}};
    state_.Update([&] {
      if (absl::EndsWith(method, "/Watch")) answer = AnswerWatch(said);
      if (absl::EndsWith(method, "/Range")) answer = AnswerRange(said);
    });
    return answer;
  }

  SharedState state_;  // It guards the other members.
  std::vector<std::string> watched_;
  std::string deleted_;
  std::vector<std::string> woken_;  // The holders whose waiters were woken.
};

// A woken waiter takes the lock without reading the queue again.
TEST_F(EtcdWatchOrderTest, AWaiterIgnoresTheReleaseOfAnotherLock) {
  const FakeEtcd fake([&](const std::string& method, const std::string& said) {
    return Answer(method, said);
  });
  const auto backend = Open(At(std::vector<int>{fake.port()}));
  for (const std::string lock : {"a", "b"}) {
    backend->AwaitRelease({lock, "waiter", "host"}, [this, lock] {
      state_.Update([&] { woken_.push_back(lock + "/holder"); });
    });
  }
  ASSERT_TRUE(state_.WaitFor([&] { return !woken_.empty(); }));
  state_.Update([&] { EXPECT_THAT(woken_, ElementsAre(deleted_)); });
  if (HasFailure()) return;

  // The other waiter watches its own holder again.
  ASSERT_TRUE(state_.WaitFor([&] { return watched_.size() == 3; }));
  state_.Update([&] {
    EXPECT_EQ(watched_[2], watched_[1]);
    EXPECT_THAT(woken_, ElementsAre(deleted_));
  });
}

}  // namespace
}  // namespace trivet::etcd_watch_order_test

// SPDX-License-Identifier: Apache-2.0
//
// The rules of the Kubernetes store, on a real API server.

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/store_rules.h"
#include "tests/support/certificates.h"
#include "tests/support/lease_calls.h"
#include "tests/support/logged_events.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace kubernetes_store_test {
namespace {

using Code = absl::StatusCode;

struct KubernetesTest : ::testing::Test {
  const OwnNamespace own;
  KubernetesServer& server = own.server();
  const std::string url = server.Url();
  const std::string leases = server.Path("leases");
  const std::string job = leases + "/job";
};

TEST_F(KubernetesTest, ADeletedLeaseKeepsExcludingAndTokensRise) {
  ExpectDeletionIsSurvived(
      url, [&] { EXPECT_EQ(server.Call("DELETE", job).status, 200); });
}

TEST_F(KubernetesTest, AnOldLeaseIsTakenAtTheFirstTry) {
  ExpectTakeOverAtTheFirstTry(url);
}

// As kubectl replace does, without and with --force. Each Lease is new.
TEST_F(KubernetesTest, ALeaseThatItsManifestReplacesCountsAsHeld) {
  int count = 0;
  for (const char* const spec : {"{}", "{leaseDurationSeconds: 1}"}) {
    for (const bool is_forced : {false, true}) {
      const std::string name = absl::StrCat("job", ++count);
      const std::string path = absl::StrCat(leases, "/", name);
      StoreClient holder(url);
      const uint64_t token = TokenOf(holder.Take(name));
      const auto held = nlohmann::json::parse(
          server.Call(is_forced ? "DELETE" : "GET", path).body);
      const std::string manifest = absl::StrCat(
          "metadata: {name: ", name, ", resourceVersion: '",
          held["metadata"].value("resourceVersion", ""), "'}\nspec: ", spec);
      ASSERT_EQ(is_forced ? server.Call("POST", leases, manifest).status
                          : server.Call("PUT", path, manifest).status,
                is_forced ? 201 : 200);
      EXPECT_EQ(TokenOf(StoreClient(url).Take(name)), 0U) << manifest;
      EXPECT_EQ(TokenOf(holder.Keep(name)), 0U);
      EXPECT_GT(HolderOf(holder.locks(), name)
                    .value()
                    .value_or(LeaseHolder())
                    .token.value,
                token);
    }
  }
}

// The server keeps no managedFields for such a Lease, unless trivet asks.
TEST_F(KubernetesTest, AnOldLeaseFromAManifestIsTakenAtTheFirstTry) {
  ASSERT_EQ(server.Call("POST", leases, "metadata: {name: job}").status, 201);
  StoreClient first(url);
  Eventually([&] { return TokenOf(first.Take("job", absl::Seconds(1))) > 0; });
  ASSERT_EQ(first.Free("job"), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(server.Call("GET", job).body, "managedFields"));
  ExpectTakeOverAtTheFirstTry(url);
}

TEST_F(KubernetesTest, AnnotationsDoNotKeepADeadHoldersLease) {
  int count = 0;
  const auto annotate = [&] {
    const std::string patch = absl::StrCat(
        R"({"metadata":{"annotations":{"scan":")", ++count, R"("}}})");
    EXPECT_EQ(server.Call("PATCH", job, patch).status, 200);
  };
  const absl::Duration ttl = absl::Seconds(1);
  const uint64_t dead = TokenOf(StoreClient(url).Take("job", ttl));
  StoreClient waiter(url + "&clock_skew=inf");
  uint64_t second = 0;
  Eventually([&] {
    annotate();
    second = TokenOf(waiter.Take("job", ttl));
    return second > 0;
  });
  EXPECT_GT(second, dead);
  Eventually([&] {  // Each client is new, so it needs the age.
    annotate();
    return TokenOf(StoreClient(url + "&clock_skew=0").Take("job")) > second;
  });
}

// The waiter always reads the same spec and the same annotations.
TEST_F(KubernetesTest, AToolThatUndoesRenewalsDoesNotEndTheLease) {
  const absl::Duration ttl = absl::Seconds(2);
  StoreClient holder(url);
  StoreClient waiter(url);
  ASSERT_GT(TokenOf(holder.Take("job", ttl)), 0U);
  nlohmann::json exported = nlohmann::json::parse(server.Call("GET", job).body);
  exported["metadata"] = {{"annotations", exported["metadata"]["annotations"]}};
  for (int round = 0; round < 4; ++round) {
    LetTimePass(ttl / 2);
    ASSERT_GT(TokenOf(holder.KeepWhenUp("job", ttl)), 0U);
    ASSERT_EQ(server.Call("PATCH", job, exported.dump()).status, 200);
    ASSERT_EQ(TokenOf(waiter.Take("job", ttl)), 0U);
  }
}

TEST_F(KubernetesTest, AJobOutlivesTheDeletionOfItsFreeLeases) {
  ExpectAJobOutlivesACleanUp(url, [&] {
    const auto list = nlohmann::json::parse(server.Call("GET", leases).body);
    int deleted = 0;
    for (const nlohmann::json& lease : list["items"]) {
      if (!lease["spec"].value("holderIdentity", "").empty()) continue;
      const nlohmann::json& metadata = lease["metadata"];
      const nlohmann::json options = {
          {"preconditions",
           {{"resourceVersion", metadata["resourceVersion"]}}}};
      const std::string path = leases + "/" + metadata.value("name", "");
      deleted +=
          server.Call("DELETE", path, options.dump()).status == 200 ? 1 : 0;
    }
    return deleted;
  });
}

TEST_F(KubernetesTest, AMissingNamespaceDoesNotReadAsFree) {
  const StoreClient wrong(absl::StrReplaceAll(
      server.Url(0, "admin"), {{"/" + own.name(), "/defualt"}}));
  EXPECT_TRUE(Says(HolderOf(wrong.locks(), "job").status(), Code::kNotFound,
                   {"namespaces \"defualt\" not found"}));
  EXPECT_FALSE(HolderOf(StoreClient(url).locks(), "job").value().has_value());
}

TEST_F(KubernetesTest, AListNeedsItsVerbAndReadsEveryPage) {
  const auto list = [](const StoreClient& client) {
    Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
    client.locks()->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
    return held.Wait();
  };
  StoreClient holder(url + "&prefix=ours-");
  for (int i = 0; i < 60; ++i)
    ASSERT_NE(TokenOf(holder.Take(absl::StrCat("Job ", i))), 0U);
  ASSERT_NE(TokenOf(StoreClient(url).Take("theirs")), 0U);
  server.Grant("nobody", "[get]");
  EXPECT_TRUE(Says(list(StoreClient(server.Url(0, "nobody"))).status(),
                   Code::kPermissionDenied, {"the verb list"}));
  EXPECT_EQ(list(holder).value().size(), 60U);
}

TEST_F(KubernetesTest, BrokenConnectionsLimitsAndFork) {
  ExpectALostReplyIsNoConflict(server);
  ExpectASilentConnectionIsReplaced(server);
  ExpectLimitsAndFork(url + "&prefix=other-");
}

TEST_F(KubernetesTest, AnEmptiedIdentityDoesNotFreeTheLease) {
  StoreClient holder(url);
  const uint64_t token = TokenOf(holder.Take("job"));
  ASSERT_EQ(
      server.Call("PATCH", job, R"({"spec":{"holderIdentity":""}})").status,
      200);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U);
  EXPECT_EQ(TokenOf(holder.Keep("job")), token);
}

// kubectl apply sends such patches.
TEST_F(KubernetesTest, AResetOfTheSpecFreesNoLease) {
  StoreClient holder(url);
  const uint64_t token = TokenOf(holder.Take("job"));
  for (const char* const spec :
       {"null", R"({"holderIdentity":"","leaseTransitions":0})",
        R"({"holderIdentity":null,"leaseTransitions":7})"}) {
    ASSERT_EQ(server.Call("PATCH", job, absl::StrCat(R"({"spec":)", spec, "}"))
                  .status,
              200);
    EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U) << spec;
    EXPECT_EQ(TokenOf(holder.Keep("job")), token) << spec;
  }
}

TEST_F(KubernetesTest, AnOldExportOfTheFreeLeaseFreesNothing) {
  StoreClient holder(url);
  ASSERT_GT(TokenOf(holder.Take("job")), 0U);
  ASSERT_TRUE(holder.Free("job").ok());
  nlohmann::json exported = nlohmann::json::parse(server.Call("GET", job).body);
  exported["metadata"] = {{"annotations", exported["metadata"]["annotations"]}};
  ASSERT_GT(TokenOf(holder.Take("job")), 0U);
  ASSERT_EQ(server.Call("PATCH", job + "?fieldManager=kubectl", exported.dump())
                .status,
            200);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U);

  ASSERT_EQ(server.Call("DELETE", job).status, 200);  // As with --force.
  exported["metadata"]["name"] = "job";
  ASSERT_EQ(server.Call("POST", leases, exported.dump()).status, 201);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U);
}

TEST_F(KubernetesTest, AnOldExportOfAHeldLeaseLastsForTheContendersTtl) {
  const absl::Duration old_ttl = absl::Seconds(1);
  StoreClient old(url);
  ASSERT_GT(TokenOf(old.Take("job", old_ttl)), 0U);
  nlohmann::json exported = nlohmann::json::parse(server.Call("GET", job).body);
  exported["metadata"] = {{"annotations", exported["metadata"]["annotations"]}};
  ASSERT_TRUE(old.Free("job").ok());
  ASSERT_GT(TokenOf(StoreClient(url).Take("job")), 0U);
  ASSERT_EQ(server.Call("PATCH", job, exported.dump()).status, 200);
  StoreClient waiter(url);
  EXPECT_EQ(TokenOf(waiter.Take("job")), 0U);
  LetTimePass(old_ttl);
  EXPECT_EQ(TokenOf(waiter.Take("job")), 0U);
  Eventually([&] { return TokenOf(waiter.Take("job", old_ttl)) > 0; });
}

// As kubectl apply does, and then as kubectl replace does.
TEST_F(KubernetesTest, APlaceholderDoesNotShortenALease) {
  const absl::Duration second = absl::Seconds(1);
  const auto expect_held = [&](const char* patch, absl::Duration ttl) {
    ASSERT_EQ(server.Call("PATCH", job, patch).status, 200);
    StoreClient waiter(url);
    EXPECT_EQ(TokenOf(waiter.Take("job", ttl)), 0U);
    LetTimePass(second);
    EXPECT_EQ(TokenOf(waiter.Take("job", ttl)), 0U) << patch;
  };
  ASSERT_GT(TokenOf(StoreClient(url).Take("job")), 0U);
  expect_held(R"({"spec":{"holderIdentity":"none","leaseDurationSeconds":1}})",
              second);
  expect_held(R"({"metadata":{"annotations":null},"spec":{"renewTime":null}})",
              second);
}

TEST_F(KubernetesTest, AJobOutlivesTheLossOfItsAnnotations) {
  ExpectAJobOutlivesACleanUp(url, [&] {
    const auto list = nlohmann::json::parse(server.Call("GET", leases).body);
    int stripped = 0;
    for (const nlohmann::json& lease : list["items"]) {
      const std::string path =
          leases + "/" + lease["metadata"].value("name", "");
      const std::string patch = R"({"metadata":{"annotations":null}})";
      stripped += server.Call("PATCH", path, patch).status == 200 ? 1 : 0;
    }
    return stripped;
  });
}

TEST_F(KubernetesTest, AnotherClientIsNamedAndKeepsAResetLease) {
  ASSERT_EQ(server
                .Call("POST", leases,
                      "metadata: {name: job}\nspec: {holderIdentity: pod-7, "
                      "leaseDurationSeconds: 300, renewTime: "
                      "'2001-01-01T00:00:00.000000Z'}")
                .status,
            201);
  const auto holder = [&] {
    return HolderOf(StoreClient(url).locks(), "job").value().value();
  };
  EXPECT_EQ(holder().foreign_name, "pod-7");
  EXPECT_EQ(holder().owner, "");
  ASSERT_EQ(
      server.Call("PATCH", job, R"({"spec":{"holderIdentity":""}})").status,
      200);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U);
  EXPECT_EQ(holder().owner, "a possible holder of a new or reset Lease");
}

// The annotation is as a cluster with far more writes has left it.
TEST_F(KubernetesTest, TokensRiseAfterACopyFromAnOlderCluster) {
  StoreClient client(url);
  ASSERT_GT(TokenOf(client.Take("job")), 0U);
  ASSERT_EQ(client.Free("job"), absl::OkStatus());
  ASSERT_EQ(
      server
          .Call(
              "PATCH", job,
              R"({"metadata":{"annotations":{"trivet/replaces":"09000000"}}})")
          .status,
      200);
  uint64_t last = 9'000'001;
  for (int round = 0; round < 3; ++round) {
    const uint64_t token = TokenOf(client.Take("job"));
    EXPECT_GT(token, last);
    last = token;
    ASSERT_EQ(client.Free("job"), absl::OkStatus());
  }
}

TEST_F(KubernetesTest, AHolderWithASlowClockKeepsItsLease) {
  ASSERT_EQ(server
                .Call("POST", leases,
                      "metadata: {name: job}\nspec: {holderIdentity: other, "
                      "leaseDurationSeconds: 300, "
                      "renewTime: '2001-01-01T00:00:00.000000Z'}")
                .status,
            201);
  EXPECT_EQ(TokenOf(StoreClient(url + "&clock_skew=0").Take("job")), 0U);
}

TEST_F(KubernetesTest, ConfigMapsChangeWithEachWriteAndOthersAreLeftAlone) {
  const std::string maps = server.Path("configmaps");
  StoreClient client(url);
  const uint64_t first = client.Set("key", 0, "same").value();
  const uint64_t second = client.Set("key", first, "same").value();
  EXPECT_GT(second, first);
  ASSERT_EQ(server.Call("DELETE", maps + "/key").status, 200);
  EXPECT_TRUE(absl::IsAborted(client.Set("key", second, "stale").status()));

  ASSERT_EQ(
      server.Call("POST", maps, "metadata: {name: own}\ndata: {a: b}").status,
      201);
  EXPECT_TRUE(Says(client.Set("own", 0, "x").status(), Code::kDataLoss,
                   {"ConfigMap " + own.name() + "/own", "not be overwritten"}));
}

TEST_F(KubernetesTest, AMistakeEndsTheWaitAndNamesTheWayOut) {
  const auto with = [&](const std::string& from, const std::string& to) {
    return ErrorOfWait(
        absl::StrReplaceAll(server.Url(0, "admin"), {{from, to}}));
  };
  std::ofstream(server.files().File("wrong.token")) << "wrong-secret";
  EXPECT_TRUE(Says(ErrorOfWait(server.Url(0, "wrong")), Code::kUnauthenticated,
                   {"token_file"}));
  EXPECT_TRUE(Says(ErrorOfWait(server.Url(0, "nobody")),
                   Code::kPermissionDenied,
                   {"User \"nobody\" cannot get", "bind a Role"}));
  server.Grant("nobody", "[get, create]");
  EXPECT_TRUE(Says(ErrorOfWait(server.Url(0, "nobody")),
                   Code::kPermissionDenied, {"cannot update"}));
  EXPECT_TRUE(Says(with("/" + own.name(), "/defualt"), Code::kNotFound,
                   {"namespaces \"defualt\" not found"}));
  const Certificates other;
  EXPECT_TRUE(Says(with(server.files().File("ca.pem"), other.File("ca.pem")),
                   Code::kUnavailable, {"certificate", "set ca"}));
  const std::string plain = "kubernetes+http://127.0.0.1:";
  EXPECT_TRUE(Says(ErrorOfWait(absl::StrCat(plain, server.port(), "/default")),
                   Code::kInvalidArgument, {"the scheme"}));
  EXPECT_TRUE(Says(
      ErrorOfWait(absl::StrCat(plain, server.etcd().ports()[0], "/default")),
      Code::kNotFound, {"check the address"}));
}

TEST_F(KubernetesTest, ARefusalAfterSuccessIsRetried) {
  StoreClient holder(url);
  const uint64_t token = TokenOf(holder.Take("job"));
  ASSERT_EQ(server.Call("DELETE", server.Path("roles") + "/app").status, 200);
  ASSERT_EQ(server.Call("DELETE", server.Path("rolebindings") + "/app").status,
            200);
  Eventually([&] { return !holder.Keep("job").ok(); });
  EXPECT_TRUE(Says(holder.Keep("job").status(), Code::kUnavailable, {"403"}));
  EXPECT_TRUE(absl::IsPermissionDenied(holder.Take("other").status()));
  server.Grant("app", "[get, create, update]");
  EXPECT_EQ(TokenOf(holder.Keep("job")), token);
}

TEST_F(KubernetesTest, AWaitOutlastsARestartOfTheServer) {
  StoreClient holder(url);
  const uint64_t token = TokenOf(holder.Take("job"));
  LoggedEvents events;
  LocksOptions options;
  options.log = events.Log();
  const auto locks = Locks::Open(url, options).value();
  Awaiter<absl::StatusOr<Lease>> lease;
  locks->client()->LockAsync("job", absl::Minutes(3), lease.Done());
  events.Await(ConnectionEvent::Kind::kConnected);
  server.Kill();
  events.Await(ConnectionEvent::Kind::kConnectionLost);
  server.Start();
  Eventually([&] { return holder.Free("job").ok(); });
  EXPECT_GT(lease.Wait().value().fencing_token().value, token);
}

struct Candidate : LeaderEvents {
  void OnElected(FencingToken) override { is_elected = true; }
  void OnDeposed(absl::Status) override {}
  void OnCampaignFailed(absl::Status why) override { ADD_FAILURE() << why; }
  void OnCampaignError(absl::Status why) override {
    state.Update([&] { error = why; });
  }
  void AwaitError(const char* words) {
    Eventually([&] {
      bool has_come = false;
      state.Update(
          [&] { has_come = absl::StrContains(error.message(), words); });
      return has_come;
    });
  }

  SharedState state;
  absl::Status error;
  std::atomic<bool> is_elected{false};
};

TEST_F(KubernetesTest, ACampaignOutlastsARestartALateCaFileAndARefusal) {
  const Certificates other;
  const std::string ca = server.files().File("ca.pem");
  const std::string late_ca = other.File("ca.pem");
  const auto locks = Locks::Open(absl::StrReplaceAll(server.Url(0, "nobody"),
                                                     {{ca, late_ca}}) +
                                 "&wait_for_server=true")
                         .value();
  server.Kill();
  Candidate candidate;
  LeaderElection election(locks->client(), "job", &candidate);
  election.Campaign();
  server.Start();
  candidate.AwaitError("certificate");
  std::filesystem::copy(ca, other.File("new"));
  std::filesystem::rename(other.File("new"), late_ca);
  candidate.AwaitError("403");
  server.Grant("nobody", "[get, create, update]");
  Eventually([&] { return candidate.is_elected.load(); });
}

TEST_F(KubernetesTest, AClientCertificateWorksAndMayBeReplaced) {
  const Certificates& files = server.files();
  const auto issue = [&](const std::string& user,
                         const std::string& authority) {
    Process openssl({"/usr/bin/openssl", "req", "-x509", "-new", "-subj",
                     "/CN=" + user, "-key", files.File("client.key"), "-CA",
                     authority + ".pem", "-CAkey", authority + ".key", "-out",
                     files.File("new")});
    ASSERT_EQ(openssl.Status(), 0) << openssl.said();
    std::filesystem::rename(files.File("new"), files.File("client.pem"));
  };
  const Certificates other;
  issue("app", other.File("ca"));
  StoreClient client(absl::StrCat(url.substr(0, url.find("&token_file")),
                                  "&cert=", files.File("client.pem"),
                                  "&key=", files.File("client.key")));
  EXPECT_TRUE(absl::IsUnauthenticated(client.Take("job").status()));
  EXPECT_TRUE(
      Says(ErrorOfWait(absl::StrCat(url, "&cert=", files.File("client.pem"),
                                    "&key=", files.File("server.key"))),
           Code::kUnavailable, {"check cert and key"}));
  issue("app", files.File("ca"));
  EXPECT_GT(TokenOf(client.Take("job")), 0U);
}

}  // namespace
}  // namespace kubernetes_store_test
}  // namespace trivet

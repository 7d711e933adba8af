// SPDX-License-Identifier: Apache-2.0
//
// What needs no API server: the options, the stored objects, and odd replies.

#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace kubernetes_mock_test {
namespace {

using Code = absl::StatusCode;

// Answers each GET with `object`, and each write with what was written.
struct Mock {
  std::string Answer(const std::string& request) {
    std::string answer;
    state.Update([&] {
      path = request.substr(0, request.find(" HTTP/"));
      written = request.substr(request.find("\r\n\r\n") + 4);
      answer = HttpAnswer(status, written.empty() ? object : written);
    });
    return answer;
  }
  void Serve(int new_status, const std::string& body) {
    state.Update([&] {
      status = new_status;
      object = body;
    });
  }
  std::string Written() {
    std::string copy;
    state.Update([&] { copy = written; });
    return copy;
  }
  std::string Path() {
    std::string copy;
    state.Update([&] { copy = path; });
    return copy;
  }

  SharedState state;
  int status = 200;
  std::string object;
  std::string path;
  std::string written;
  NonsenseServer server{1,
                        [this](auto*, int, std::string_view said) {
                          return Answer(std::string(said));
                        },
                        /*hangs_up=*/false};
  const std::string url =
      absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop");
};

std::string Golden(const std::string& label, int format = 1) {
  std::ifstream file(
      absl::StrCat("tests/golden/kubernetes_objects_v", format, ".txt"));
  for (std::string line; std::getline(file, line);) {
    if (absl::StartsWith(line, label + " "))
      return line.substr(label.size() + 1);
  }
  return "no line " + label;
}

// The golden Lease keeps the uid and the label that it was read with, and has
// the duration of 2.5 s rounded up, plus 1.
TEST(KubernetesFormatTest, WritesAndReadsTheGoldenObjects) {
  Mock mock;
  StoreClient client(mock.url);
  mock.Serve(
      200,
      absl::StrReplaceAll(
          Golden("empty-lease"),
          {{R"("metadata":{)",
            R"("spec":{"leaseDurationSeconds":1,"renewTime":"2026-12-26T11:00:00Z"},)"
            R"("metadata":{"managedFields":[],)"}}));
  const LeaseKey key = {"Job 1", "lease-1", "pod-\xff"};
  EXPECT_EQ(TokenOf(Acquire(client.locks(), key, absl::Milliseconds(2500))),
            42U);
  EXPECT_EQ(mock.Written(), Golden("lease", 2));
  for (const int format : {1, 2}) {
    mock.Serve(200, Golden("lease", format));
    EXPECT_EQ(TokenOf(client.Take("Job 1")), 0U);
    EXPECT_EQ(TokenOf(RenewWhenUp(client.locks(), key, absl::Seconds(1))), 42U);
  }

  // The server would have raised the version of 7 that the write replaced.
  const std::string value("a\0\xff", 3);
  mock.Serve(200,
             absl::StrReplaceAll(Golden("configmap"), {{"\"07\"", "\"06\""}}));
  EXPECT_EQ(client.Get("key").value().value, value);
  ASSERT_TRUE(client.Set("key", 7, value).ok());
  EXPECT_EQ(mock.Written(), Golden("configmap"));
}

TEST(KubernetesFormatTest, ACopyInAYoungerClusterGetsAnOffset) {
  Mock mock;
  StoreClient client(mock.url);
  mock.Serve(200, Golden("copied-configmap", 2));
  EXPECT_EQ(client.Get("key").value().version, 907U);
  ASSERT_TRUE(client.Set("key", 907, "a").ok());
  EXPECT_EQ(mock.Written(), Golden("rewritten-configmap", 2));
}

TEST(KubernetesFormatTest, NamesAreLegalAndGolden) {
  Mock mock;
  StoreClient client(mock.url);
  const std::vector<std::string> names = absl::StrSplit(Golden("names"), ' ');
  const std::vector<std::string> locks = {
      "kube-scheduler",      "a.b",   "A.b", "../x?watch=1", "-",
      std::string(254, 'a'), names[2]};
  ASSERT_EQ(names.size(), locks.size());
  for (size_t i = 0; i < locks.size(); ++i) {
    EXPECT_FALSE(client.Take(locks[i]).ok());
    EXPECT_EQ(
        mock.Path(),
        "GET /apis/coordination.k8s.io/v1/namespaces/shop/leases/" + names[i]);
  }
}

TEST(KubernetesReplyTest, OnlyTheApiServersOwn404MeansAbsent) {
  Mock mock;
  mock.Serve(404, "<html>no such route</html>");
  EXPECT_TRUE(
      Says(ErrorOfWait(mock.url), Code::kNotFound, {"check the address"}));

  const StoreClient client(mock.url);
  const LeaseKey key = {"Job 1", "lease-1", "pod"};
  mock.Serve(200, Golden("lease"));
  ASSERT_EQ(TokenOf(RenewWhenUp(client.locks(), key, absl::Seconds(1))), 42U);
  mock.Serve(404, "<html>no such route</html>");
  EXPECT_TRUE(absl::IsUnavailable(
      Renew(client.locks(), key, absl::Seconds(1)).status()));
}

TEST(KubernetesReplyTest, RefusesWhatItCannotUse) {
  Mock mock;
  const auto error_for = [&](int status, const std::string& body) {
    mock.Serve(status, body);
    return StoreClient(mock.url).Take("job").status();
  };
  const std::string lease =
      R"({"kind":"Lease","metadata":{"resourceVersion":"1"},"spec":)";
  EXPECT_TRUE(Says(error_for(200, lease + R"({"strategy":"Oldest"}})"),
                   Code::kUnimplemented, {"spec.strategy"}));
  EXPECT_TRUE(Says(error_for(200, std::string((4 << 20) + 1, ' ')),
                   Code::kDataLoss, {"4 MiB"}));
  EXPECT_TRUE(Says(error_for(429, "Too many requests"), Code::kUnavailable,
                   {"429", "overloaded"}));
  EXPECT_TRUE(
      Says(error_for(403, R"({"kind":"Status","message":"exceeded quota: q"})"),
           Code::kPermissionDenied, {"ResourceQuota"}));
  for (const std::string& body :
       {lease + "7}", lease, std::string("[]"), std::string(),
        lease + "{\"a\":" + std::string(500'000, '[') +
            std::string(500'000, ']') + "}}"})
    EXPECT_TRUE(
        Says(error_for(200, body), Code::kInvalidArgument, {"not a Lease"}));
  EXPECT_TRUE(Says(error_for(302, ""), Code::kInvalidArgument, {"redirect"}));
}

TEST(KubernetesOptionsTest, EachMistakeIsNamed) {
  unsetenv("KUBERNETES_SERVICE_HOST");  // NOLINT(concurrency-mt-unsafe)
  const TempDir folder;
  std::ofstream(folder.Sub("token")) << "secret\n";
  std::ofstream(folder.Sub("two")) << "secret\nX-Other: 1\n";
  const std::string server = absl::StrCat("://127.0.0.1:", FreePort());
  const std::string url = "kubernetes" + server + "/shop?";
  const std::vector<std::pair<std::string, std::string>> mistakes = {
      {"kubernetes:", "not in a Kubernetes pod"},
      {"kubernetes://shop", "kubernetes:///NAMESPACE"},
      {"kubernetes+http:", "names no server"},
      {"kubernetes" + server + "/a/../b", "name_space is \"a/../b\""},
      {"kubernetes://me:secret@127.0.0.1/shop", "token_file"},
      {"kubernetes+http" + server + "/shop?token_file=" + folder.Sub("token"),
       "plain text"},
      {url + "token_file=" + folder.Sub("two"), "one line"},
      {url + "token_file=" + folder.Sub("none"), "cannot be read"},
      {url + "ca=" + folder.Sub("token"), "no CERTIFICATE"},
      {url + "clock_skew=-1s", "clock_skew is -1s"},
      {url + "answer_timeout=2m", "answer_timeout is 2m"},
      {url + "kubeconfig=x", "does not support"}};
  for (const auto& [wrong, words] : mistakes)
    EXPECT_TRUE(Says(ErrorOfWait(wrong), Code::kInvalidArgument, {words}));
  EXPECT_TRUE(Says(ErrorOfWait(url + "prefix=a"), Code::kUnavailable,
                   {"check the address"}));
  const absl::Status retried =
      StoreClient(url + "wait_for_server=true").Take("job").status();
  EXPECT_TRUE(absl::IsUnavailable(retried) && !internal::IsPermanent(retried));
}

TEST(KubernetesReplyTest, AnOldLeaseThatIsBlankMayHaveBeenReplaced) {
  Mock mock;
  mock.Serve(
      200,
      R"({"kind":"Lease","metadata":{"resourceVersion":"9","creationTimestamp":"2026-12-01T00:00:00Z"}})");
  EXPECT_FALSE(StoreClient(mock.url).Take("job").ok())
      << "the mock stores nothing";
  EXPECT_TRUE(absl::StrContains(mock.Written(), "new or reset Lease"));
}

std::string LeaseWrittenAt(const char* time) {
  return absl::StrCat(
      R"({"kind":"Lease","spec":{"holderIdentity":"other"},"metadata":{)"
      R"("name":"job","resourceVersion":"9","managedFields":[{)"
      R"("fieldsV1":{"f:spec":{}},"time":"2026-12-26T)",
      time, R"(:00Z"}]}})");
}

// By the Date of the replies, 12:00, the holder has been silent for an hour.
TEST(KubernetesReplyTest, ADryRunShowsWhetherTheDateIsRight) {
  for (const bool is_right : {false, true}) {
    const NonsenseServer server(
        1,
        [&](auto*, int, std::string_view said) {
          if (absl::StrContains(std::string(said), "?limit="))
            return HttpAnswer(200, R"({"kind":"LeaseList","items":[)" +
                                       LeaseWrittenAt("11:00") + "]}");
          const bool is_dry =
              absl::StrContains(std::string(said), "?dryRun=All ");
          return HttpAnswer(
              200, LeaseWrittenAt(is_dry && is_right ? "12:00" : "11:00"));
        },
        /*hangs_up=*/false);
    const std::string url =
        absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop");
    EXPECT_EQ(StoreClient(url).Take("job").value().has_value(), is_right);
    EXPECT_NE(HolderOf(StoreClient(url).locks(), "job").value().has_value(),
              is_right);
    const StoreClient client(url);
    Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
    client.locks()->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
    EXPECT_EQ(held.Wait().value().empty(), is_right);
  }
}

// A restarting API server may refuse one request and allow the next.
TEST(KubernetesReplyTest, ALeaseIsNotTakenAfterARefusedDryRun) {
  const NonsenseServer server(
      1,
      [](auto*, int, std::string_view said) {
        if (absl::StrContains(std::string(said), "?dryRun=All "))
          return HttpAnswer(403, R"({"kind":"Status"})");
        return HttpAnswer(200, LeaseWrittenAt("11:00"));
      },
      /*hangs_up=*/false);
  StoreClient client(
      absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
  EXPECT_TRUE(absl::IsPermissionDenied(client.Take("job").status()));
}

// An admission webhook can refuse dry runs, or remove their stamps.
TEST(KubernetesReplyTest, WithoutDryRunsTheDateEndsNoLease) {
  for (const int status : {400, 200}) {
    const NonsenseServer server(
        1,
        [status](auto*, int, std::string_view said) {
          if (absl::StrContains(std::string(said), "?dryRun=All "))
            return HttpAnswer(status, R"({"kind":"Status"})");
          return HttpAnswer(200, LeaseWrittenAt("11:00"));
        },
        /*hangs_up=*/false);
    StoreClient client(
        absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
    EXPECT_EQ(TokenOf(client.Take("job")), 0U);
    EXPECT_EQ(client.locks()->SafetyWarnings().size(), 1U);
  }
}

TEST(KubernetesReplyTest, A429WithAShortRetryAfterIsRepeatedOnce) {
  std::atomic<int> refusals{1};
  const NonsenseServer server(
      1,
      [&](auto*, int, std::string_view) {
        return refusals-- > 0 ? HttpAnswer(429, "", "Retry-After: 1\r\n")
                              : HttpAnswer(200, Golden("configmap"));
      },
      /*hangs_up=*/false);
  StoreClient client(
      absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
  EXPECT_EQ(client.Get("key").status(), absl::OkStatus());
  refusals = 2;
  EXPECT_TRUE(Says(client.Get("key").status(), Code::kUnavailable, {"429"}));
}

TEST(KubernetesReplyTest, AListOutlastsSeveral429s) {
  std::atomic<int> refusals{3};
  const NonsenseServer server(
      1,
      [&](auto*, int, std::string_view said) {
        const bool is_list = said.find("?limit=") != said.npos;
        return is_list && refusals-- > 0
                   ? HttpAnswer(429, "", "Retry-After: 1\r\n")
                   : HttpAnswer(200, R"({"kind":"LeaseList","items":[]})");
      },
      /*hangs_up=*/false);
  const StoreClient client(
      absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  client.locks()->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_EQ(held.Wait().status(), absl::OkStatus());
  EXPECT_EQ(refusals, -1);
}

TEST(KubernetesReplyTest, ARenewalDoesNotWaitForALongRetryAfter) {
  std::atomic<int> refusals{1};
  const NonsenseServer server(
      1,
      [&](auto*, int, std::string_view) {
        return refusals-- > 0 ? HttpAnswer(429, "", "Retry-After: 60\r\n")
                              : HttpAnswer(200, Golden("lease"));
      },
      /*hangs_up=*/false);
  const StoreClient client(
      absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
  const auto renew = [&](absl::Duration ttl) {
    return Renew(client.locks(), {"Job 1", "lease-1", "pod"}, ttl);
  };
  EXPECT_TRUE(
      Says(renew(absl::Hours(1)).status(), Code::kUnavailable, {"429"}));
  EXPECT_TRUE(Says(renew(absl::Hours(1)).status(), Code::kUnavailable,
                   {"Retry-After"}));
  EXPECT_EQ(TokenOf(renew(absl::Seconds(15))), 42U);
}

// The Date is 12:00. The first dry run meets a renewal.
TEST(KubernetesReplyTest, TheClockIsTheServersDespiteAWrongDate) {
  for (const char* const stamp : {"11:00", "12:00", "13:00"}) {
    std::atomic<int> conflicts{1};
    const NonsenseServer server(
        1,
        [&](auto*, int, std::string_view said) {
          if (!absl::StrContains(std::string(said), "?dryRun=All "))
            return HttpAnswer(200, LeaseWrittenAt("10:00"));
          return HttpAnswer(conflicts-- > 0 ? 409 : 200, LeaseWrittenAt(stamp));
        },
        /*hangs_up=*/false);
    const StoreClient client(
        absl::StrCat("kubernetes+http://127.0.0.1:", server.port(), "/shop"));
    Awaiter<absl::StatusOr<absl::Time>> time;
    client.locks()->ReadClock({"job", "", ""}, MonotonicTime::InfiniteFuture(),
                              time.Done());
    EXPECT_EQ(
        absl::FormatTime("%H:%M", time.Wait().value(), absl::UTCTimeZone()),
        stamp);
  }
}

}  // namespace
}  // namespace kubernetes_mock_test
}  // namespace trivet

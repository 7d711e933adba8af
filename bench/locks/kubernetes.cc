// SPDX-License-Identifier: Apache-2.0
//
// A lock on a Lease, beside the same four requests through libcurl.

#include <curl/curl.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/bare_curl.h"
#include "bench/locks/contest.h"
#include "bench/locks/stores.h"
#include "tests/servers/kubernetes_server.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace bench {
namespace {

struct KubernetesSides {
  KubernetesServer server;
  const std::unique_ptr<Executor> executor =
      ThreadExecutor::Create({1}).value();
  const std::unique_ptr<LockBackend> backend =
      OpenLockBackend(server.Url(), executor.get()).value();
  BareCurl bare{
      absl::StrCat("https://127.0.0.1:", server.port(), kLeasesPath, "/bare")};
};

// Changes the fields that a grant or a release changes.
void UpdateLease(BareCurl& curl, int number) {
  const std::vector<std::string> headers = {"Authorization: Bearer app-secret",
                                            "Content-Type: application/json"};
  const std::string now = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::Now(),
                                           absl::UTCTimeZone());
  auto lease = nlohmann::json::parse(curl.Send(headers));
  lease["metadata"].erase("managedFields");
  lease["metadata"]["annotations"] = {
      {"trivet/lease", now}, {"trivet/transitions", absl::StrCat(number / 2)}};
  lease["spec"] = {{"holderIdentity", number % 2 == 0 ? "bench_me" : ""},
                   {"leaseDurationSeconds", number % 2 == 0 ? 61 : 1},
                   {"leaseTransitions", number / 2},
                   {"acquireTime", now},
                   {"renewTime", now}};
  curl.Send(headers, lease.dump());
}

}  // namespace

std::vector<Contest> KubernetesContests() {
  const auto sides = std::make_shared<KubernetesSides>();
  // With only a name, the server would never track this Lease's managedFields,
  // which it does for those that trivet and client-go create.
  sides->server.Call("POST", kLeasesPath,
                     "metadata: {name: bare}\nspec: {leaseTransitions: 0}");
  sides->bare.Set(CURLOPT_CAINFO, sides->server.files().File("ca.pem").c_str());
  sides->bare.Set(CURLOPT_USERAGENT, "bare");
  const Contest::Side theirs = [sides](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < 2 * times; ++i) UpdateLease(sides->bare, i);
    });
  };
  return {{"Kubernetes", "libcurl, the same requests",
           AcquireAndRelease(sides->backend.get()), theirs}};
}

}  // namespace bench
}  // namespace trivet

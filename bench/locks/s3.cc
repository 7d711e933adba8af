// SPDX-License-Identifier: Apache-2.0
//
// A lock on MinIO, beside the same four requests through libcurl.

#include <curl/curl.h>
#include <openssl/sha.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/bare_curl.h"
#include "bench/locks/contest.h"
#include "bench/locks/stores.h"
#include "tests/servers/s3_server.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace bench {
namespace {

struct S3Sides {
  S3Server server;
  const std::unique_ptr<Executor> executor =
      ThreadExecutor::Create({1}).value();
  const std::unique_ptr<LockBackend> backend =
      OpenLockBackend(server.Url(), executor.get()).value();
  BareCurl bare{server.Endpoint() + "/locks/app/locks/bare"};
};

std::string HashHeader(const std::string& body) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(body.data()), body.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return "x-amz-content-sha256: " + absl::BytesToHexString(digest);
}

}  // namespace

std::vector<Contest> S3Contests() {
  const auto sides = std::make_shared<S3Sides>();
  AcquireAndRelease(sides->backend.get())(1, 1);  // It probes the server.
  sides->server.Call("PUT", "/locks/app/locks/bare", "first");
  sides->bare.Set(CURLOPT_AWS_SIGV4, "aws:amz:us-east-1:s3");
  sides->bare.Set(CURLOPT_USERNAME, S3Server::kKey);
  sides->bare.Set(CURLOPT_PASSWORD, S3Server::kSecret);
  const Contest::Side theirs = [sides](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < 2 * times; ++i) {
        const std::string body = absl::StrCat(std::string(100, 'x'), i);
        sides->bare.Send({HashHeader("")});
        sides->bare.Send({HashHeader(body), "If-Match: " + sides->bare.Etag(),
                          "Content-Type: application/octet-stream"},
                         body);
      }
    });
  };
  return {{"S3 (MinIO)", "libcurl, the same requests",
           AcquireAndRelease(sides->backend.get()), theirs}};
}

}  // namespace bench
}  // namespace trivet

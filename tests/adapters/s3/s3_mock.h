// SPDX-License-Identifier: Apache-2.0
//
// A stand-in for an S3 server, whose replies a test chooses.

#ifndef TRIVET_TESTS_ADAPTERS_S3_S3_MOCK_H_
#define TRIVET_TESTS_ADAPTERS_S3_S3_MOCK_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_register.h"
#include "tests/support/http_answer.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace s3_mock_test {

using Code = absl::StatusCode;

inline constexpr char kEtag[] = "ETag: \"e\"\r\n";

inline std::string S3Failure(int status, const std::string& code) {
  return HttpAnswer(status, "<Error><Code>" + code +
                                "</Code><Token-0>secret</Token-0></Error>");
}

inline std::string BodyOf(const std::string& request) {
  return request.substr(request.find("\r\n\r\n") + 4);
}

// The Date of each reply is 12:00:00, unless a test sends another.
inline constexpr int64_t kNoon = 1798286400;
inline constexpr uint64_t kNoonVersion = uint64_t{kNoon} * 1'000'000;

inline std::string TimeHeader(const char* name, int seconds_after_noon) {
  return name +
         absl::FormatTime(": %a, %d %b %Y %H:%M:%S GMT\r\n",
                          absl::FromUnixSeconds(kNoon + seconds_after_noon),
                          absl::UTCTimeZone());
}

// The answer for the lock "job". `modified` counts seconds from noon.
inline std::string LockObject(int version, const std::string& nonce,
                              int modified,
                              const internal::CasRegister& lease = {}) {
  return HttpAnswer(
      200,
      absl::StrCat("trivet1 ", version, " ", nonce, " trivet/lock/job\n",
                   internal::EncodeCasRegister(lease)),
      kEtag + TimeHeader("Last-Modified", modified));
}

struct S3MockTest : ::testing::Test {
  // No test may find the credentials or the endpoint of the machine's user.
  S3MockTest() {
    for (const char* const name :
         {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
          "AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL",
          "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_STS", "AWS_CA_BUNDLE",
          "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
          "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"})
      SetVariable(name, "");
    SetVariable("AWS_SHARED_CREDENTIALS_FILE", folder.Sub("credentials"));
    SetVariable("AWS_CONFIG_FILE", folder.Sub("config"));
  }
  static void SetVariable(const char* name, const std::string& value) {
    setenv(name, value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  }

  std::string Answer(const std::string& heard) {
    // The probe sends bodies late, so one may precede the next request.
    const size_t start = std::min(heard.find("GET /"), heard.find("PUT /"));
    if (start == std::string::npos) return "";
    const std::string request = heard.substr(start);
    const bool is_get = absl::StartsWith(request, "GET ");
    std::string answer;
    state.Update([&] {
      ++requests;
      if (absl::StrContains(request, "/_probe ")) {
        answer = is_get ? HttpAnswer(200, probe_body, kEtag + probe_headers)
                        : AnswerProbe(request);
      } else if (slow_downs > 0 && is_get == slows_reads) {
        --slow_downs;
        answer = S3Failure(503, "SlowDown");
      } else if (is_get) {
        answer = to_get;
      } else {
        puts.push_back(request);
        if (on_put != nullptr) on_put();
        answer = conflicts-- > 0 ? conflict
                                 : HttpAnswer(200, "", kEtag + put_headers);
        if (reads_writes)
          to_get = HttpAnswer(200, BodyOf(request), kEtag + put_headers);
      }
    });
    return answer;
  }

  std::string AnswerProbe(const std::string& request) {
    if (!probe_errors.empty()) {
      const int status = probe_errors.back();
      probe_errors.pop_back();
      return S3Failure(status, "Busy");
    }
    return probe_accepts(request) ? HttpAnswer(200, "", kEtag)
                                  : HttpAnswer(412, "");
  }

  // Of two racing writes, the first wins.
  static std::function<bool(const std::string&)> AcceptsEveryOther(
      const std::string& condition) {
    return [condition, seen = 0](const std::string& request) mutable {
      return absl::StrContains(request, condition) && seen++ % 2 == 0;
    };
  }

  const TempDir folder;
  SharedState state;
  std::string to_get = S3Failure(404, "NoSuchKey");
  std::function<bool(const std::string&)> probe_accepts =
      AcceptsEveryOther("If-Match: \"e\"");
  std::vector<int> probe_errors;
  std::string probe_headers;
  std::string probe_body;
  std::string put_headers;
  bool reads_writes = false;
  int requests = 0;
  int conflicts = 0;
  std::string conflict = S3Failure(409, "ConditionalRequestConflict");
  int slow_downs = 0;
  bool slows_reads = false;
  std::function<void()> on_put;
  std::vector<std::string> puts;
  NonsenseServer server{1,
                        [this](auto*, int, std::string_view said) {
                          return Answer(std::string(said));
                        },
                        /*hangs_up=*/false};
  const std::string endpoint = absl::StrCat("http://127.0.0.1:", server.port());
  const std::string url = "s3://key:secret@locks/app?endpoint=" + endpoint;
};

}  // namespace s3_mock_test
}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_S3_S3_MOCK_H_

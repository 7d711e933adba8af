// SPDX-License-Identifier: Apache-2.0
//
// BareCurl: requests on one libcurl handle, with no more than they need.

#ifndef TRIVET_BENCH_LOCKS_BARE_CURL_H_
#define TRIVET_BENCH_LOCKS_BARE_CURL_H_

#include <curl/curl.h>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "bench/locks/contest.h"

namespace trivet {
namespace bench {

class BareCurl {
 public:
  explicit BareCurl(const std::string& url) {
    Set(CURLOPT_URL, url.c_str());
    Set(CURLOPT_PROXY, "");
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_FAILONERROR, 1L);
    Set(CURLOPT_WRITEDATA, &reply_);
    Set(
        CURLOPT_WRITEFUNCTION, +[](char* data, size_t, size_t size, void* to) {
          static_cast<std::string*>(to)->append(data, size);
          return size;
        });
  }

  template <typename Value>
  void Set(CURLoption option, Value value) {
    curl_easy_setopt(curl_.get(), option, value);
  }

  // A GET, or with a body a PUT. Returns the reply's body.
  const std::string& Send(const std::vector<std::string>& headers,
                          const std::string& body = "") {
    curl_slist* list = nullptr;
    for (const std::string& header : headers)
      list = curl_slist_append(list, header.c_str());
    Set(CURLOPT_HTTPHEADER, list);
    Set(CURLOPT_CUSTOMREQUEST, body.empty() ? "GET" : "PUT");
    Set(CURLOPT_POSTFIELDSIZE, static_cast<long>(body.size()));
    Set(CURLOPT_POSTFIELDS, body.data());
    if (body.empty()) Set(CURLOPT_HTTPGET, 1L);
    reply_.clear();
    const CURLcode code = curl_easy_perform(curl_.get());
    curl_slist_free_all(list);
    if (code != CURLE_OK) Fail(absl::UnknownError(curl_easy_strerror(code)));
    return reply_;
  }

  std::string Etag() const {
    curl_header* header = nullptr;
    curl_easy_header(curl_.get(), "ETag", 0, CURLH_HEADER, -1, &header);
    return header == nullptr ? "" : header->value;
  }

 private:
  const std::unique_ptr<CURL, void (*)(CURL*)> curl_{curl_easy_init(),
                                                     &curl_easy_cleanup};
  std::string reply_;
};

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_BARE_CURL_H_

// SPDX-License-Identifier: Apache-2.0
//
// Formats the reply of an HTTP server that a test plays with NonsenseServer.

#ifndef TRIVET_TESTS_SUPPORT_HTTP_ANSWER_H_
#define TRIVET_TESTS_SUPPORT_HTTP_ANSWER_H_

#include <string>

#include "absl/strings/str_cat.h"

namespace trivet {

// Each of `headers` ends with CR LF.
inline std::string HttpAnswer(int status, const std::string& body,
                              const std::string& headers = "") {
  return absl::StrCat("HTTP/1.1 ", status, " X\r\n", headers,
                      "Date: Sat, 26 Dec 2026 12:00:00 GMT\r\nContent-Length: ",
                      body.size(), "\r\n\r\n", body);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_HTTP_ANSWER_H_

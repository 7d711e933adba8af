// SPDX-License-Identifier: Apache-2.0
//
// Requests of a test's own to an HTTP server on loopback, with the curl tool.

#ifndef TRIVET_TESTS_SERVERS_CURL_TOOL_H_
#define TRIVET_TESTS_SERVERS_CURL_TOOL_H_

#include <cstddef>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/servers/server_process.h"

namespace trivet {

struct CurlReply {
  int status;  // 0: there was no reply.
  std::string body;
};

inline CurlReply Curl(std::vector<std::string> words) {
  words.insert(words.begin(), {"/usr/bin/curl", "-q", "--silent", "--noproxy",
                               "*", "-m", "30", "-w", "%{http_code}"});
  ServerProcess curl(words);
  EXPECT_TRUE(curl.Start(""));
  const std::string said = curl.Finish();
  if (said.size() < 3) return {0, said};
  const size_t end = said.size() - 3;
  return {std::stoi(said.substr(end)), said.substr(0, end)};
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_CURL_TOOL_H_

// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/redis_server.h"

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tests/servers/server_process.h"

namespace trivet {

RedisServer::RedisServer(std::vector<std::string> arguments)
    : arguments_(std::move(arguments)) {
  Start();
}

std::string RedisServer::Program() {
  const char* const other = std::getenv("TRIVET_REDIS_SERVER");
  return other != nullptr ? other : ServersFolder() + "/usr/bin/redis-server";
}

void RedisServer::Start() {
  if (port_ == 0) port_ = FreePort();
  std::vector<std::string> words = {
      Program(), "--bind",       "127.0.0.1", "--port", std::to_string(port_),
      "--dir",   folder_.path(), "--save",    "",       "--daemonize",
      "no"};
  words.insert(words.end(), arguments_.begin(), arguments_.end());
  if (!shows_real_uptime_) {
    words.insert(words.begin(), {"/usr/bin/env", "LD_PRELOAD=" TRIVET_BUILD
                                                 "/liblong_uptime.so"});
  }
  process_ = std::make_unique<ServerProcess>(std::move(words));
  ASSERT_TRUE(process_->Start("Ready to accept connections"))
      << "Redis does not start: " << process_->said();
}

void RedisServer::LoseData() {
  for (const auto& entry :
       std::filesystem::directory_iterator(folder_.path())) {
    std::filesystem::remove_all(entry.path());
  }
}

}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// RedisServer: a Redis of a test's own, on a free port of this machine's
// loopback. It ends with the test, however that ends.

#ifndef TRIVET_TESTS_SERVERS_REDIS_SERVER_H_
#define TRIVET_TESTS_SERVERS_REDIS_SERVER_H_

#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class RedisServer {
 public:
  // `arguments` are words of its command line, as "--requirepass", "secret".
  explicit RedisServer(std::vector<std::string> arguments = {});

  // $TRIVET_REDIS_SERVER, such as a Valkey, or else Debian's Redis.
  static std::string Program();

  int port() const { return port_; }

  // Returns when it accepts connections. What it had written to its folder is
  // there again.
  void Start();

  void Kill() { process_->Kill(); }  // Returns when it has ended.
  void Stop() { process_->Stop(SIGTERM); }
  void Pause() { process_->Pause(); }
  void Continue() { process_->Continue(); }

  // Its log since the latest start.
  std::string said() const { return process_->said(); }

  // The server reports an uptime of years, so that tests need not wait for its
  // grace period. This call switches that off for all later starts.
  void ShowRealUptime() { shows_real_uptime_ = true; }

  // REQUIRES: it does not run. Forgets all that it has ever written.
  void LoseData();

 private:
  const TempDir folder_;
  const std::vector<std::string> arguments_;
  int port_ = 0;  // The same after the first start.
  bool shows_real_uptime_ = false;
  std::unique_ptr<ServerProcess> process_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_REDIS_SERVER_H_

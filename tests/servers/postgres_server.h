// SPDX-License-Identifier: Apache-2.0
//
// PostgresServer: a PostgreSQL of a test's own, on a free port of this
// machine's loopback and on a unix socket. It ends with the test, however that
// ends.
//
//   PostgresServer server({"synchronous_commit=off"});
//
// Everybody may connect, as the superuser "postgres", until SetAccess.

#ifndef TRIVET_TESTS_SERVERS_POSTGRES_SERVER_H_
#define TRIVET_TESTS_SERVERS_POSTGRES_SERVER_H_

#include <sys/types.h>

#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class PostgresServer {
 public:
  // `settings` are lines of postgresql.conf.
  explicit PostgresServer(std::vector<std::string> settings = {});
  ~PostgresServer() { Kill(); }

  int port() const { return port_; }
  const std::string& folder() const { return folder_.path(); }  // Its socket's.

  // Returns when it accepts connections. What it had written is there again.
  void Start();

  // The server with all its processes, as by kill -9.
  void Kill();

  // A process that serves somebody, if there is one: the server starts all
  // others anew, and goes back to what is on disk.
  void KillOne();

  void Stop() { process_->Stop(SIGINT); }  // A fast shutdown.
  void Pause();
  void Continue();

  // REQUIRES: it does not run. Forgets all that it has ever written.
  void LoseData();

  // Restarts both, with this one as a streaming standby of `primary`.
  void Follow(PostgresServer* primary);

  // Kills both, and starts this one on the data of `standby`. So the standby
  // has taken over this server's address, and can be promoted.
  void ReplaceWith(PostgresServer* standby);

  // Who may connect, as lines of pg_hba.conf; from the next start on.
  void SetAccess(const std::string& lines);

  std::string said() { return process_->said(); }

 private:
  std::string Data() const { return folder_.Sub("data"); }
  std::vector<pid_t> Children() const;

  const TempDir folder_;
  const std::vector<std::string> settings_;
  int port_ = 0;  // The same after the first start.
  std::unique_ptr<ServerProcess> process_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_POSTGRES_SERVER_H_

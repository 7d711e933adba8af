// SPDX-License-Identifier: Apache-2.0
//
// PgBouncer in transaction mode, before one server, with three sessions.

#ifndef TRIVET_TESTS_SERVERS_PGBOUNCER_H_
#define TRIVET_TESTS_SERVERS_PGBOUNCER_H_

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"
#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class PgBouncer {
 public:
  PgBouncer(int server_port, const char* user) {
    std::ofstream(folder_.Sub("ini"))
        << "[databases]\n* = host=127.0.0.1 user=" << user
        << " port=" << server_port
        << "\nalias = host=127.0.0.1 dbname=postgres user=" << user
        << " port=" << server_port
        << "\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = " << port_
        << "\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\n"
        << "default_pool_size = 3\nserver_round_robin = 1\n";
    std::filesystem::permissions(folder_.path(),
                                 std::filesystem::perms::others_exec,
                                 std::filesystem::perm_options::add);
    EXPECT_TRUE(process_.Start("process up")) << process_.said();
  }

  int port() const { return port_; }

 private:
  const TempDir folder_;
  const int port_ = FreePort();
  // It refuses to run as root.
  ServerProcess process_{
      {ServersFolder() + "/usr/sbin/pgbouncer", folder_.Sub("ini")},
      getuid() == 0 ? 65534U : 0U};
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_PGBOUNCER_H_

// SPDX-License-Identifier: Apache-2.0
//
// MysqlServer: a MariaDB or MySQL on a free port of loopback. It ends with the
// test, however that ends.
//
// "root" has no password. The user "app", with the password "secret", has the
// rights that the manual names on the empty database "shop".

#ifndef TRIVET_TESTS_SERVERS_MYSQL_SERVER_H_
#define TRIVET_TESTS_SERVERS_MYSQL_SERVER_H_

#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class MysqlServer {
 public:
  enum class Product { kMariaDb, kMysql };

  // `arguments` are words of its command line.
  explicit MysqlServer(Product product = Product::kMariaDb,
                       const std::vector<std::string>& arguments = {});

  int port() const { return port_; }
  bool is_mariadb() const { return product_ == Product::kMariaDb; }
  std::string socket() const { return folder_.Sub("socket"); }
  std::string Url(int port = 0) const;  // Of "app".

  // Returns when it accepts connections. What it had written is there again.
  void Start();
  void Kill() { process_->Kill(); }
  void Stop() { process_->Stop(SIGTERM); }
  void Pause() { process_->Pause(); }
  void Continue() { process_->Continue(); }

  // REQUIRES: it does not run. Forgets all that was written since the start.
  void LoseData();

  // REQUIRES: neither runs.
  void CopyDataFrom(const MysqlServer& other);

  // REQUIRES: it does not run. It starts with a server_id that no server has
  // had.
  void ChangeServerId();

 private:
  const Product product_;
  const TempDir folder_;
  const int port_ = FreePort();
  std::vector<std::string> words_;
  int server_id_ = port_;
  std::unique_ptr<ServerProcess> process_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_MYSQL_SERVER_H_

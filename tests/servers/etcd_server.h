// SPDX-License-Identifier: Apache-2.0
//
// EtcdServer: an etcd of a test's own, of one member or of several, on free
// ports of this machine's loopback. It ends with the test, however that ends.

#ifndef TRIVET_TESTS_SERVERS_ETCD_SERVER_H_
#define TRIVET_TESTS_SERVERS_ETCD_SERVER_H_

#include <csignal>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class EtcdServer {
 public:
  // `arguments` are words of each member's command line.
  explicit EtcdServer(int members = 1, std::vector<std::string> arguments = {});

  // Returns the path of "etcd" or "etcdctl": in the folder $TRIVET_ETCD_FOLDER,
  // or else Debian's.
  static std::string Program(const std::string& name);

  const std::vector<int>& ports() const { return ports_; }

  // Returns when the member serves clients, which takes a majority of them.
  // What it had written is there again.
  void Start(int member = 0);

  void Kill(int member = 0) { members_[At(member)]->Kill(); }
  void Stop(int member) { members_[At(member)]->Stop(SIGTERM); }
  void Pause(int member = 0) { members_[At(member)]->Pause(); }
  void Continue(int member = 0) { members_[At(member)]->Continue(); }

  // REQUIRES: no member runs. Forgets all that was ever written.
  void LoseData();

  // Which member leads. REQUIRES: a majority runs.
  int Leader();

  // The command line of etcdctl with these words, for all members.
  std::vector<std::string> Command(std::vector<std::string> words) const;

  // What it prints, without the last end of a line.
  std::string Run(const std::vector<std::string>& words) const;

 private:
  static size_t At(int member) { return static_cast<size_t>(member); }
  bool StartAll();

  const TempDir folder_;
  const std::vector<std::string> arguments_;
  std::vector<int> ports_;  // Of the clients.
  std::vector<int> peer_ports_;
  std::vector<std::unique_ptr<ServerProcess>> members_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_ETCD_SERVER_H_

// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/etcd_server.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "tests/servers/server_process.h"

namespace trivet {
namespace {

constexpr char kServes[] = "ready to serve client requests";

}  // namespace

EtcdServer::EtcdServer(int members, std::vector<std::string> arguments)
    : arguments_(std::move(arguments)) {
  for (int i = 0; i < members; ++i) {
    ports_.push_back(FreePort());
    peer_ports_.push_back(FreePort());
  }
  EXPECT_TRUE(StartAll()) << "etcd does not start: " << members_.back()->said();
}

std::string EtcdServer::Program(const std::string& name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no test sets this variable.
  const char* const other = std::getenv("TRIVET_ETCD_FOLDER");
  return (other != nullptr ? other : ServersFolder() + "/usr/bin") + "/" + name;
}

// None serves before most have begun.
bool EtcdServer::StartAll() {
  const std::string scheme = std::find(arguments_.begin(), arguments_.end(),
                                       "--cert-file") == arguments_.end()
                                 ? "http://127.0.0.1:"
                                 : "https://127.0.0.1:";
  std::vector<std::string> cluster;
  for (size_t i = 0; i < ports_.size(); ++i) {
    cluster.push_back(
        absl::StrCat("n", i, "=http://127.0.0.1:", peer_ports_[i]));
  }
  members_.clear();
  for (size_t i = 0; i < ports_.size(); ++i) {
    const std::string name = absl::StrCat("n", i);
    const std::string clients = absl::StrCat(scheme, ports_[i]);
    const std::string peers = absl::StrCat("http://127.0.0.1:", peer_ports_[i]);
    std::vector<std::string> words = {Program("etcd"),
                                      "--name",
                                      name,
                                      "--data-dir",
                                      folder_.Sub(name),
                                      "--listen-client-urls",
                                      clients,
                                      "--advertise-client-urls",
                                      clients,
                                      "--listen-peer-urls",
                                      peers,
                                      "--initial-advertise-peer-urls",
                                      peers,
                                      "--initial-cluster",
                                      absl::StrJoin(cluster, ",")};
    words.insert(words.end(), arguments_.begin(), arguments_.end());
    members_.push_back(std::make_unique<ServerProcess>(std::move(words)));
    if (!members_.back()->Start("starting ")) return false;
  }
  return std::all_of(members_.begin(), members_.end(),
                     [](const auto& member) { return member->Await(kServes); });
}

void EtcdServer::Start(int member) {
  ServerProcess& process = *members_[At(member)];
  EXPECT_TRUE(process.Start(kServes)) << process.said();
}

void EtcdServer::LoseData() {
  for (const auto& entry :
       std::filesystem::directory_iterator(folder_.path())) {
    std::filesystem::remove_all(entry.path());
  }
}

int EtcdServer::Leader() {
  while (true) {
    const std::vector<std::string> lines =
        absl::StrSplit(Run({"endpoint", "status"}), '\n');
    for (size_t i = 0; i < ports_.size(); ++i) {
      for (const std::string& line : lines) {
        const std::vector<std::string> fields = absl::StrSplit(line, ", ");
        if (fields.size() > 4 && fields[4] == "true" &&
            absl::EndsWith(fields[0], absl::StrCat(":", ports_[i]))) {
          return static_cast<int>(i);
        }
      }
    }
  }
}

std::vector<std::string> EtcdServer::Command(
    std::vector<std::string> words) const {
  const std::string endpoints =
      absl::StrCat("127.0.0.1:", absl::StrJoin(ports_, ",127.0.0.1:"));
  std::vector<std::string> command = {Program("etcdctl"), "--endpoints",
                                      endpoints};
  std::move(words.begin(), words.end(), std::back_inserter(command));
  return command;
}

std::string EtcdServer::Run(const std::vector<std::string>& words) const {
  ServerProcess etcdctl(Command(words));
  EXPECT_TRUE(etcdctl.Start(""));
  std::string said = etcdctl.Finish();
  if (!said.empty()) said.pop_back();
  return said;
}

}  // namespace trivet

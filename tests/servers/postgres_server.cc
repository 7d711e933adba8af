// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/postgres_server.h"

#include <signal.h>
#include <sys/shm.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace {

namespace fs = std::filesystem;

// PostgreSQL refuses to run as root: then "nobody" runs it.
uid_t User() { return getuid() == 0 ? 65534 : 0; }

std::string Program(const std::string& name) {
  return ServersFolder() + "/usr/lib/postgresql/15/bin/" + name;
}

void GiveToUser(const std::string& path) {
  if (User() == 0) return;
  EXPECT_EQ(lchown(path.c_str(), User(), User()), 0) << path;
  if (!fs::is_directory(path)) return;
  for (const auto& entry : fs::recursive_directory_iterator(path)) {
    EXPECT_EQ(lchown(entry.path().c_str(), User(), User()), 0);
  }
}

// A database as it is in the beginning. Making one takes far longer than to
// copy it, so the first test that needs one leaves it in the build for all
// others.
const std::string& Template() {
  static const std::string path = [] {
    std::string made = TRIVET_BUILD "/postgres-15";
    if (fs::exists(made)) return made;
    const TempDir folder;
    GiveToUser(folder.path());
    ServerProcess initdb(
        {"/usr/bin/env", "LC_ALL=C", Program("initdb"), "--pgdata",
         folder.Sub("data"), "--auth=trust", "--username=postgres",
         "--encoding=UTF8", "--locale=C", "--wal-segsize=1", "--no-sync",
         "--no-instructions"},
        User());
    EXPECT_TRUE(initdb.Start("Sync to disk skipped")) << initdb.said();
    // It is there whole or not at all; somebody else may be faster.
    const std::string copy = made + "." + std::to_string(getpid());
    std::error_code error;
    fs::copy(folder.Sub("data"), copy, fs::copy_options::recursive);
    fs::rename(copy, made, error);
    if (error) fs::remove_all(copy);
    return made;
  }();
  return path;
}

}  // namespace

PostgresServer::PostgresServer(std::vector<std::string> settings)
    : settings_(std::move(settings)) {
  LoseData();
  Start();
}

void PostgresServer::LoseData() {
  fs::remove_all(Data());
  fs::copy(Template(), Data(), fs::copy_options::recursive);
  GiveToUser(folder_.path());
}

void PostgresServer::Follow(PostgresServer* primary) {
  Kill();
  primary->Kill();
  fs::remove_all(Data());
  fs::copy(primary->Data(), Data(), fs::copy_options::recursive);
  std::ofstream(Data() + "/standby.signal").flush();
  std::ofstream(Data() + "/postgresql.auto.conf")
      << "primary_conninfo = 'host=127.0.0.1 user=postgres port="
      << primary->port() << "'\n";
  GiveToUser(folder_.path());
  primary->Start();
  Start();
}

void PostgresServer::ReplaceWith(PostgresServer* standby) {
  Kill();
  standby->Kill();
  fs::remove_all(Data());
  fs::rename(standby->Data(), Data());
  fs::remove(Data() + "/postgresql.auto.conf");  // It would follow itself.
  Start();
}

void PostgresServer::SetAccess(const std::string& lines) {
  std::ofstream(Data() + "/pg_hba.conf") << lines << "\n";
}

void PostgresServer::Start() {
  if (port_ == 0) port_ = FreePort();
  // It refuses to start while a process of the killed server remains.
  for (int tries = 0; tries < 50; ++tries) {
    std::vector<std::string> words = {
        Program("postgres"), "-D", Data(), "-c", "listen_addresses=127.0.0.1",
        "-c", "port=" + std::to_string(port_), "-c",
        "unix_socket_directories=" + folder_.path(),
        // A killed server would leave a megabyte in /dev/shm.
        "-c", "dynamic_shared_memory_type=mmap",
        // No test takes the power from the machine.
        "-c", "fsync=off"};
    for (const std::string& setting : settings_) {
      words.insert(words.end(), {"-c", setting});
    }
    process_ = std::make_unique<ServerProcess>(std::move(words), User());
    if (process_->Start("ready to accept")) return;
  }
  FAIL() << "PostgreSQL does not start: " << process_->said();
}

std::vector<pid_t> PostgresServer::Children() const {
  const std::string pid = std::to_string(process_->pid());
  std::ifstream file("/proc/" + pid + "/task/" + pid + "/children");
  std::vector<pid_t> children;
  for (pid_t child = 0; file >> child;) children.push_back(child);
  return children;
}

void PostgresServer::Kill() {
  if (process_ == nullptr || !process_->runs()) return;
  process_->Pause();  // Or it would have new ones.
  for (const pid_t child : Children()) kill(child, SIGKILL);
  process_->Kill();
  // What it leaves in the kernel: the seventh line has a key and an id.
  std::ifstream file(Data() + "/postmaster.pid");
  std::string line;
  for (int i = 0; i < 6; ++i) std::getline(file, line);
  int64_t key = 0;
  int id = 0;
  if (file >> key >> id) shmctl(id, IPC_RMID, nullptr);
}

void PostgresServer::KillOne() {
  // The newest one is not of the server's own.
  const std::vector<pid_t> children = Children();
  if (!children.empty()) kill(children.back(), SIGKILL);
}

void PostgresServer::Pause() {
  process_->Pause();
  for (const pid_t child : Children()) kill(child, SIGSTOP);
}

void PostgresServer::Continue() {
  for (const pid_t child : Children()) kill(child, SIGCONT);
  process_->Continue();
}

}  // namespace trivet

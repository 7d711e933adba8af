// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/mysql_server.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/servers/server_process.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace {

namespace fs = std::filesystem;
using Product = MysqlServer::Product;

constexpr char kMysqlUsers[] =
    "CREATE DATABASE shop;\n"
    "CREATE USER app IDENTIFIED BY 'secret';\n"
    "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON shop.* TO app;\n";

std::string MariaDbShare() { return ServersFolder() + "/usr/share/mysql"; }

std::vector<std::string> MysqlCommand(Product product, const TempDir& folder) {
  std::vector<std::string> words =
      product == Product::kMariaDb
          ? std::vector<std::string>{ServersFolder() + "/usr/sbin/mariadbd",
                                     "--no-defaults",
                                     "--lc-messages-dir=" + MariaDbShare(),
                                     "--innodb-log-file-size=16M"}
          : std::vector<std::string>{ServersFolder() + "/conda/bin/mysqld",
                                     "--no-defaults", "--loose-mysqlx=OFF",
                                     "--performance-schema=OFF",
                                     "--innodb-redo-log-capacity=16M"};
  words.insert(words.end(),
               {"--datadir=" + folder.Sub("data"), "--tmpdir=" + folder.path(),
                "--innodb-doublewrite=0", "--innodb-use-native-aio=0"});
  if (getuid() == 0) words.emplace_back("--user=root");
  return words;
}

void InitializeMysql(Product product, const TempDir& folder) {
  fs::create_directory(folder.Sub("data"));
  std::vector<std::string> words = MysqlCommand(product, folder);
  std::ofstream script(folder.Sub("script"));
  if (product == Product::kMariaDb) {
    script << "CREATE DATABASE mysql;\nUSE mysql;\n"
           << std::ifstream(MariaDbShare() + "/mysql_system_tables.sql").rdbuf()
           << std::ifstream(MariaDbShare() + "/mysql_system_tables_data.sql")
                  .rdbuf()
           << "\nFLUSH PRIVILEGES;\n"
           << kMysqlUsers;
    words.emplace_back("--bootstrap");
  } else {
    script << kMysqlUsers << "GRANT XA_RECOVER_ADMIN ON *.* TO app;\n";
    words.insert(words.end(), {"--initialize-insecure",
                               "--init-file=" + folder.Sub("script")});
  }
  script.close();
  words.insert(words.begin(),
               {"/bin/sh", "-c", "\"$@\" <\"$0\" && echo made it",
                folder.Sub("script")});
  ServerProcess initialize(words);
  EXPECT_TRUE(initialize.Start("made it")) << initialize.said();
  fs::remove(folder.Sub("data/auto.cnf"));  // Each copy gets its own UUID.
}

// Copying a new data directory is faster than making one, so the first test
// leaves one in the build for all others.
std::string MysqlTemplate(Product product) {
  std::string made = absl::StrCat(
      TRIVET_BUILD, product == Product::kMariaDb ? "/mariadb" : "/mysql");
  if (fs::exists(made)) return made;
  const TempDir folder;
  InitializeMysql(product, folder);
  const std::string copy = absl::StrCat(made, ".", getpid());
  fs::copy(folder.Sub("data"), copy, fs::copy_options::recursive);
  std::error_code another_was_faster;
  if (!::testing::Test::HasFailure())
    fs::rename(copy, made, another_was_faster);
  fs::remove_all(copy);
  return made;
}

}  // namespace

MysqlServer::MysqlServer(Product product,
                         const std::vector<std::string>& arguments)
    : product_(product) {
  std::vector<std::string> words = MysqlCommand(product, folder_);
  words.insert(words.end(),
               {"--bind-address=127.0.0.1", absl::StrCat("--port=", port_),
                "--socket=" + socket(), absl::StrCat("--server-id=", port_)});
  words.insert(words.end(), arguments.begin(), arguments.end());
  words_ = words;
  process_ = std::make_unique<ServerProcess>(words);
  LoseData();
  Start();
}

std::string MysqlServer::Url(int port) const {
  return absl::StrCat("mysql://app:secret@127.0.0.1:", port == 0 ? port_ : port,
                      "/shop");
}

void MysqlServer::Start() {
  EXPECT_TRUE(process_->Start("ready for connections")) << process_->said();
}

void MysqlServer::CopyDataFrom(const MysqlServer& other) {
  fs::remove_all(folder_.Sub("data"));
  fs::copy(other.folder_.Sub("data"), folder_.Sub("data"),
           fs::copy_options::recursive);
  fs::remove(folder_.Sub("data/auto.cnf"));
}

void MysqlServer::ChangeServerId() {
  server_id_ += 65536;
  std::vector<std::string> words = words_;
  words.push_back(absl::StrCat("--server-id=", server_id_));
  process_ = std::make_unique<ServerProcess>(words);
}

void MysqlServer::LoseData() {
  fs::remove_all(folder_.Sub("data"));
  fs::copy(MysqlTemplate(product_), folder_.Sub("data"),
           fs::copy_options::recursive);
}

}  // namespace trivet

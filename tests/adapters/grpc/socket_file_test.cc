// SPDX-License-Identifier: Apache-2.0
//
// The file of a transport's Unix socket: its mode, and who may replace it.

#include "src/adapters/grpc/socket_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
namespace socket_file_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

GrpcTransportOptions OnSocket(const std::string& path) {
  GrpcTransportOptions options;
  options.listen = "unix:" + path;
  return options;
}

mode_t ModeOf(const std::string& path) {
  struct stat file = {};
  EXPECT_EQ(stat(path.c_str(), &file), 0) << path;
  return file.st_mode & 0777;
}

// Leaves a socket on which nobody listens, as a crash does.
void LeaveSocket(const std::string& path) {
  sockaddr_un name = {AF_UNIX, {}};
  path.copy(name.sun_path, sizeof name.sun_path - 1);
  const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
  EXPECT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&name), sizeof name), 0);
  close(fd);
}

struct SocketFileTest : ::testing::Test {
  std::string ErrorOf(const GrpcTransportOptions& options) const {
    return GrpcTransport::Create(a.executor.get(), options).status().ToString();
  }

  // Uses a new connection, which shows where the file leads now.
  bool Reaches(GrpcSide& b, const std::string& at) const {
    a.net->SetPeer("b", "");
    a.net->SetPeer("b", "unix:" + at);
    return a.Reach(b, at);
  }

  std::vector<std::string> Files() const {
    std::vector<std::string> names;
    for (const auto& file : std::filesystem::directory_iterator(folder.path()))
      names.push_back(file.path().filename());
    return names;
  }

  const TempDir folder;
  const std::string path = folder.Sub("b");
  const GrpcSide a{"a", {}};
};

TEST_F(SocketFileTest, IsPrivateWhateverTheUmask) {
  for (const mode_t mask : {0U, 022U, 0177U, 0277U}) {
    const mode_t before = umask(mask);
    GrpcSide b("b", OnSocket(path));
    EXPECT_EQ(umask(before), mask);
    EXPECT_EQ(ModeOf(path), 0600U);
    EXPECT_TRUE(Reaches(b, path));
  }
}

TEST_F(SocketFileTest, OfAPeerMayNotBeInAFolderThatAnyUserCouldCreate) {
  ASSERT_EQ(chmod(folder.path().c_str(), 01777), 0);
  GrpcTransportOptions options;
  options.peers["b"] = "unix:" + folder.Sub("bank/sockets/b");
  EXPECT_THAT(ErrorOf(options), HasSubstr("any user can have made"));
  ASSERT_EQ(mkdir(folder.Sub("bank").c_str(), 0755), 0);
  EXPECT_EQ(ErrorOf(options), "OK");
}

TEST_F(SocketFileTest, MayNotBeInAFolderThatEveryUserCanWrite) {
  ASSERT_EQ(chmod(folder.path().c_str(), 01777), 0);
  GrpcTransportOptions options = OnSocket(path);
  EXPECT_THAT(ErrorOf(options), HasSubstr("every user can write"));
  options.peers["b"] = std::exchange(options.listen, "");
  EXPECT_THAT(ErrorOf(options), HasSubstr("every user can write"));
  options.allow_plaintext = true;
  EXPECT_EQ(ErrorOf(options), "OK");
}

TEST_F(SocketFileTest, IsOutOfReachUntilItHasItsMode) {
  const mode_t before = umask(0);
  internal::SocketFile file;
  const absl::Status created =
      file.Create(path, 0600, [&](const std::string& address) {
        const std::filesystem::path draft = address.substr(5);
        LeaveSocket(draft);
        EXPECT_EQ(ModeOf(draft.parent_path()), 0700U);
        EXPECT_FALSE(std::filesystem::exists(path));
        return absl::OkStatus();
      });
  umask(before);
  EXPECT_EQ(created, absl::OkStatus());
  EXPECT_EQ(ModeOf(path), 0600U);
}

TEST_F(SocketFileTest, CanAdmitTheGroupOfItsFolder) {
  // Only root can give a folder to a group of which it is no member.
  const gid_t group = geteuid() == 0 ? 65534 : getegid();
  ASSERT_EQ(chown(folder.path().c_str(), geteuid(), group), 0);
  ASSERT_EQ(chmod(folder.path().c_str(), 02750), 0);
  GrpcTransportOptions options = OnSocket(path);
  options.socket_mode = 660;
  EXPECT_THAT(ErrorOf(options), HasSubstr("is 660; it must be an octal mode"));
  options.socket_mode = 0660;
  const GrpcSide b("b", options);
  EXPECT_EQ(ModeOf(path), 0660U);
  struct stat file = {};
  ASSERT_EQ(stat(path.c_str(), &file), 0);
  EXPECT_EQ(file.st_gid, group);
}

TEST_F(SocketFileTest, StaysPrivateWhenTheCertificateIsRenewed) {
  const Certificates pem(
      std::map<std::string, std::string>{{"a", "DNS:a"}, {"b", "DNS:b"}});
  GrpcTransportOptions options = OnLoopback(&pem, "b");
  options.listen = "unix:" + path;
  GrpcSide b("b", options);
  ASSERT_EQ(b.net->ReloadCertificates(), absl::OkStatus());
  EXPECT_EQ(ModeOf(path), 0600U);
  const GrpcSide sender("a", OnLoopback(&pem, "a"));
  sender.net->SetPeer("b", options.listen);
  EXPECT_TRUE(sender.Reach(b, "x"));
}

TEST_F(SocketFileTest, ReplacesWhatACrashHasLeftAndLeavesNothing) {
  LeaveSocket(path);
  std::ofstream(path + ".trivet-lock").close();
  GrpcSide b("b", OnSocket(path));
  EXPECT_TRUE(Reaches(b, path));
  EXPECT_THAT(Files(), ElementsAre("b"));
  b.net->Stop();
  EXPECT_THAT(Files(), IsEmpty());
}

TEST_F(SocketFileTest, ASecondListenerLeavesTheFirstAlone) {
  GrpcSide b("b", OnSocket(path));
  EXPECT_THAT(ErrorOf(OnSocket(path)), HasSubstr("the socket is in use"));
  EXPECT_TRUE(Reaches(b, path));
  EXPECT_THAT(Files(), ElementsAre("b"));
}

TEST_F(SocketFileTest, OfTwoThatStartAtOnceTheSecondIsRefused) {
  const int lock =
      open((path + ".trivet-lock").c_str(), O_RDWR | O_CREAT, 0600);
  ASSERT_EQ(flock(lock, LOCK_EX), 0);
  EXPECT_THAT(ErrorOf(OnSocket(path)), HasSubstr("is starting there"));
  EXPECT_THAT(Files(), ElementsAre("b.trivet-lock"));
  close(lock);
}

TEST_F(SocketFileTest, StopKeepsTheSocketOfASuccessor) {
  const GrpcSide old("b", OnSocket(path));
  std::filesystem::remove(path);
  GrpcSide b("b", OnSocket(path));
  old.net->Stop();
  EXPECT_TRUE(Reaches(b, path));
}

TEST_F(SocketFileTest, ThePathIsNotReadAsAUri) {
  const std::string odd = folder.Sub("50%41 ?#");
  std::filesystem::create_directory(odd);
  GrpcSide b("b", OnSocket(odd + "/%00?"));
  EXPECT_TRUE(Reaches(b, odd + "/%00?"));
  EXPECT_EQ(ModeOf(odd + "/%00?"), 0600U);
}

TEST_F(SocketFileTest, TheLongestPathsWork) {
  std::string deep = folder.Sub("d");
  ASSERT_LE(deep.size(), 97U);
  deep.resize(97, 'd');
  std::filesystem::create_directory(deep);
  GrpcSide b("b", OnSocket(deep + "/123456789"));
  EXPECT_TRUE(Reaches(b, deep + "/123456789"));
  EXPECT_THAT(ErrorOf(OnSocket(deep + "/1234567890")),
              HasSubstr("at most 107 bytes"));
  EXPECT_THAT(ErrorOf(OnSocket(deep + "d/b")), HasSubstr("at most 97 bytes"));
}

TEST_F(SocketFileTest, RefusesAPathThatCannotBeAPrivateSocket) {
  EXPECT_THAT(ErrorOf(OnSocket(std::string(1, '\0') + "abstract")),
              HasSubstr("must be HOST:PORT, or unix:PATH"));
  EXPECT_THAT(ErrorOf(OnSocket(folder.Sub("absent/b"))),
              HasSubstr("No such file or directory; choose a folder"));
  std::ofstream(path) << "data";
  EXPECT_THAT(ErrorOf(OnSocket(path)), HasSubstr("not a socket"));
  EXPECT_EQ(std::filesystem::file_size(path), 4U);
  EXPECT_THAT(Files(), ElementsAre("b"));
}

}  // namespace
}  // namespace socket_file_test
}  // namespace trivet

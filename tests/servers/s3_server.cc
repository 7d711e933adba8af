// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/s3_server.h"

#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/servers/curl_tool.h"
#include "tests/servers/server_process.h"
#include "tests/support/certificates.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace {

std::string CondaProgram(const char* name) {
  return ServersFolder() + "/conda/bin/" + name;
}

}  // namespace

S3Server::S3Server(Product product) : product_(product) {
  std::filesystem::create_directory(folder_.Sub("data"));
  if (product == Product::kMinioWithTls) {
    files_ = std::make_unique<Certificates>(
        std::map<std::string, std::string>{{"server", "IP:127.0.0.1"}});
    std::filesystem::copy(files_->File("server.pem"),
                          folder_.Sub("public.crt"));
    std::filesystem::copy(files_->File("server.key"),
                          folder_.Sub("private.key"));
  }
  process_ = std::make_unique<ServerProcess>(Command());
  Start();
}

std::vector<std::string> S3Server::Command() const {
  std::vector<std::string> words = {"/usr/bin/env", "-i", "-C", folder_.path(),
                                    "HOME=" + folder_.path()};
  const auto add = [&](const std::vector<std::string>& more) {
    words.insert(words.end(), more.begin(), more.end());
  };
  if (product_ == Product::kGarage) {
    const std::string rpc = absl::StrCat("'127.0.0.1:", FreePort(), "'\n");
    std::ofstream(folder_.Sub("config"))
        << "metadata_dir = '" << folder_.Sub("meta") << "'\ndata_dir = '"
        << folder_.Sub("data") << "'\ndb_engine = 'sqlite'\n"
        << "replication_factor = 1\nrpc_secret = '" << kSecret << "'\n"
        << "rpc_bind_addr = " << rpc << "rpc_public_addr = " << rpc
        << "[s3_api]\ns3_region = 'us-east-1'\napi_bind_addr = '127.0.0.1:"
        << port_ << "'\n";
    add({CondaProgram("garage"), "-c", "config", "server"});
  } else if (product_ == Product::kSeaweedFs) {
    add({absl::StrCat("AWS_ACCESS_KEY_ID=", kKey),
         absl::StrCat("AWS_SECRET_ACCESS_KEY=", kSecret), CondaProgram("weed"),
         "server", "-dir=data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
         "-master.telemetry=false", "-master.peers=none",
         "-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3",
         absl::StrCat("-s3.port=", port_), "-s3.port.iceberg=0",
         "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"});
    for (const char* const flag :
         {"-s3.port.grpc=", "-master.port=", "-master.port.grpc=",
          "-volume.port=", "-volume.port.grpc=", "-filer.port=",
          "-filer.port.grpc="})
      words.push_back(absl::StrCat(flag, FreePort()));
  } else {
    add({absl::StrCat("MINIO_ROOT_USER=", kKey),
         absl::StrCat("MINIO_ROOT_PASSWORD=", kSecret), "MINIO_UPDATE=off",
         "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
         "MINIO_KMS_SECRET_KEY=key1:" + std::string(43, 'A') + "=",
         CondaProgram("minio"), "server", "--quiet", "--certs-dir",
         folder_.path(), "--address", absl::StrCat("127.0.0.1:", port_),
         "data"});
  }
  return words;
}

void S3Server::SetUpGarage() const {
  const std::string script = absl::StrCat(
      "g() { ", CondaProgram("garage"), " -c ", folder_.Sub("config"),
      " \"$@\"; }; g layout assign -z a -c 1G \"$(g node id -q | cut -d@ -f1)\""
      " && g layout apply --version 1 && g key import --yes ",
      kKey, " ", kSecret,
      " && g bucket create locks && g bucket allow --read --write locks --key ",
      kKey, " && echo set up");
  ASSERT_TRUE(process_->Await("S3 API server listening")) << process_->said();
  ServerProcess shell({"/bin/sh", "-c", script});
  EXPECT_TRUE(shell.Start("set up")) << shell.said();
}

void S3Server::Start() {
  ASSERT_TRUE(process_->Start(""));
  if (product_ == Product::kGarage) SetUpGarage();
  EXPECT_TRUE(Eventually([&] {
    if (Call("PUT", "/locks/ready", "x").status == 200) return true;
    Call("PUT", "/locks");
    return false;
  })) << process_->said();
}

std::string S3Server::Endpoint(int port) const {
  return absl::StrCat(files_ == nullptr ? "http" : "https",
                      "://127.0.0.1:", port == 0 ? port_ : port);
}

std::string S3Server::Url(int port) const {
  return absl::StrCat("s3://", kKey, ":", kSecret,
                      "@locks/app?endpoint=", Endpoint(port),
                      files_ == nullptr ? "" : "&ca=" + files_->File("ca.pem"));
}

CurlReply S3Server::Call(const std::string& method, const std::string& path,
                         const std::string& body) const {
  return Curl({"-X", method, "--data-binary", body, "--insecure", "--aws-sigv4",
               "aws:amz:us-east-1:s3", "-u", absl::StrCat(kKey, ":", kSecret),
               "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-H",
               "Content-Type: application/octet-stream", Endpoint() + path});
}

CurlReply S3Server::AssumeRole(const std::string& policy) const {
  return Curl({"-d", "Action=AssumeRole&Version=2011-06-15", "--data-urlencode",
               "Policy=" + policy, "--aws-sigv4", "aws:amz:us-east-1:sts", "-u",
               absl::StrCat(kKey, ":", kSecret), Endpoint() + "/"});
}

}  // namespace trivet

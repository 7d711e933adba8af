// SPDX-License-Identifier: Apache-2.0
//
// S3Server: an S3 server with the bucket "locks" on free ports of loopback,
// with telemetry and update checks off. It ends with the test, however that
// ends.

#ifndef TRIVET_TESTS_SERVERS_S3_SERVER_H_
#define TRIVET_TESTS_SERVERS_S3_SERVER_H_

#include <memory>
#include <string>
#include <vector>

#include "tests/servers/curl_tool.h"
#include "tests/servers/server_process.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class S3Server {
 public:
  // Garage ignores conditions. SeaweedFS 4.09 lets two racing writes win.
  enum class Product { kMinio, kMinioWithTls, kGarage, kSeaweedFs };

  static constexpr char kKey[] = "GK000000000000000000000001";
  static constexpr char kSecret[] =
      "5ec5e75ec5e75ec5e75ec5e75ec5e75ec5e75ec5e75ec5e75ec5e75ec5e70001";

  explicit S3Server(Product product = Product::kMinio);

  int port() const { return port_; }
  std::string Endpoint(int port = 0) const;
  std::string Url(int port = 0) const;  // With the credentials, and a query.

  void Start();  // Returns when the bucket can be written.
  void Kill() { process_->Kill(); }
  void Pause() { process_->Pause(); }
  void Continue() { process_->Continue(); }

  // A signed request. `path` starts with the bucket, as in "/locks/x".
  CurlReply Call(const std::string& method, const std::string& path,
                 const std::string& body = "") const;

  // Asks MinIO for temporary credentials that are limited to `policy`.
  CurlReply AssumeRole(const std::string& policy) const;

 private:
  std::vector<std::string> Command() const;
  void SetUpGarage() const;

  const Product product_;
  const TempDir folder_;
  std::unique_ptr<Certificates> files_;
  const int port_ = FreePort();
  std::unique_ptr<ServerProcess> process_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_S3_SERVER_H_

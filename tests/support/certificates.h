// SPDX-License-Identifier: Apache-2.0
//
// Certificates: a private CA and what it has signed, made with the openssl
// tool.

#ifndef TRIVET_TESTS_SUPPORT_CERTIFICATES_H_
#define TRIVET_TESTS_SUPPORT_CERTIFICATES_H_

#include <sched.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"

namespace trivet {

class Certificates {
 public:
  // Makes ca.pem, and NAME.pem and NAME.key for each name. The values are
  // subject alternative names.
  explicit Certificates(std::map<std::string, std::string> subjects =
                            {{"server", "DNS:server.test"},
                             {"client", "DNS:client"}})
      : subjects_(std::move(subjects)) {
    for (const auto& [name, subject] : subjects_) NewKey(name);
    Rotate();
  }

  // Replaces the CA and all certificates, each file atomically. Keys stay.
  void Rotate() const {
    NewKey("ca");
    Issue("ca", {});
    for (const auto& [name, subject] : subjects_) {
      Reissue(name, subject);
    }
  }

  // Makes ca.pem an intermediate CA, whose root is in no file of a client or a
  // server. Its key stays, and so the certificates stay valid.
  void MakeCaIntermediate() const {
    NewKey("root");
    Issue("root", {});
    Issue("ca", {"-CA", File("root.pem"), "-CAkey", File("root.key")});
  }

  // Replaces one certificate.
  void Reissue(const std::string& name, const std::string& subject,
               const std::string& usage = "") const {
    std::vector<std::string> words = {"-CA",     File("ca.pem"),
                                      "-CAkey",  File("ca.key"),
                                      "-addext", "subjectAltName=" + subject,
                                      "-addext", "basicConstraints=CA:FALSE"};
    if (!usage.empty())
      words.insert(words.end(), {"-addext", "extendedKeyUsage=" + usage});
    Issue(name, std::move(words));
  }

  // Replaces one certificate by one that has just expired.
  void Expire(const std::string& name) const {
    OpenSsl({"req", "-new", "-subj", "/O=" + name, "-key", File(name + ".key"),
             "-out", File("request")});
    OpenSsl({"x509", "-req", "-in", File("request"), "-days", "0", "-CA",
             File("ca.pem"), "-CAkey", File("ca.key"), "-out", File("new")});
    std::filesystem::rename(File("new"), File(name + ".pem"));
  }

  std::string File(const std::string& name) const { return folder_.Sub(name); }

  // For the options of a store.
  template <typename Options>
  Options AddTo(Options options) const {
    options.tls = true;
    options.ca_file = File("ca.pem");
    options.cert_file = File("client.pem");
    options.key_file = File("client.key");
    return options;
  }

 private:
  void NewKey(const std::string& name) const {
    OpenSsl({"genpkey", "-algorithm", "EC", "-pkeyopt",
             "ec_paramgen_curve:P-256", "-out", File(name + ".key")});
  }

  void Issue(const std::string& name, std::vector<std::string> words) const {
    words.insert(words.begin(),
                 {"req", "-x509", "-new", "-days", "2", "-subj", "/O=" + name,
                  "-key", File(name + ".key"), "-out", File("new")});
    OpenSsl(std::move(words));
    std::filesystem::rename(File("new"), File(name + ".pem"));
  }

  static void OpenSsl(std::vector<std::string> words) {
    words.insert(words.begin(), "openssl");
    std::vector<char*> argv(words.size() + 1);
    for (size_t i = 0; i < words.size(); ++i) argv[i] = words[i].data();
    pid_t pid = 0;
    ASSERT_EQ(
        posix_spawnp(&pid, argv[0], nullptr, nullptr, argv.data(), environ), 0)
        << "this test needs the openssl tool";
    int status = -1;
    waitpid(pid, &status, 0);
    ASSERT_EQ(status, 0);
  }

  const TempDir folder_;
  const std::map<std::string, std::string> subjects_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_CERTIFICATES_H_

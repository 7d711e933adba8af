// SPDX-License-Identifier: Apache-2.0

#include "src/io/credentials.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#ifdef TRIVET_HAS_OPENSSL
#include <openssl/crypto.h>
#endif

#include <cerrno>
#include <cstddef>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

#ifdef TRIVET_HAS_OPENSSL
// By default, OpenSSL frees its state in exit(). But a store in a static
// variable may still be using TLS then, directly or through libpq or gRPC. Only
// the first initialization of OpenSSL can switch that off, so this one runs
// before the program's own. It is in this file because every network adapter
// links the file.
__attribute__((constructor(200))) void KeepOpenSslDuringExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}
#endif

constexpr size_t kCredentialFileMax = size_t{4} << 20;

absl::Status FileError(const char* option, const std::string& path,
                       const std::string& problem) {
  return absl::InvalidArgumentError(
      absl::StrCat(option, " is ", Quoted(path, 512), ", which ", problem));
}

absl::Status ReadPem(const char* option, const std::string& path,
                     const std::string& block, std::string* pem) {
  if (path.empty()) return absl::OkStatus();
  absl::StatusOr<std::string> text = ReadCredentialFile(option, path);
  if (!text.ok()) return text.status();
  *pem = *std::move(text);
  if (!absl::StrContains(*pem, block + "-----")) {
    return FileError(option, path, "has no " + block + " in PEM format");
  }
  if (block == "PRIVATE KEY" && absl::StrContains(*pem, "ENCRYPTED")) {
    return FileError(option, path,
                     "is encrypted; remove its pass phrase with openssl pkey");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ReadCredentialFile(const char* option,
                                               const std::string& path) {
  if (absl::StrContains(path, "-----BEGIN")) {
    return absl::InvalidArgumentError(
        absl::StrCat(option, " is PEM text; it must be the path of a file"));
  }
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  struct stat info {};
  ssize_t got = fd < 0 ? -1 : fstat(fd, &info);
  std::string text;
  while (S_ISREG(info.st_mode) && text.size() <= kCredentialFileMax) {
    char buffer[16 << 10];
    got = read(fd, buffer, sizeof buffer);
    if (got <= 0) break;
    text.append(buffer, static_cast<size_t>(got));
  }
  const int error = errno;
  if (fd >= 0) close(fd);
  if (got < 0) {
    return FileError(
        option, path,
        "cannot be read: " + std::generic_category().message(error));
  }
  if (!S_ISREG(info.st_mode) || text.size() > kCredentialFileMax) {
    return FileError(option, path, "is not a regular file of at most 4 MiB");
  }
  // MySQL ends the PEM files that it generates with a NUL.
  if (!text.empty() && text.back() == '\0') text.pop_back();
  if (absl::StrContains(text, absl::string_view("\0-----BEGIN", 11))) {
    return FileError(option, path,
                     "joins several of MySQL's own ca.pem files, which cannot "
                     "be told apart; "
                     "give all servers certificates from one authority");
  }
  if (absl::StrContains(text, '\0')) {
    return FileError(option, path,
                     "is UTF-16 or binary; save it as UTF-8 text");
  }
  return std::string(absl::StripPrefix(text, "\xEF\xBB\xBF"));
}

absl::StatusOr<std::string> ReadCredentialLine(const char* option,
                                               const std::string& path) {
  absl::StatusOr<std::string> text = ReadCredentialFile(option, path);
  if (!text.ok()) return text;
  text->erase(text->find_last_not_of("\r\n") + 1);
  if (text->empty() || text->find_first_of("\r\n") != std::string::npos) {
    return FileError(option, path, "must hold exactly one line");
  }
  return text;
}

absl::Status CredentialSource::Check(const std::string& options) const {
  if (!password.empty() + !password_file.empty() +
          (password_function != nullptr) >
      1) {
    return absl::InvalidArgumentError(options +
                                      " has several of password, password_file "
                                      "and password_function; set one");
  }
  absl::Status status;
  if (!password_file.empty())
    status = ReadCredentialLine("password_file", password_file).status();
  if (load_tls != nullptr) status.Update(load_tls().status());
  return WithContext(options, status);
}

absl::StatusOr<Credentials> CredentialSource::Load() const {
  absl::StatusOr<std::string> current = password;
  if (password_function != nullptr) {
    current = password_function();
    if (!current.ok())
      return WithContext("password_function", current.status());
  } else if (!password_file.empty()) {
    current = ReadCredentialLine("password_file", password_file);
    if (!current.ok())
      return absl::UnavailableError(current.status().message());
  }
  if (load_tls == nullptr) return Credentials{*std::move(current), nullptr};
  auto tls = load_tls();
  if (!tls.ok()) return absl::UnavailableError(tls.status().message());
  return Credentials{*std::move(current), *std::move(tls)};
}

absl::Status PemFiles::Check(const std::string& options, bool tls) const {
  if (!tls && !(ca + cert + key).empty()) {
    return absl::InvalidArgumentError(options +
                                      " has a file for TLS, but tls is false");
  }
  if (cert.empty() == key.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      options + " has only one of cert_file and key_file; set both or neither");
}

absl::StatusOr<PemFiles> PemFiles::Read() const {
  PemFiles contents;
  absl::Status status = ReadPem("ca_file", ca, "CERTIFICATE", &contents.ca);
  status.Update(ReadPem("cert_file", cert, "CERTIFICATE", &contents.cert));
  status.Update(ReadPem("key_file", key, "PRIVATE KEY", &contents.key));
  if (!status.ok()) return status;
  return contents;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

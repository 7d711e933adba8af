// SPDX-License-Identifier: Apache-2.0
//
// The password and certificates of a connection. They are loaded again for each
// new connection, so they can change while the process runs.

#ifndef TRIVET_SRC_IO_CREDENTIALS_H_
#define TRIVET_SRC_IO_CREDENTIALS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TlsContext;

struct Credentials {
  std::string password;
  // Null unless trivet itself does the TLS.
  std::shared_ptr<const TlsContext> tls;
};

struct CredentialSource {
  template <typename Options>
  static CredentialSource Of(const Options& options) {
    return {options.password, options.password_file, options.password_function};
  }

  bool has_password() const { return !password.empty() || password_changes(); }
  bool password_changes() const {
    return !password_file.empty() || password_function != nullptr;
  }
  bool may_block() const { return password_changes() || load_tls != nullptr; }

  // Returns kInvalidArgument if several passwords are set, or if a file is
  // unusable. `options` is the struct's name for the message. Does not call the
  // password function.
  absl::Status Check(const std::string& options) const;

  // Returns kUnavailable for an unusable file, because a file that has passed
  // Check may just be in the middle of an update.
  absl::StatusOr<Credentials> Load() const;

  std::string password = {};
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;
  std::function<absl::StatusOr<std::shared_ptr<const TlsContext>>()> load_tls =
      nullptr;
};

// Returns the text of a file of at most 4 MiB, without a byte-order mark.
// Returns kInvalidArgument if the file is unreadable or is not text. The
// message names `option`.
absl::StatusOr<std::string> ReadCredentialFile(const char* option,
                                               const std::string& path);

// Like ReadCredentialFile, for a file that must hold exactly one line. Returns
// that line.
absl::StatusOr<std::string> ReadCredentialLine(const char* option,
                                               const std::string& path);

// The three PEM files of a TLS client: their paths, or their contents.
struct PemFiles {
  template <typename Options>
  static PemFiles Of(const Options& options) {
    return {options.ca_file, options.cert_file, options.key_file};
  }

  // Returns kInvalidArgument if a path is set without `tls`, or if only one of
  // the certificate and the key is set.
  absl::Status Check(const std::string& options, bool tls) const;

  // Returns the files' contents. Returns kInvalidArgument if a file is
  // unreadable or lacks its PEM block, which TLS libraries would report late or
  // unclearly.
  absl::StatusOr<PemFiles> Read() const;

  std::string ca;
  std::string cert;
  std::string key;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_CREDENTIALS_H_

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
  std::shared_ptr<const TlsContext> tls;  // Null: no TLS of trivet's own.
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

  // kInvalidArgument: there are several passwords, or a file is unusable.
  // `options` names the struct in the message. Calls no password function.
  absl::Status Check(const std::string& options) const;

  // A file that is unusable after Check may be in the middle of an update, so
  // that is kUnavailable here.
  absl::StatusOr<Credentials> Load() const;

  std::string password = {};
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;
  std::function<absl::StatusOr<std::shared_ptr<const TlsContext>>()> load_tls =
      nullptr;
};

// Returns the text of a file of at most 4 MiB, without a byte-order mark.
// kInvalidArgument: it is unreadable or not text. The message names `option`.
absl::StatusOr<std::string> ReadCredentialFile(const char* option,
                                               const std::string& path);

// The same for a file that must hold exactly one line, which is returned.
absl::StatusOr<std::string> ReadCredentialLine(const char* option,
                                               const std::string& path);

// The three PEM files of a TLS client: their paths, or their contents.
struct PemFiles {
  template <typename Options>
  static PemFiles Of(const Options& options) {
    return {options.ca_file, options.cert_file, options.key_file};
  }

  // kInvalidArgument: a path is set without `tls`, or half a pair is missing.
  absl::Status Check(const std::string& options, bool tls) const;

  // Returns the contents. kInvalidArgument: a file is unreadable or lacks its
  // PEM block. TLS libraries report that late or unclearly.
  absl::StatusOr<PemFiles> Read() const;

  std::string ca;
  std::string cert;
  std::string key;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_CREDENTIALS_H_

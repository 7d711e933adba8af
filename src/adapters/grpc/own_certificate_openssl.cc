// SPDX-License-Identifier: Apache-2.0

#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/obj_mac.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <ctime>
#include <memory>
#include <set>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/internal/quoted.h"
#include "src/io/credentials.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

template <typename T>
using Owned = std::unique_ptr<T, void (*)(T*)>;
using Chain = STACK_OF(X509);

Owned<BIO> ReaderOf(const std::string& pem) {
  return {BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())),
          BIO_free_all};
}

// The default callback asks for a pass phrase at the terminal.
int NoPassPhrase(char*, int, int, void*) { return 0; }

// Stops at the first damaged certificate.
Owned<Chain> ParseCertificates(const std::string& pem) {
  Owned<Chain> chain(sk_X509_new_null(),
                     [](Chain* all) { sk_X509_pop_free(all, X509_free); });
  const Owned<BIO> reader = ReaderOf(pem);
  while (X509* const next = PEM_read_bio_X509_AUX(reader.get(), nullptr,
                                                  NoPassPhrase, nullptr)) {
    if (sk_X509_push(chain.get(), next) == 0) X509_free(next);
  }
  return chain;
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm fields = {};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return absl::InfinitePast();
  return absl::FromTM(fields, absl::UTCTimeZone());
}

std::string TextOf(const ASN1_TIME* time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", TimeOf(time),
                          absl::UTCTimeZone());
}

std::string NameOf(const X509* certificate) {
  std::array<char, 256> name = {};
  X509_NAME_oneline(X509_get_subject_name(certificate), name.data(),
                    static_cast<int>(name.size()));
  return Quoted(name.data(), name.size());
}

// `subject` precedes the verb in the message.
absl::Status CheckValidNow(const X509* certificate, const char* subject) {
  const ASN1_TIME* const from = X509_get0_notBefore(certificate);
  const ASN1_TIME* const until = X509_get0_notAfter(certificate);
  if (X509_cmp_current_time(until) <= 0) {
    return absl::InvalidArgumentError(
        absl::StrCat(subject, "expired at ", TextOf(until), "; renew it"));
  }
  if (X509_cmp_current_time(from) >= 0) {
    return absl::InvalidArgumentError(
        absl::StrCat(subject, "is not valid before ", TextOf(from),
                     "; check this machine's clock"));
  }
  return absl::OkStatus();
}

std::set<std::string> DnsNamesOf(const X509* certificate) {
  const Owned<GENERAL_NAMES> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(
          certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::set<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(all.get(), i);
    if (name->type != GEN_DNS) continue;
    names.insert(absl::AsciiStrToLower(std::string(
        reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
        static_cast<size_t>(ASN1_STRING_length(name->d.dNSName)))));
  }
  return names;
}

// Sets `untrusted` and `expiry`. Only the issuers that verification chooses
// count, because a bundle may also hold expired ones.
absl::Status InspectIssuers(Chain* presented, const Chain* authorities,
                            OwnCertificate* own) {
  const Owned<X509_STORE> store(X509_STORE_new(), X509_STORE_free);
  const Owned<X509_STORE_CTX> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  if (store == nullptr || check == nullptr ||
      X509_STORE_CTX_init(check.get(), store.get(), sk_X509_value(presented, 0),
                          presented) != 1) {
    return absl::ResourceExhaustedError("cannot be inspected: out of memory");
  }
  for (int i = 0; i < sk_X509_num(authorities); ++i) {
    X509_STORE_add_cert(store.get(), sk_X509_value(authorities, i));
  }
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
  if (X509_verify_cert(check.get()) != 1) {
    own->untrusted =
        X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
  }
  const Chain* const chain = X509_STORE_CTX_get0_chain(check.get());
  absl::Status status;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const X509* const link = sk_X509_value(chain, i);
    own->expiry = std::min(own->expiry, TimeOf(X509_get0_notAfter(link)));
    const absl::Status valid =
        CheckValidNow(link, i == 0 ? "" : "has an issuer that ");
    status.Update(valid.ok() || i == 0
                      ? valid
                      : absl::InvalidArgumentError(absl::StrCat(
                            valid.message(), ". That is the authority ",
                            NameOf(link), ", usually in the ca file")));
  }
  return status;
}

}  // namespace

absl::StatusOr<OwnCertificate> OwnCertificate::Inspect(
    const PemFiles& contents) {
  // A transport in a static variable still uses OpenSSL during exit().
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  // The host's own OpenSSL calls share this thread's error queue.
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const Owned<Chain> presented = ParseCertificates(contents.cert);
  const Owned<Chain> authorities = ParseCertificates(contents.ca);
  if (sk_X509_num(presented.get()) <= 0) {
    return absl::InvalidArgumentError("is damaged; copy the file again");
  }
  if (sk_X509_num(authorities.get()) <= 0) {
    return absl::InvalidArgumentError(
        "comes with a damaged ca file; copy that file again");
  }
  X509* const leaf = sk_X509_value(presented.get(), 0);
  const Owned<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(ReaderOf(contents.key).get(), nullptr,
                              NoPassPhrase, nullptr),
      EVP_PKEY_free);
  if (key == nullptr || X509_check_private_key(leaf, key.get()) != 1) {
    return absl::InvalidArgumentError(
        "comes with a damaged or foreign key; check that the key matches the "
        "certificate");
  }
  OwnCertificate own{contents, DnsNamesOf(leaf)};
  own.for_clients = X509_check_purpose(leaf, X509_PURPOSE_SSL_CLIENT, 0) == 1;
  own.for_servers = X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) == 1;
  absl::Status status =
      InspectIssuers(presented.get(), authorities.get(), &own);
  if (!status.ok()) return status;
  return own;
}

bool OwnCertificate::HasExpired() const {
  if (expiry == absl::InfiniteFuture()) return false;
  const Owned<ASN1_TIME> until(ASN1_TIME_set(nullptr, absl::ToTimeT(expiry)),
                               ASN1_TIME_free);
  return until == nullptr || X509_cmp_current_time(until.get()) <= 0;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

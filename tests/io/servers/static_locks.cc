// SPDX-License-Identifier: Apache-2.0
//
// static_locks URL: uses OpenSSL, and then works under a lock until SIGTERM.
// Its Locks and its worker are static, so exit() destroys them.

#include <openssl/ssl.h>
#include <signal.h>

#include <iostream>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/parts/locks/locks.h"

namespace {

struct Statics {
  ~Statics() {
    worker.reset();
    locks.reset();
    SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    if (context != nullptr) std::cout << "destroyed everything\n" << std::flush;
    SSL_CTX_free(context);
  }

  std::unique_ptr<trivet::Locks> locks;
  std::unique_ptr<trivet::LockedWorker> worker;
} statics;

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  SSL_CTX_free(SSL_CTX_new(TLS_client_method()));  // As an HTTP client does.
  statics.locks = trivet::Locks::Open(argv[1]).value();

  // Too late for any thread that has inherited the mask.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  statics.worker = std::make_unique<trivet::LockedWorker>(
      statics.locks.get(), "job", [](const trivet::HeldLock& held) {
        std::cout << "working\n" << std::flush;
        held.SleepFor(absl::Hours(1));
        return absl::OkStatus();
      });
  int number = 0;
  return sigwait(&signals, &number);
}

// SPDX-License-Identifier: Apache-2.0
#include <memory>

#include "absl/status/status.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

int main() {
  const auto locks =
      trivet::Locks::Open(std::unique_ptr<trivet::LockBackend>());
  return absl::IsInvalidArgument(locks.status()) ? 0 : 1;
}

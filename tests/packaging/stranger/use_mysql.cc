// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_lock_backend.h"
#include "trivet/adapters/mysql/mysql_options.h"

int main() {
  trivet::MysqlOptions options;
  if (trivet::MysqlLockBackend::Open(options).ok()) return 1;
  options.database = "shop";
  return trivet::MysqlLockBackend::Open(options).ok() ? 0 : 1;
}

// SPDX-License-Identifier: Apache-2.0
#include "boost/asio/io_context.hpp"
#include "trivet/adapters/asio/asio_executor.h"

// NOLINTNEXTLINE(bugprone-exception-escape): an exception fails the test.
int main() {
  boost::asio::io_context io;
  const auto executor = trivet::AsioExecutor::Create(io);
  if (!executor.ok()) return 1;
  (*executor)->Post([] {});
  return io.run() == 1 ? 0 : 1;
}

// SPDX-License-Identifier: Apache-2.0
//
// URLs of lock backends, any text, some round a password: an error is one of
// the argument, and shows no password, however the URL is misspelt.

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/backends/backend_url.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace trivet {
namespace {

constexpr char kPassword[] = "geheimnis";

void Run(const std::string& text, bool has_password) {
  const absl::StatusOr<StoreUrl> url = internal::ParseBackendUrl(text);
  if (url.ok()) {
    FUZZ_CHECK(!url->scheme.empty());
    FUZZ_CHECK(url->port.find_first_not_of("0123456789") == std::string::npos ||
               url->servers.find(',') != std::string::npos);
    return;
  }
  FUZZ_CHECK(absl::IsInvalidArgument(url.status()));
  FUZZ_CHECK(!has_password ||
             url.status().message().find(kPassword) == std::string::npos);
}

}  // namespace
}  // namespace trivet

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::Input input(data, size);
  if (!input.OneIn(2)) {
    trivet::Run(input.Rest(), /*has_password=*/false);
    return 0;
  }
  const std::string between = input.Text(input.Below(8));
  trivet::Run("redis://me:" + between + trivet::kPassword + input.Rest() + "@h",
              /*has_password=*/true);
  return 0;
}

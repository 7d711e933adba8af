// SPDX-License-Identifier: Apache-2.0

#include "src/lock/jobs/job_names.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string JobPlaceName(std::string_view lock, absl::Duration period,
                         size_t place) {
  return absl::StrCat(Sv(lock), kJobInfix, absl::ToInt64Seconds(period), "s.",
                      place);
}

std::optional<JobPlace> ParseJobPlace(std::string_view name) {
  const size_t infix = name.rfind(kJobInfix);
  if (infix == name.npos) return std::nullopt;
  const std::pair<std::string, std::string> rest =
      absl::StrSplit(Sv(name.substr(infix + std::size(kJobInfix) - 1)), "s.");
  int64_t seconds = 0;
  size_t place = 0;
  if (!absl::SimpleAtoi(rest.first, &seconds) ||
      !absl::SimpleAtoi(rest.second, &place) ||
      place >= kRecordPlaces + kNotePlaces ||
      name !=
          JobPlaceName(name.substr(0, infix), absl::Seconds(seconds), place))
    return std::nullopt;
  return JobPlace{std::string(name.substr(0, infix)), absl::Seconds(seconds),
                  place};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

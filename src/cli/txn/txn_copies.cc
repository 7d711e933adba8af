// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_copies.h"

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_source.h"
#include "src/parts/roles/role_format.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

std::optional<Original> OriginalOf(const TxnSources& sources,
                                   internal::ResourceData* data) {
  const absl::StatusOr<Resource::Identity> identity = data->Identify();
  if (!identity.ok() || !data->is_exclusive()) return std::nullopt;
  for (const auto& source : sources) {
    if (source->log() == nullptr ||
        source->log()->name() != data->participant())
      continue;
    const internal::Home home = internal::DecodeHome(source->log()->ReadHome())
                                    .value_or(internal::Home());
    std::error_code unknown;
    if (home.data_id == identity->id && absl::StartsWith(home.data, "/") &&
        !std::filesystem::equivalent(home.data, data->place(), unknown))
      return Original{home.data, std::filesystem::exists(home.data, unknown)};
  }
  return std::nullopt;
}

std::string DescribeCopy(const internal::ResourceData& data,
                         const Original& original) {
  return absl::StrCat(
      Shown(data.place()), original.is_here ? " is" : " may be", " a copy of ",
      Shown(original.path), ", on which ", Brief(data.participant()),
      " ran last; ",
      original.is_here
          ? "name that file, or rename it if the copy has replaced it"
          : "unless it has replaced that file, its losses are not real");
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

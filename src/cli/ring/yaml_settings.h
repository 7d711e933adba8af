// SPDX-License-Identifier: Apache-2.0
//
// Reads YAML of the only shape that twemproxy accepts:
//
//   section:
//     name: value
//     name: [value, value]

#ifndef TRIVET_SRC_CLI_RING_YAML_SETTINGS_H_
#define TRIVET_SRC_CLI_RING_YAML_SETTINGS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "src/cli/ring/member_list.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct YamlText {
  std::string text;
  size_t offset = 0;
};
struct YamlSetting {
  YamlText name;
  std::vector<YamlText> values;
};
struct YamlSection {
  YamlText name;
  std::vector<YamlSetting> settings;
};

// `members` locates the errors. They quote no value, which may be a password.
absl::StatusOr<std::vector<YamlSection>> ReadYamlSections(
    std::string_view text, const MemberList& members);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_YAML_SETTINGS_H_

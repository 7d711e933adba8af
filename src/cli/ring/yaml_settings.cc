// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/yaml_settings.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/text.h"

#ifdef TRIVET_CLI_YAML
#include <yaml.h>
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

#ifdef TRIVET_CLI_YAML
namespace {

class YamlEvents {
 public:
  YamlEvents(std::string_view text, const MemberList& members)
      : members_(members) {
    for (size_t at = 0; at < text.size(); ++at) {
      if (text[at] == '\n') line_starts_.push_back(at + 1);
    }
    yaml_parser_initialize(&parser_);
    yaml_parser_set_input_string(
        &parser_, reinterpret_cast<const unsigned char*>(text.data()),
        text.size());
    Advance();
  }
  ~YamlEvents() { yaml_parser_delete(&parser_); }
  YamlEvents(const YamlEvents&) = delete;
  YamlEvents& operator=(const YamlEvents&) = delete;

  // Consumes the next event if it has this type.
  bool Take(yaml_event_type_t type, YamlText* into = nullptr) {
    if (!status_.ok() || type_ != type) return false;
    if (into != nullptr) *into = std::move(next_);
    Advance();
    return true;
  }
  void Expect(yaml_event_type_t type, const char* what) {
    if (!Take(type))
      Fail(next_.offset,
           absl::StrCat(
               type_ == YAML_ALIAS_EVENT ? "twemproxy has no aliases; " : "",
               "expected ", what));
  }
  void Fail(size_t offset, const std::string& why) {
    status_.Update(members_.Reject(offset, why));
  }
  const absl::Status& status() const { return status_; }

 private:
  size_t OffsetOf(const yaml_mark_t& mark) const {
    return line_starts_[std::min(mark.line, line_starts_.size() - 1)] +
           mark.column;
  }

  void Advance() {
    yaml_event_t event;
    if (yaml_parser_parse(&parser_, &event) == 0) {
      return Fail(
          parser_.error == YAML_READER_ERROR ? parser_.problem_offset
                                             : OffsetOf(parser_.problem_mark),
          absl::StrCat("invalid YAML: ",
                       parser_.problem == nullptr ? "" : parser_.problem));
    }
    type_ = event.type;
    next_ = {"", OffsetOf(event.start_mark)};
    if (type_ == YAML_SCALAR_EVENT) {
      next_.text.assign(reinterpret_cast<const char*>(event.data.scalar.value),
                        event.data.scalar.length);
    }
    yaml_event_delete(&event);
  }

  const MemberList& members_;
  std::vector<size_t> line_starts_ = {0};
  yaml_parser_t parser_ = {};
  yaml_event_type_t type_ = YAML_NO_EVENT;
  YamlText next_;
  absl::Status status_;
};

void ReadSettings(YamlEvents& events, std::vector<YamlSetting>* settings) {
  constexpr size_t kSettingsMax = 100;
  events.Expect(YAML_MAPPING_START_EVENT, "the settings of a twemproxy pool");
  for (YamlText name; events.Take(YAML_SCALAR_EVENT, &name);) {
    for (const YamlSetting& earlier : *settings) {
      if (earlier.name.text == name.text)
        events.Fail(name.offset, "the pool has " + Brief(name.text) + " twice");
    }
    if (settings->size() == kSettingsMax)
      events.Fail(name.offset, absl::StrCat("the pool has over ", kSettingsMax,
                                            " settings"));
    YamlSetting& setting = settings->emplace_back(YamlSetting{name, {}});
    YamlText value;
    if (events.Take(YAML_SCALAR_EVENT, &value)) {
      if (!value.text.empty()) setting.values.push_back(value);
      continue;
    }
    events.Expect(YAML_SEQUENCE_START_EVENT,
                  "a value or a list; a hash_tag needs quotes");
    while (events.Take(YAML_SCALAR_EVENT, &value))
      setting.values.push_back(value);
    events.Expect(YAML_SEQUENCE_END_EVENT,
                  "a server, as 'HOST:PORT:WEIGHT [NAME]'");
  }
  events.Expect(YAML_MAPPING_END_EVENT, "the name of a setting");
}

}  // namespace

absl::StatusOr<std::vector<YamlSection>> ReadYamlSections(
    std::string_view text, const MemberList& members) {
  YamlEvents events(text, members);
  std::vector<YamlSection> sections;
  events.Take(YAML_STREAM_START_EVENT);
  events.Take(YAML_DOCUMENT_START_EVENT);
  events.Expect(YAML_MAPPING_START_EVENT, "the name of a twemproxy pool");
  for (YamlText name; events.Take(YAML_SCALAR_EVENT, &name);)
    ReadSettings(events,
                 &sections.emplace_back(YamlSection{name, {}}).settings);
  events.Expect(YAML_MAPPING_END_EVENT, "the name of a twemproxy pool");
  events.Take(YAML_DOCUMENT_END_EVENT);
  events.Expect(YAML_STREAM_END_EVENT,
                "the end of the file, after one document");
  if (!events.status().ok()) return events.status();
  return sections;
}
#else
absl::StatusOr<std::vector<YamlSection>> ReadYamlSections(std::string_view,
                                                          const MemberList&) {
  return absl::UnimplementedError(
      "this trivet was built without libyaml (Debian: libyaml-dev), so it "
      "reads only "
      "the lines below \"servers:\" of a twemproxy pool");
}
#endif

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

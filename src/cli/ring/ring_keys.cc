// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_keys.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/cli/json_text.h"
#include "src/cli/text.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/hash_tag.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

KeyPrinter::KeyPrinter(const HashRing& before,
                       const std::optional<HashRing>& after,
                       const KeyFormat& format, std::ostream& out)
    : format_(format), before_(WithIds(before)), out_(out) {
  if (after.has_value()) after_ = WithIds(*after);
  const size_t most = std::max(before.nodes().size(),
                               after.has_value() ? after->nodes().size() : 0);
  nodes_.resize(std::min(format_.replicas, most));
  if (format_.json) {
    Json fields;
    fields["fingerprint"] = JsonHex(before.Fingerprint());
    if (after.has_value())
      fields["fingerprint_after"] = JsonHex(after->Fingerprint());
    std::string text = fields.dump();
    text.back() = ',';
    out_ << text << "\n\"keys\":[";
  }
}

void KeyPrinter::Print(std::string_view key) {
  line_.clear();
  if (format_.json) {
    absl::StrAppend(&line_, first_ ? "\n" : ",\n", R"({"key":)", Printed(key));
    AppendNodes(R"(,"nodes":[)", before_, key);
    if (after_.has_value()) AppendNodes(R"(],"nodes_after":[)", *after_, key);
    line_ += "]}";
  } else {
    line_ += Printed(key);
    AppendNodes(" -> ", before_, key);
    if (after_.has_value()) AppendNodes(" => ", *after_, key);
    line_ += '\n';
  }
  out_ << line_;
  first_ = false;
}

void KeyPrinter::End() {
  if (format_.json) out_ << "\n]}\n";
}

std::string KeyPrinter::Printed(std::string_view bytes) const {
  return format_.json ? JsonText(bytes).dump() : Shown(bytes);
}

KeyPrinter::PrintedRing KeyPrinter::WithIds(const HashRing& ring) const {
  PrintedRing printed = {ring, {}};
  for (const RingNode& node : ring.nodes())
    printed.ids.push_back(Printed(node.id));
  return printed;
}

void KeyPrinter::AppendNodes(const char* prefix, const PrintedRing& printed,
                             std::string_view key) {
  const std::string& tag = format_.hash_tag;
  if (!tag.empty()) key = HashTagOf(key, tag[0], tag[1]);
  const HashRing& ring = printed.ring;
  const HashRing::NodeSpan into = absl::MakeSpan(nodes_);
  const auto nodes = format_.zones ? ring.PreferZones(key, into)
                                   : ring.PreferenceList(key, into);
  line_ += prefix;
  for (const RingNode* node : nodes) {
    if (node != nodes.front()) line_ += format_.json ? ',' : ' ';
    line_ += printed.ids[static_cast<size_t>(node - ring.nodes().data())];
  }
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Reads members from lines: plain ones, tables with a heading, and the lists
// that other programs' configuration files have.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/member_row.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr char kLineForm[] =
    "write one member per line, as 'id [weight [zone]]', and start other lines "
    "with '#'; or use JSON, which takes any id literally";

enum Column { kIdColumn, kWeightColumn, kZoneColumn, kOtherColumn };

std::optional<Column> ColumnNamed(const std::string& heading) {
  const std::string name = absl::AsciiStrToLower(heading);
  for (const char* const id : {"id", "name", "node", "host", "hostname",
                               "server", "member", "address"}) {
    if (name == id || name == absl::StrCat(id, "s")) return kIdColumn;
  }
  if (name == "weight") return kWeightColumn;
  if (name == "zone") return kZoneColumn;
  return std::nullopt;
}

bool IsColumnName(const std::string& text) {
  return ColumnNamed(text).has_value();
}

// "HOST:PORT" or "[ADDRESS]:PORT". A bare IPv6 address is neither.
bool IsHostAndPort(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == text.npos || colon == 0) return false;
  const uint32_t port = NumberOf(text.substr(colon + 1)).value_or(0);
  return port > 0 && port <= 65535 &&
         (text.find(':') == colon ||
          (text[0] == '[' && text[colon - 1] == ']'));
}

// The "---" of a Markdown table or of YAML, or Excel's "sep=;".
bool IsDecoration(std::string_view line) {
  return (absl::StrContains(internal::Sv(line), "---") &&
          line.find_first_not_of("-:|+ \t") == line.npos) ||
         (line.size() == 5 && line.substr(0, 4) == "sep=");
}

absl::Status AmbiguousLine(const std::string& cause) {
  return absl::InvalidArgumentError(absl::StrCat(cause, "; ", kLineForm));
}

// Returns a warning if the node looks like a mistake in the file, or null.
const char* NodeWarning(const RingNode& node, bool is_first) {
  const std::string text = node.id + node.zone;
  if (!IsUtf8(text)) return "is not UTF-8";
  if (HasInvisibleCharacter(text)) return "has an invisible character";
  if (node.id.find_first_of(" \"=*<{(") != node.id.npos || text.back() == '.') {
    return "has stray blanks or punctuation";
  }
  if (absl::EqualsIgnoreCase(node.id, "total")) return "looks like a sum";
  if (is_first && node == RingNode{node.id, 1, ""} && IsColumnName(node.id)) {
    return "looks like a heading";
  }
  return nullptr;
}

class LineReader {
 public:
  explicit LineReader(MemberList* members) : members_(*members) {}

  // `offset` is that of the line's first word.
  absl::Status Read(std::string_view line, size_t offset) {
    absl::StatusOr<std::vector<RingNode>> nodes = NodesOf(line, offset);
    if (!nodes.ok()) {
      return members_.Reject(offset, std::string(nodes.status().message()));
    }
    for (RingNode& node : *nodes) {
      absl::Status added = members_.Add(std::move(node), offset);
      if (!added.ok()) return added;
      const RingNode& last = members_.file.nodes.back();
      const std::string& zone =
          zones_.emplace(absl::AsciiStrToLower(last.zone), last.zone)
              .first->second;
      if (zone != last.zone) {
        members_.Note(offset, "zones",
                      absl::StrCat(Brief(zone), " and ", Brief(last.zone),
                                   " are two zones"));
      }
      if (const char* const warning =
              NodeWarning(last, members_.file.nodes.size() == 1)) {
        members_.Note(offset, warning,
                      absl::StrCat("node ", Brief(last.id), " ", warning,
                                   ", but is taken as it is; ", kLineForm));
      }
    }
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<std::vector<RingNode>> NodesOf(std::string_view line,
                                                size_t offset) {
    std::vector<RingNode> nodes;
    absl::StatusOr<MemberRow> row = SplitRow(line, tabs_separate_);
    if (!row.ok()) return AmbiguousLine(std::string(row.status().message()));
    const std::vector<std::string>& fields = row->fields;
    if (fields.empty() && row->is_plain) return nodes;
    if (fields.empty() || IsDecoration(line)) {
      members_.Note(offset, "skipped", "skipped " + Brief(line));
      return nodes;
    }
    if (IsHeading(fields)) {
      absl::Status read = ReadHeading(fields, offset);
      if (!read.ok()) return read;
      tabs_separate_ = row->separator == ' ' &&
                       std::count(line.begin(), line.end(), '\t') + 1 ==
                           static_cast<ptrdiff_t>(fields.size());
      members_.Note(offset, "form",
                    "read " + Brief(line) + " as a table's heading");
      return nodes;
    }
    if (!has_heading_ && fields.size() > 1 &&
        std::all_of(fields.begin(), fields.end(), IsHostAndPort)) {
      for (const std::string& id : fields) nodes.push_back({id, 1, ""});
      members_.Note(
          offset, "list",
          absl::StrCat("read ", Brief(line), " as ", nodes.size(), " nodes"));
      return nodes;
    }
    const bool split = SplitWeight(&*row);
    absl::StatusOr<RingNode> node = NodeOf(*row, line);
    if (!node.ok()) return node.status();
    if (split || !row->is_plain) {
      members_.Note(offset, split ? "weight" : "form",
                    absl::StrCat("read ", Brief(line), " as node ",
                                 Brief(node->id), " with weight ", node->weight,
                                 "; JSON takes any id literally"));
    }
    nodes.push_back(*std::move(node));
    return nodes;
  }

  // A heading has a known column name, and no weight in its second field.
  bool IsHeading(const std::vector<std::string>& fields) const {
    return !has_heading_ && fields.size() > 1 &&
           !WeightOf(fields[1]).has_value() &&
           std::any_of(fields.begin(), fields.end(), IsColumnName);
  }

  absl::Status ReadHeading(const std::vector<std::string>& names,
                           size_t offset) {
    if (!members_.file.nodes.empty()) {
      return AmbiguousLine("a heading must be the first line");
    }
    columns_.clear();
    const auto known = std::count_if(names.begin(), names.end(), IsColumnName);
    for (const std::string& name : names) {
      const Column column = ColumnNamed(name).value_or(kOtherColumn);
      // A port may be meant as a part of the id.
      const bool unclear =
          column == kOtherColumn
              ? known < 2 || absl::EqualsIgnoreCase(name, "port")
              : HasColumn(column);
      if (unclear) {
        return AmbiguousLine(
            "a heading names the columns id, weight and zone, once each, but "
            "this one has " +
            Brief(name));
      }
      if (column == kOtherColumn) {
        members_.Note(offset, "column",
                      "ignored all columns but id, weight and zone, such as " +
                          Brief(name));
      }
      columns_.push_back(column);
    }
    has_heading_ = true;
    return HasColumn(kIdColumn)
               ? absl::OkStatus()
               : AmbiguousLine("the heading has no column \"id\"");
  }

  bool HasColumn(Column column) const {
    return std::count(columns_.begin(), columns_.end(), column) > 0;
  }

  // Turns twemproxy's HOST:PORT:WEIGHT into two fields.
  bool SplitWeight(MemberRow* row) const {
    if (has_heading_ || row->fields.size() != 1) return false;
    const std::string word = row->fields[0];
    const size_t colon = word.rfind(':');
    if (colon == word.npos || !IsHostAndPort(word.substr(0, colon)) ||
        !NumberOf(word.substr(colon + 1)).has_value()) {
      return false;
    }
    row->fields = {word.substr(0, colon), word.substr(colon + 1)};
    return true;
  }

  absl::StatusOr<RingNode> NodeOf(const MemberRow& row,
                                  std::string_view line) const {
    const std::vector<std::string>& fields = row.fields;
    const std::string& first = fields[0];
    if (fields.size() > columns_.size()) {
      return AmbiguousLine(absl::StrCat(Brief(line), " has ", fields.size(),
                                        " fields, and the limit is ",
                                        columns_.size()));
    }
    if (!has_heading_ && row.separator != ' ' && NumberOf(first).has_value()) {
      return AmbiguousLine(Brief(line) + " may be one node or a list of nodes");
    }
    if (fields.size() == 1 && !row.has_quotes &&
        (IsSectionName(first) || first.find(':') == first.size() - 1)) {
      return AmbiguousLine(Brief(first) + " is a section heading");
    }
    RingNode node;
    for (size_t i = 0; i < fields.size(); ++i) {
      if (columns_[i] == kIdColumn) node.id = fields[i];
      if (columns_[i] == kZoneColumn) node.zone = fields[i];
      if (columns_[i] != kWeightColumn || fields[i].empty()) continue;
      const absl::Status read = SetWeight(fields[i], &node);
      if (!read.ok()) return AmbiguousLine(std::string(read.message()));
    }
    return node;
  }

  MemberList& members_;
  std::map<std::string, std::string> zones_;  // By lower-case spelling.
  bool has_heading_ = false;
  bool tabs_separate_ = false;
  std::vector<Column> columns_ = {kIdColumn, kWeightColumn, kZoneColumn};
};

}  // namespace

bool IsSectionName(std::string_view line) {
  return line.size() > 2 && line[0] == '[' &&
         absl::ascii_isalpha(static_cast<unsigned char>(line[1])) &&
         line.find_first_of(":]") == line.size() - 1;
}

absl::Status ParseMemberLines(std::string_view text, MemberList* members) {
  LineReader reader(members);
  for (size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
    end = std::min(text.find('\n', begin), text.size());
    std::string_view line = text.substr(begin, end - begin);
    if (!line.empty() && line.back() == '\r') line.remove_suffix(1);
    for (size_t i = 0; i < line.size(); ++i) {
      if (line[i] == '\t' ||
          !absl::ascii_iscntrl(static_cast<unsigned char>(line[i]))) {
        continue;
      }
      return members->Reject(
          begin + i,
          absl::StrCat("control character ", Brief(line.substr(i, 1)),
                       "; use JSON for an id that contains one"));
    }
    const size_t indent = line.find_first_not_of(" \t");
    if (indent == line.npos) continue;
    if (line.substr(indent, 3) == "```") {
      return members->Reject(
          begin,
          "a Markdown code fence; keep only the text between the fences");
    }
    absl::Status status = reader.Read(line, begin + indent);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

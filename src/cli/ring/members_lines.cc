// SPDX-License-Identifier: Apache-2.0
//
// Reads members from lines: plain ones, tables with a heading, and the lists
// that other programs' configuration files have.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/member_row.h"
#include "src/cli/ring/node_checker.h"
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

bool IsColumnName(const std::string& text) {
  return ColumnNamed(text).has_value();
}

// Returns nullopt if the line has no tabs, or if they only align the columns
// or a comment.
std::optional<MemberRow> TabSeparatedHeading(std::string_view line) {
  if (line.find('\t') == line.npos || line.find("\t#") != line.npos)
    return std::nullopt;
  absl::StatusOr<MemberRow> row = SplitRow(line, '\t');
  if (!row.ok() || row->separator != '\t' ||
      absl::c_linear_search(row->fields, "") ||
      absl::c_count_if(row->fields, IsColumnName) < 2) {
    return std::nullopt;
  }
  return *std::move(row);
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

// Whether `word` is twemproxy's HOST:PORT:WEIGHT, or in a list its PATH:WEIGHT.
bool IsTwemproxyServer(std::string_view word, bool in_list) {
  const size_t colon = word.rfind(':');
  return colon != word.npos && NumberOf(word.substr(colon + 1)).has_value() &&
         (IsHostAndPort(word.substr(0, colon)) || (in_list && word[0] == '/'));
}

// Only twemproxy's list of servers may have dashes.
// REQUIRES: `row` has a field.
bool HasBullet(const MemberRow& row) {
  const std::string word = row.fields[0].substr(0, row.fields[0].find(' '));
  if (row.has_dash) return !IsTwemproxyServer(word, /*in_list=*/true);
  return !row.has_quotes && (word == "*" || absl::StartsWith(word, "\u2022"));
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
    }
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<std::vector<RingNode>> NodesOf(std::string_view line,
                                                size_t offset) {
    std::vector<RingNode> nodes;
    absl::StatusOr<MemberRow> row = SplitRow(line, table_separator_);
    if (!row.ok()) return AmbiguousLine(std::string(row.status().message()));
    const std::vector<std::string>& fields = row->fields;
    if (fields.empty() && row->is_plain) return nodes;
    if (fields.empty() || IsDecoration(line)) {
      members_.Note(offset, "skipped", "skipped " + Brief(line));
      return nodes;
    }
    if (HasBullet(*row)) {
      return AmbiguousLine(Brief(line) + " starts with a bullet; remove it");
    }
    if (IsForeignComment(fields[0]) && fields.size() > 1 &&
        !WeightOf(fields[1]).has_value() && !has_heading_) {
      return AmbiguousLine(Brief(line) + " looks like a comment");
    }
    if (IsHeading(fields)) {
      const std::optional<MemberRow> by_tabs = TabSeparatedHeading(line);
      const MemberRow& heading = by_tabs.has_value() ? *by_tabs : *row;
      absl::Status read = ReadHeading(heading.fields, offset);
      if (!read.ok()) return read;
      table_separator_ = heading.separator;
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
    // A spreadsheet does not quote a cell such as "rack #1".
    if (!row->comment.empty() &&
        (row->separator != ' ' || table_separator_ != ' ')) {
      members_.Note(offset, "comment",
                    absl::StrCat("read ", Brief(row->comment),
                                 " as a comment; if it belongs to a field, "
                                 "quote that field"));
    }
    const bool split = SplitWeight(&*row, offset);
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
      const bool is_port = absl::EqualsIgnoreCase(name, "port");
      if (is_port || (column == kOtherColumn ? known < 2 : HasColumn(column))) {
        return AmbiguousLine(absl::StrCat(
            "a heading names the columns id, weight and zone, once each, but "
            "this one has ",
            Brief(name), is_port ? " (write each id as HOST:PORT)" : ""));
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

  // Turns twemproxy's "HOST:PORT:WEIGHT [NAME]" into an id and a weight. The id
  // is the text that twemproxy hashes: the name if there is one, or else
  // "HOST:PORT", or for a socket "PATH:".
  bool SplitWeight(MemberRow* row, size_t offset) {
    const std::string& first = row->fields[0];
    const std::string server = first.substr(0, first.find(' '));
    if (has_heading_ || !IsTwemproxyServer(server, row->has_dash)) return false;
    std::vector<std::string> words = row->fields;
    if (words.size() == 1) words = absl::StrSplit(first, ' ');  // Was quoted.
    if (words.size() > 2 || row->separator != ' ' ||
        (words.size() == 2 && !row->has_dash && WeightOf(words[1]))) {
      members_.Note(offset, "name",
                    absl::StrCat("all of ", Brief(server),
                                 " is the id; write a server of twemproxy as "
                                 "'- HOST:PORT:WEIGHT [NAME]'"));
      return false;
    }
    const size_t colon = server.rfind(':');
    const bool is_named = words.size() == 2;
    if (is_named && absl::EndsWith(words[1], ":11211") &&
        !absl::EndsWith(words[1], ":11211:11211")) {
      members_.Note(
          offset, "11211",
          absl::StrCat("twemproxy hashes all of the name ", Brief(words[1]),
                       ", but the placement drops a last "
                       "\":11211\"; to match it, write that twice"));
    }
    const size_t id_size = server[0] == '/' ? colon + 1 : colon;
    row->fields = {is_named ? words[1] : server.substr(0, id_size),
                   server.substr(colon + 1)};
    members_.file.written_for = Placement::kTwemproxy;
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
    if (!has_heading_ && first.empty()) {
      return AmbiguousLine(Brief(line) + " has no id");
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
  bool has_heading_ = false;
  char table_separator_ = ' ';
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
    absl::Status status = reader.Read(line, begin + indent);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

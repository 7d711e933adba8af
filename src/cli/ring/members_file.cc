// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/members_file.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "src/cli/input.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/member_row.h"
#include "src/cli/ring/node_checker.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "src/ring/compatible_placement.h"
#include "src/ring/point.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr std::string_view kBlank = " \t\r\n";

std::vector<std::string_view> Words(std::string_view text) {
  std::vector<std::string_view> words;
  size_t at = text.find_first_not_of(kBlank);
  while (at != std::string_view::npos) {
    const size_t end = std::min(text.find_first_of(kBlank, at), text.size());
    words.push_back(text.substr(at, end - at));
    at = text.find_first_not_of(kBlank, end);
  }
  return words;
}

// Parses a node from `text`, which must have `words_min` to `words_max` words.
absl::StatusOr<RingNode> ParseNode(std::string_view text, size_t words_min,
                                   size_t words_max,
                                   absl::string_view expected) {
  const std::vector<std::string_view> words = Words(text);
  if (words.size() < words_min || words.size() > words_max) {
    return absl::InvalidArgumentError(absl::StrCat(
        expected, ", but ", Brief(text), " has ", words.size(), " words"));
  }
  RingNode node;
  node.id = std::string(words[0]);
  if (words.size() > 1) {
    absl::Status status = SetWeight(words[1], &node);
    if (!status.ok()) return status;
  }
  if (words.size() > 2) node.zone = std::string(words[2]);
  return node;
}

// Refuses what no format allows. In another encoding, an id would have other
// bytes, and so other points on the ring.
absl::Status CheckLines(std::string_view text, const MemberList& members) {
  for (size_t at = text.find_first_not_of(kBlank); at != text.npos;) {
    const size_t end = text.find('\n', at);
    const std::string_view line = text.substr(at, end - at);
    if (!IsUtf8Text(line))
      return members.Reject(at,
                            "the line is not UTF-8; save the file as UTF-8");
    if (line.substr(0, 3) == "```") {
      return members.Reject(
          at, "a Markdown code fence; keep only the text between the fences");
    }
    at = text.find_first_not_of(kBlank, end);
  }
  return absl::OkStatus();
}

// An IPv6 address and the section of an INI file also start with '['.
bool IsJson(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlank), text.size()));
  if (text.substr(0, 1) != "[") return text.substr(0, 1) == "{";
  const size_t after_digits =
      text.find_first_not_of("0123456789abcdefABCDEF", 1);
  if (after_digits != text.npos && text[after_digits] == ':') return false;
  return !IsSectionName(text.substr(0, text.find_first_of(kBlank)));
}

// Stricter than IsJson, because a later line may be an id such as "{a}".
bool StartsJson(std::string_view text) {
  if (text[0] != '[' && text[0] != '{') return false;
  const size_t next = text.find_first_not_of(kBlank, 1);
  return next != text.npos && (text[next] == '"' || text[next] == '{');
}

// Chooses the format by the first line that only one format can have.
absl::Status ParseAnyFormat(std::string_view text, MemberList* members) {
  if (IsJson(text)) return ParseJsonMembers(text, members);
  const size_t first = text.find_first_not_of(kBlank);
  for (size_t at = first; at != text.npos;) {
    const size_t end = text.find('\n', at);
    const std::string_view line = text.substr(at, end - at);
    if (IsNginxLine(line)) return ParseNginxMembers(text, members);
    const size_t comment_end = line.find("*/");
    const size_t start =
        comment_end == line.npos || line[0] == '#'
            ? at
            : text.find_first_not_of(kBlank, at + comment_end + 2);
    if (start != text.npos && StartsJson(text.substr(start))) {
      const bool is_comment =
          text[first] == '#' ||
          IsForeignComment(std::string(text.substr(first, 2)));
      return members->Reject(
          first,
          absl::StrCat(
              is_comment ? "JSON has no comments" : "JSON follows other text",
              "; remove everything before ", members->LineAndColumn(start)));
    }
    at = text.find_first_not_of(kBlank, end);
  }
  return ParseMemberLines(text, members);
}

absl::Status RefuseEnvoyFile(std::string_view, MemberList* members) {
  return members->Reject(
      0,
      "trivet does not read Envoy's configuration; list the hosts of one "
      "cluster in their order, one 'ADDRESS:PORT [weight]' per line, and use "
      "--placement envoy");
}

absl::Status RefuseKubernetesYaml(std::string_view, MemberList* members) {
  return members->Reject(
      0,
      "trivet reads Kubernetes objects only as JSON; use `kubectl get "
      "endpoints NAME -o json`");
}

// Whether YAML or JSON has the key `name`, outside a comment.
bool HasKey(std::string_view text, std::string_view name) {
  for (const absl::string_view line :
       absl::StrSplit(internal::Sv(text), '\n')) {
    const size_t at = line.substr(0, line.find('#')).find(internal::Sv(name));
    if (at == line.npos) continue;
    const absl::string_view rest = line.substr(at + name.size());
    if (absl::StartsWith(rest, ":") || absl::StartsWith(rest, "\":"))
      return true;
  }
  return false;
}

using Parser = absl::Status (*)(std::string_view, MemberList*);

// Returns null if `text` has no mark of another program's file.
Parser WholeFileParserOf(std::string_view text) {
  if (!IsJson(text) && IsNginxFile(text)) return ParseNginxMembers;
  if (IsJson(text) && IsServiceListing(text)) return ParseServiceListing;
  for (const char* const key :
       {"static_resources", "dynamic_resources", "lb_endpoints", "lb_policy",
        "lbEndpoints", "lbPolicy"}) {
    if (HasKey(text, key)) return RefuseEnvoyFile;
  }
  if (!IsJson(text) && HasKey(text, "apiVersion")) return RefuseKubernetesYaml;
  if (IsTwemproxyFile(text)) return ParseTwemproxyFile;
  return !IsJson(text) && HasSrvRecords(text) ? ParseSrvRecords : nullptr;
}

}  // namespace

absl::Status SetWeight(std::string_view text, RingNode* node) {
  node->weight = WeightOf(text).value_or(0);
  if (node->weight > 0) return absl::OkStatus();
  if (MayBeThousands(text)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "weight ", Brief(text), " of node ", Brief(node->id),
        " may be thousands or a decimal number; save it without a separator"));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("weight ", Brief(text), " of node ", Brief(node->id),
                   " is not a whole number from 1 to 4294967295"));
}

void MemberList::Note(size_t offset, const char* topic,
                      const std::string& text) {
  if (!topics_.insert(topic).second) return;
  file.notes.push_back(absl::StrCat(LineAndColumn(offset), ": ", text));
}

absl::Status MemberList::Add(RingNode node, size_t offset) {
  // HashRing checks this limit too, but cannot report the line and column.
  constexpr size_t kSizeMax = 255;
  if (node.id.empty() || node.id.size() > kSizeMax) {
    return Reject(offset,
                  absl::StrCat("id ", Brief(node.id), " has ", node.id.size(),
                               " bytes; it must have 1 to ", kSizeMax));
  }
  if (node.zone.size() > kSizeMax) {
    return Reject(offset,
                  absl::StrCat("zone ", Brief(node.zone), " of node ",
                               Brief(node.id), " has ", node.zone.size(),
                               " bytes; the limit is ", kSizeMax));
  }
  if (file.nodes.size() == kMembersMax) {
    return Reject(offset, absl::StrCat("node ", Brief(node.id),
                                       " is one too many; the limit is ",
                                       kMembersMax, " members"));
  }
  if (port_hint_.empty()) {
    const std::string doubt = PortDoubt(node);
    if (!doubt.empty()) port_hint_ = "; " + doubt;
  }
  if (const std::optional<size_t> first = OffsetOf(node.id)) {
    return Reject(
        offset, absl::StrCat("node ", Brief(node.id), " is already defined at ",
                             LineAndColumn(*first), port_hint_));
  }
  places_.emplace(std::hash<std::string>()(node.id),
                  Place{file.nodes.size(), offset});
  for (const std::string& doubt : checker_.Check(node)) {
    file.notes.push_back(absl::StrCat(LineAndColumn(offset), ": ", doubt));
  }
  weight_sum_ += node.weight;
  weight_divisor_ = std::gcd(weight_divisor_, node.weight);
  file.nodes.push_back(std::move(node));
  return options_may_follow ? absl::OkStatus() : CheckPoints(offset);
}

void MemberList::NoteIdsThatDifferInCase() {
  std::unordered_map<size_t, const std::string*> ids;  // By lower-case hash.
  for (const RingNode& node : file.nodes) {
    const size_t hash =
        std::hash<std::string>()(absl::AsciiStrToLower(node.id));
    const auto [at, is_new] = ids.emplace(hash, &node.id);
    if (is_new || !absl::EqualsIgnoreCase(*at->second, node.id)) continue;
    return Note(OffsetOf(node.id).value_or(0), "case",
                absl::StrCat(Brief(*at->second), " and ", Brief(node.id),
                             " are two nodes; if they are one, remove either"));
  }
}

void MemberList::NoteHeadingAboveAddresses() {
  const auto is_address = [](const RingNode& node) {
    return node.id.find_first_of(".:") != node.id.npos &&
           node.id.find_first_of("0123456789") != node.id.npos;
  };
  const RingNode& first = file.nodes[0];
  const bool is_word = first.id.find_first_of(".:0123456789") == first.id.npos;
  if (!is_word || file.nodes.size() < 2 || first != RingNode{first.id, 1, ""} ||
      first.id == "localhost" || ColumnNamed(first.id).has_value() ||
      !std::all_of(file.nodes.begin() + 1, file.nodes.end(), is_address))
    return;
  Note(OffsetOf(first.id).value_or(0), "heading",
       absl::StrCat("id ", Brief(first.id),
                    " looks like a heading, but is read as a node; if it is a "
                    "heading, remove it"));
}

absl::StatusOr<size_t> MemberList::ChoosePool(
    const std::vector<std::string>& names, const char* kind) {
  constexpr size_t kShownMax = 20;
  has_chosen_pool_ = true;
  if (names.empty()) return Reject(0, absl::StrCat("the file has no ", kind));
  const std::string wanted = pool();
  if (wanted.empty() && names.size() == 1) return 0;
  const auto count =
      wanted.empty() ? 0 : std::count(names.begin(), names.end(), wanted);
  if (count == 1)
    return static_cast<size_t>(std::find(names.begin(), names.end(), wanted) -
                               names.begin());
  if (count > 1) {
    return Reject(0, absl::StrCat("the ", kind, " ", Brief(wanted),
                                  " is defined twice; keep only one"));
  }
  std::string message =
      wanted.empty()
          ? absl::StrCat("the file has more than one ", kind)
          : absl::StrCat("the file has no ", kind, " ", Brief(wanted));
  message += "; choose one with --pool:";
  for (size_t i = 0; i < std::min(names.size(), kShownMax); ++i)
    absl::StrAppend(&message, i == 0 ? " " : ", ", Brief(names[i]));
  return Reject(0, message + (names.size() > kShownMax ? ", ..." : ""));
}

absl::Status MemberList::CheckPoints(size_t offset) const {
  if (overrides_ == nullptr || file.nodes.empty()) return absl::OkStatus();
  const HashRingOptions options = overrides_->AppliedTo(file.options);
  if (options.placement == Placement::kEnvoy ||
      options.placement == Placement::kEven)
    return absl::OkStatus();
  uint64_t units = weight_sum_;
  uint64_t points_each = options.vnodes_per_weight;
  if (options.placement == Placement::kKetamaUnweighted) {
    units = file.nodes.size();
    points_each = internal::kUnweightedPoints;
  } else if (internal::IsKetama(options.placement)) {
    // Weights are relative, and rounding takes up to 4 points from a server.
    units = file.nodes.size();
    points_each -= std::min<uint64_t>(points_each, 4);
  }
  if (points_each == 0 || units <= internal::kPointsMax / points_each) {
    return absl::OkStatus();
  }
  std::string way_out =
      "use fewer nodes, smaller weights or a smaller --vnodes";
  if (options.placement == Placement::kTrivet &&
      weight_sum_ > file.nodes.size()) {
    if (weight_divisor_ > 1)
      way_out =
          absl::StrCat("divide the weights by their common factor, so far ",
                       weight_divisor_);
    way_out += "; --placement even takes any weights";
  }
  return Reject(
      offset, absl::StrCat("too many points for the first ", file.nodes.size(),
                           " nodes of total weight ", weight_sum_,
                           " with vnodes_per_weight ",
                           options.vnodes_per_weight, "; the limit is ",
                           internal::kPointsMax, "; ", way_out, port_hint_));
}

absl::Status MemberList::Reject(size_t offset, std::string_view reason) const {
  return absl::InvalidArgumentError(
      absl::StrCat(LineAndColumn(offset), ": ", internal::Sv(reason)));
}

std::optional<size_t> MemberList::OffsetOf(const std::string& id) const {
  const auto [begin, end] = places_.equal_range(std::hash<std::string>()(id));
  for (auto at = begin; at != end; ++at) {
    if (file.nodes[at->second.index].id == id) return at->second.offset;
  }
  return std::nullopt;
}

std::string MemberList::LineAndColumn(size_t offset) const {
  const std::string_view before = text_.substr(0, offset);
  const auto line = std::count(before.begin(), before.end(), '\n') + 1;
  const size_t line_begin = before.rfind('\n') + 1;  // npos + 1 is 0.
  return absl::StrCat("line ", line, ", column ", offset - line_begin + 1);
}

absl::StatusOr<RingNode> ParseMember(std::string_view text) {
  return ParseNode(text, 1, 3, "a member is 'id [weight [zone]]'");
}

std::string InPlainForm(const std::string& text, const MembersFile& file) {
  if (!file.written_for.has_value()) return text;
  const bool is_nginx = file.written_for == Placement::kNginx;
  const bool has_dash =
      absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "- ");
  const absl::StatusOr<MembersFile> read =
      ParseMembers(is_nginx   ? text + ";"
                   : has_dash ? text
                              : "- " + text);
  if (!read.ok() || read->written_for != file.written_for ||
      read->nodes.size() != 1)
    return text;
  const RingNode& node = read->nodes[0];
  // twemproxy hashes all of a name, but the placement drops a last ":11211".
  const bool loses_port = !is_nginx && file.is_whole_pool &&
                          absl::EndsWith(node.id, ":11211") &&
                          Words(text).back() == node.id;
  return absl::StrCat(node.id, loses_port ? ":11211 " : " ", node.weight);
}

absl::StatusOr<RingNode> ParseWeight(std::string_view text) {
  return ParseNode(text, 2, 2, "a new weight is 'id weight'");
}

absl::StatusOr<MembersFile> ParseMembers(std::string text,
                                         const RingOverrides* overrides) {
  DropUtf8Mark(&text);
  if (!absl::StrContains(text, '\n')) {
    std::replace(text.begin(), text.end(), '\r', '\n');
  }
  MemberList members(text, overrides);
  absl::Status status = CheckLines(text, members);
  if (!status.ok()) return status;
  status = ParseAnyFormat(text, &members);
  if (const Parser parse = status.ok() ? nullptr : WholeFileParserOf(text)) {
    constexpr size_t kWholeFileMax = size_t{16} << 20;
    if (text.size() > kWholeFileMax) {
      return absl::InvalidArgumentError(
          absl::StrCat("the file has ", text.size(),
                       " bytes; the limit for another program's file is ",
                       kWholeFileMax, ", so keep only the pool that you need"));
    }
    members = MemberList(text, overrides);
    status = parse(text, &members);
  }
  if (!status.ok()) return status;
  if (!members.pool().empty() && !members.has_chosen_pool()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the file has no pools, so leave out --pool ", Brief(members.pool())));
  }
  if (members.file.nodes.empty())
    return absl::InvalidArgumentError("the file lists no members");
  members.NoteIdsThatDifferInCase();
  members.NoteHeadingAboveAddresses();
  return std::move(members.file);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

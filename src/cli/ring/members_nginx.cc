// SPDX-License-Identifier: Apache-2.0
//
// Reads members from nginx's configuration: "server" directives by themselves,
// or one "upstream" block of a file.
//
//   upstream cache {
//     hash $request_uri consistent;
//     server 10.0.0.1:80 weight=2 max_fails=3;
//   }

#include <algorithm>
#include <cstddef>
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
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/member_row.h"
#include "src/cli/text.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr char kNginxForm[] =
    "; nginx's form is 'server ADDRESS [weight=N] [PARAMETER...];'";
constexpr std::string_view kNginxBlanks = " \t\r\n";

// Removes and returns the next word, or one of ";{}". Returns "" at the end.
// Skips comments. A word keeps its quotes.
std::string_view TakeToken(std::string_view* text) {
  const auto take = [text](size_t size) {
    const std::string_view taken = text->substr(0, size);
    text->remove_prefix(taken.size());
    return taken;
  };
  take(text->find_first_not_of(kNginxBlanks));
  while (text->substr(0, 1) == "#") {
    take(text->find('\n'));
    take(text->find_first_not_of(kNginxBlanks));
  }
  if (text->empty()) return *text;
  const char first = text->front();
  if (first == ';' || first == '{' || first == '}') return take(1);
  const bool quoted = first == '"' || first == '\'';
  size_t end = 1;
  for (; end < text->size(); ++end) {
    const char c = (*text)[end];
    if (c == '\\') {
      ++end;
    } else if (quoted) {
      if (c == first) return take(end + 1);
    } else if (c == ';' || kNginxBlanks.find(c) != kNginxBlanks.npos ||
               (c == '{' && (*text)[end - 1] != '$')) {
      break;
    }
  }
  return take(end);
}

// Returns the size of the Lua string or comment at the start of `code`, or else
// 1. The result may exceed the size of `code`.
size_t LuaTokenSize(std::string_view code) {
  const bool is_comment = code.substr(0, 2) == "--";
  const size_t open = is_comment ? 2 : 0;
  if (code.substr(open, 1) == "[") {  // Perhaps [[...]] or [=[...]=].
    const size_t second = code.find_first_not_of('=', open + 1);
    if (second != code.npos && code[second] == '[') {
      const std::string close = "]" + std::string(second - open - 1, '=') + "]";
      return std::min(code.find(close, second), code.size()) + close.size();
    }
  }
  if (is_comment) return code.find('\n');
  if (code[0] != '"' && code[0] != '\'') return 1;
  return TakeToken(&code).size();
}

// Removes Lua code through the brace that closes its block. Returns false if
// there is none.
bool SkipLua(std::string_view* text) {
  size_t depth = 1;
  while (depth > 0 && !text->empty()) {
    if (text->front() == '{') ++depth;
    if (text->front() == '}') --depth;
    text->remove_prefix(std::min(LuaTokenSize(*text), text->size()));
  }
  return depth == 0;
}

std::string Unquoted(std::string_view word) {
  const bool quoted = word.size() > 1 && word.front() == word.back() &&
                      (word[0] == '"' || word[0] == '\'');
  return std::string(quoted ? word.substr(1, word.size() - 2) : word);
}

class NginxReader {
 public:
  // Reads the upstream with the index `chosen`. With kNone, it only collects
  // their names.
  static constexpr size_t kNone = std::string_view::npos;
  NginxReader(std::string_view text, size_t chosen, MemberList* members)
      : text_(text), chosen_(chosen), members_(*members) {}

  const std::vector<std::string>& upstreams() const { return upstreams_; }

  absl::Status Read() {
    constexpr size_t kWordsMax = 4096;
    std::string_view rest = text_;
    for (std::string_view token = TakeToken(&rest); !token.empty();
         token = TakeToken(&rest)) {
      if (token != ";" && token != "{" && token != "}") {
        words_.push_back(token);
        if (words_.size() > kWordsMax) break;
        continue;
      }
      if (token == "}" && !words_.empty()) break;
      if (token == "}" && depth_ > 0) {
        if (depth_ == upstream_depth_) upstream_depth_ = 0;
        --depth_;
      }
      if (token == "{" && !words_.empty() &&
          absl::EndsWith(std::string(words_[0]), "_by_lua_block")) {
        if (!SkipLua(&rest)) {
          return members_.Reject(OffsetOf(words_[0]),
                                 "nginx's " + Brief(words_[0]) +
                                     " has no '}'; pass the whole file");
        }
        token = ";";
      }
      if (token == "{") ++depth_;
      if (words_.empty()) continue;
      absl::Status status = token == "{" ? OpenBlock() : ReadDirective();
      if (!status.ok()) return status;
      words_.clear();
    }
    if (!words_.empty()) return MissingSemicolon();
    return chosen_ == kNone ? absl::OkStatus() : Finish();
  }

 private:
  absl::Status Finish() {
    if (upstream_.empty() && members_.file.nodes.empty() &&
        IsNginxFile(text_)) {
      return members_.Reject(
          0,
          "this configuration of nginx has no upstream; pass the file that has "
          "it, or the output of `nginx -T`");
    }
    if (!include_.empty()) {
      return members_.Reject(
          OffsetOf(include_),
          "nginx's \"include\" may add servers, and trivet does not follow it; "
          "replace it with the lines of that file");
    }
    const std::string_view at = method_.empty() ? upstream_ : method_;
    if (!at.empty() && !is_consistent_ && members_.needs_placement()) {
      return members_.Reject(
          OffsetOf(at),
          absl::StrCat("nginx's upstream balances by ",
                       method_.empty() ? "round robin" : Brief(method_),
                       "; trivet matches only 'hash KEY consistent;'; to put "
                       "these servers on a ring anyway, give --placement"));
    }
    if (is_consistent_) {
      members_.file.options.placement = Placement::kNginx;
      members_.file.is_whole_pool = true;
    }
    if (is_consistent_ && !service_.empty()) {
      return members_.Reject(
          OffsetOf(service_),
          "with " + Brief(service_) +
              ", a server of nginx can stand for many addresses, which trivet "
              "cannot know; list them, or pass the output of `dig SRV`");
    }
    AddNotes();
    return absl::OkStatus();
  }

  void AddNotes() {
    if (!skipped_.empty()) {
      members_.Note(OffsetOf(skipped_), "skipped",
                    absl::StrCat("skipped the directive ", Brief(skipped_),
                                 "; only the \"server\" directives in this "
                                 "file are members"));
    }
    if (upstream_depth_ > 0) {
      members_.Note(OffsetOf(upstream_), "open",
                    "the upstream has no '}'; the file may be incomplete");
    }
    const std::string_view at = method_.empty() ? upstream_ : method_;
    if (!at.empty() && !is_consistent_) {
      members_.Note(OffsetOf(at), "hash",
                    "the upstream has no 'hash KEY consistent;', so nginx does "
                    "not use a ring for it");
    }
  }

  size_t OffsetOf(std::string_view word) const {
    return static_cast<size_t>(word.data() - text_.data());
  }

  absl::Status Reject(std::string_view word, const std::string& cause) const {
    return members_.Reject(OffsetOf(word), cause + kNginxForm);
  }

  absl::Status MissingSemicolon() const {
    return Reject(words_[0],
                  Brief(words_[0]) + " starts a directive without ';'");
  }

  absl::Status OpenBlock() {
    if (words_[0] != "upstream") return absl::OkStatus();
    upstreams_.push_back(Unquoted(words_.back()));
    if (upstreams_.size() - 1 != chosen_) return absl::OkStatus();
    upstream_ = words_.back();
    upstream_depth_ = depth_;
    // Directives outside the upstream cannot add servers to it.
    skipped_ = include_ = {};
    return absl::OkStatus();
  }

  absl::Status ReadDirective() {
    if (chosen_ == kNone || depth_ != upstream_depth_)
      return absl::OkStatus();  // Another block's.
    if (depth_ == 0 && !upstream_.empty() && words_[0] == "include")
      return absl::OkStatus();
    if (std::count(words_.begin() + 1, words_.end(), "server") > 0) {
      return MissingSemicolon();
    }
    if (words_[0] == "server") return ReadServer();
    // Skipping a misspelled "server" would drop a member.
    const std::string name = absl::AsciiStrToLower(std::string(words_[0]));
    if (absl::StrContains(name, "server") && !absl::StrContains(name, '_')) {
      return Reject(words_[0], "unknown directive " + Brief(words_[0]));
    }
    constexpr std::string_view kMethods[] = {"hash", "ip_hash", "least_conn",
                                             "least_time", "random"};
    if (absl::c_linear_search(kMethods, words_[0]) ||
        absl::StartsWith(name, "balancer_by_lua")) {
      method_ = words_[0];
      is_consistent_ =
          method_ == "hash" && Unquoted(words_.back()) == "consistent";
    } else if (name == "include") {
      include_ = words_[0];
    } else if (skipped_.empty() && (depth_ > 0 || upstream_.empty()) &&
               name != "zone" && !absl::StartsWith(name, "keepalive") &&
               !absl::StartsWith(name, "resolver")) {
      skipped_ = words_[0];
    }
    return absl::OkStatus();
  }

  absl::Status ReadServer() {
    constexpr std::string_view kNoEffect[] = {
        "drain", "fail_timeout", "max_conns", "max_fails",
        "route", "sid",          "slow_start"};
    if (words_.size() < 2)
      return Reject(words_[0], "the server has no address");
    const size_t offset = OffsetOf(words_[0]);
    RingNode node = {Unquoted(words_[1]), 1, ""};
    for (size_t i = 2; i < words_.size(); ++i) {
      const std::string word = Unquoted(words_[i]);
      const std::string name = word.substr(0, word.find('='));
      if (name == "weight" && name != word) {
        const absl::Status read =
            SetWeight(word.substr(name.size() + 1), &node);
        if (!read.ok()) return Reject(words_[i], std::string(read.message()));
      } else if (word == "backup") {
        members_.Note(
            offset, "backup",
            absl::StrCat("skipped backup servers, such as ", Brief(node.id),
                         "; they are not on the ring"));
        return absl::OkStatus();
      } else if (name == "service" || name == "resolve") {
        const std::string doubt =
            absl::StrCat("with ", Brief(word), ", ", Brief(node.id),
                         " can stand for many addresses");
        if (name == "service") service_ = words_[i];
        members_.Note(offset, "resolve",
                      doubt +
                          ", but counts as one node here; to see their shares, "
                          "list them");
      } else if (word == "down") {
        // Keep a "down" server that --remove names, so that the report shows
        // where nginx has sent this server's keys.
        if (members_.IsToBeRemoved(node.id)) continue;
        members_.Note(
            offset, "down",
            absl::StrCat(
                "skipped servers that are down, such as ", Brief(node.id),
                "; nginx sends their keys to the next server on the ring"));
        return absl::OkStatus();
      } else if (!absl::c_linear_search(kNoEffect, name)) {
        return Reject(words_[i], "unknown parameter " + Brief(word));
      }
    }
    return members_.Add(std::move(node), offset);
  }

  const std::string_view text_;
  const size_t chosen_;
  MemberList& members_;
  std::vector<std::string> upstreams_;
  std::vector<std::string_view> words_;  // Of the current directive.
  std::string_view upstream_;            // Its name; empty before the block.
  std::string_view method_;   // The directive that chooses the balancing.
  std::string_view skipped_;  // The first directive that may stand for servers.
  std::string_view include_;  // An "include" among the servers.
  std::string_view service_;  // A server's "service=".
  size_t depth_ = 0;          // The number of open blocks.
  size_t upstream_depth_ = 0;  // 0 outside the upstream.
  bool is_consistent_ = false;
};

}  // namespace

bool IsNginxLine(std::string_view line) {
  const std::string_view directive = TakeToken(&line);
  if (directive != "server" && directive != "upstream") return false;
  // "server 2" is a node with a weight, and "server weight" is a heading.
  const std::string argument(TakeToken(&line));
  if (argument.empty() || argument.find_first_of(",;|{}") != argument.npos ||
      WeightOf(argument).has_value()) {
    return false;
  }
  const std::string_view next = TakeToken(&line);
  if (directive == "upstream") return next == "{";
  return !ColumnNamed(Unquoted(argument)).has_value() &&
         (next == ";" || next.find('=') != next.npos ||
          argument.find_first_of(".:") != argument.npos);
}

bool IsNginxFile(std::string_view text) {
  std::string_view previous;
  for (std::string_view token = TakeToken(&text); !token.empty();
       previous = std::exchange(token, TakeToken(&text))) {
    if (token == "{" && (previous == "http" || previous == "stream" ||
                         previous == "events" || previous == "server"))
      return true;
  }
  return false;
}

absl::Status ParseNginxMembers(std::string_view text, MemberList* members) {
  members->file.written_for = Placement::kNginx;
  NginxReader names(text, NginxReader::kNone, members);
  absl::Status scanned = names.Read();
  if (names.upstreams().size() <= 1 && members->pool().empty())
    return NginxReader(text, 0, members).Read();
  if (!scanned.ok()) return scanned;
  const absl::StatusOr<size_t> chosen =
      members->ChoosePool(names.upstreams(), "upstream");
  if (!chosen.ok()) return chosen.status();
  return NginxReader(text, *chosen, members).Read();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

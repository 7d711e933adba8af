// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cstddef>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "tests/tidy/rules.h"
#include "tests/tidy/source.h"

namespace trivet {
namespace tidy {
namespace {

bool Matches(const std::string& text, const std::string& pattern) {
  static std::map<std::string, std::regex> compiled;
  return std::regex_match(text,
                          compiled.try_emplace(pattern, pattern).first->second);
}

const Source* Find(const Tree& tree, const std::string& path) {
  const auto found = tree.find(path);
  return found == tree.end() ? nullptr : &found->second;
}

// Where the file stands that an include of ours names.
std::string PathOfInclude(const std::string& name) {
  return StartsWith(name, "trivet/") ? "include/" + name : name;
}

// The names of everything that `path` includes, however indirectly.
std::set<std::string> Reached(const Tree& tree, const std::string& path) {
  std::set<std::string> reached;
  std::vector<std::string> waiting = {path};
  while (!waiting.empty()) {
    const Source* source = Find(tree, waiting.back());
    waiting.pop_back();
    if (source == nullptr) continue;
    for (const Include& include : source->includes) {
      if (reached.insert(include.name).second) {
        waiting.push_back(PathOfInclude(include.name));
      }
    }
  }
  return reached;
}

// --- Snippets ----------------------------------------------------------------

std::vector<std::string> Dedented(std::vector<std::string> lines) {
  size_t indent = std::string::npos;
  for (const std::string& line : lines) {
    indent = std::min(indent, line.find_first_not_of(' '));
  }
  for (std::string& line : lines) line.erase(0, std::min(indent, line.size()));
  return lines;
}

// The lines between "// [name]" and "// [/name]"; none if there is no such
// region.
std::vector<std::string> Region(const Source& source, const std::string& name) {
  std::vector<std::string> region;
  bool inside = false;
  for (const std::string& line : Lines(source.text)) {
    if (Matches(line, " *// \\[/" + name + "\\]")) return Dedented(region);
    if (inside) region.push_back(line);
    if (Matches(line, " *// \\[" + name + "\\]")) inside = true;
  }
  return {};
}

Violations CheckSnippetsOf(const Tree& tree, const Source& page) {
  Violations violations;
  const std::vector<std::string> lines = Lines(page.text);
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i] != "```cpp") continue;
    const size_t first = i + 1;
    std::vector<std::string> shown;
    while (++i < lines.size() && lines[i] != "```") shown.push_back(lines[i]);
    static const std::regex marker(R"(<!-- snippet: (\S+)#(\w+) -->)");
    std::smatch match;
    // tests/packaging/pages.cmake builds these from the page itself.
    if (first >= 2 && Matches(page.path, "README\\.md|src/manual/start/.*") &&
        StartsWith(lines[first - 2], "<!-- program: "))
      continue;
    if (first < 2 || !std::regex_match(lines[first - 2], match, marker)) {
      violations.push_back({page.path, first, "no marker names its source"});
      continue;
    }
    const Source* example = Find(tree, match[1]);
    if (shown.empty() || example == nullptr ||
        Region(*example, match[2]) != shown) {
      violations.push_back(
          {page.path, first,
           "differs from " + match[1].str() + " [" + match[2].str() + "]"});
    }
  }
  return violations;
}

void Append(Violations more, Violations* violations) {
  violations->insert(violations->end(), more.begin(), more.end());
}

}  // namespace

// What includes forbid directly they forbid indirectly too.
Violations CheckReach(const Tree& tree) {
  Violations violations;
  const auto forbid = [&](const std::string& from, const std::string& what) {
    const std::regex from_pattern(from);
    const std::regex what_pattern(what);
    for (const auto& [path, source] : tree) {
      if (!std::regex_match(path, from_pattern)) continue;
      for (const std::string& name : Reached(tree, path)) {
        if (std::regex_match(name, what_pattern)) {
          violations.push_back({path, 1, "reaches " + name});
        }
      }
    }
  };
  forbid("(include/trivet|src)/ring[/.].*",
         "trivet/(host|lock|txn|testing)/.*");
  forbid("(include/trivet|src)/lock/.*", "trivet/(ring|txn|testing)/.*");
  forbid("(include/trivet|src)/txn/.*", "trivet/(ring|lock|testing)/.*");
  // These entry headers are installed with their module alone.
  forbid(R"(include/trivet/lock_client\.h)",
         R"(trivet/(?!config\.h|host/|internal/|lock/).*)");
  forbid(R"(include/trivet/txn\.h)",
         R"(trivet/(?!config\.h|host/|internal/|txn/).*)");
  forbid("(include/trivet|src)/.*_machine\\.(h|cc)",
         "trivet/host/(executor|transport)\\.h|absl/(synchronization|random)/.*"
         "|absl/time/clock\\.h|thread|mutex|condition_variable|random|chrono"
         "|src/internal/(pump|wait|random|call_gate)\\.h");
  return violations;
}

// A symbol outside the inline namespace would keep its name in a new version.
Violations CheckVersions(const Tree& tree) {
  const std::string opening = "namespace trivet {\nTRIVET_NAMESPACE_BEGIN";
  Violations violations;
  for (const auto& file : tree) {
    const std::string& path = file.first;
    const auto& source = file.second;
    if (!source.IsCpp()) continue;
    if (!source.IsBelow("include") && !source.IsBelow("src")) continue;
    ForEachMatch(source.code, R"(\bnamespace trivet\b)",
                 [&](size_t offset, const std::string&) {
                   if (source.code.compare(offset, opening.size(), opening)) {
                     violations.push_back({path, LineOf(source.code, offset),
                                           "lacks TRIVET_NAMESPACE_BEGIN"});
                   }
                 });
  }
  return violations;
}

// Every block of C++ on a page is a region of a file that is compiled.
Violations CheckSnippets(const Tree& tree) {
  Violations violations;
  for (const auto& [path, source] : tree) {
    if (path == "README.md" || Matches(path, "src/.*\\.md")) {
      Append(CheckSnippetsOf(tree, source), &violations);
    }
  }
  return violations;
}

// Every private header is included. The stage `lint` checks that every source
// file is compiled.
Violations CheckHeadersUsed(const Tree& tree) {
  // Generated sources or command lines include these.
  std::set<std::string> included = {
      "cmake/ci/precompiled.h", "cmake/ci/precompiled_library.h",
      "src/io/grpc_mutexes.h", "tests/header/snippet_context.h"};
  for (const auto& entry : tree) {
    for (const Include& include : entry.second.includes) {
      included.insert(PathOfInclude(include.name));
    }
  }
  Violations violations;
  for (const auto& [path, source] : tree) {
    if (source.IsBelow("examples") || source.IsBelow("tests/packaging")) {
      continue;  // Projects of their own, with relative includes.
    }
    if (source.IsHeader() && !source.IsPublicHeader() &&
        included.count(path) == 0) {
      violations.push_back({path, 1, "is never included"});
    }
  }
  return violations;
}

const std::vector<TreeRule>& TreeRules() {
  static const std::vector<TreeRule> rules = {
      {"NothingIsReachedThatMayNotBeIncluded", CheckReach},
      {"VersionsAgree", CheckVersions},
      {"SnippetsEqualTheExamples", CheckSnippets},
      {"EveryHeaderIsIncluded", CheckHeadersUsed},
      {"NoTwoClassesShareAName", CheckClassNames},
  };
  return rules;
}

}  // namespace tidy
}  // namespace trivet

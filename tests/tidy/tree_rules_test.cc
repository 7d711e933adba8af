// SPDX-License-Identifier: Apache-2.0
//
// Each rule for the tree, tried on small trees with and without a violation.

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/tidy/rules.h"
#include "tests/tidy/source.h"

namespace trivet {
namespace tidy {
namespace {

using Files = std::vector<std::pair<std::string, std::string>>;

Tree TreeOf(const Files& files) {
  Tree tree;
  for (const auto& [path, text] : files) tree.emplace(path, Source(path, text));
  return tree;
}

// What a rule says of a tree, as one text; empty: nothing.
std::string Check(Violations (*rule)(const Tree&), const Files& files) {
  return ToString(rule(TreeOf(files)));
}

bool Says(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST(TreeRulesTest, ReachFindsWhatIsIncludedIndirectly) {
  const std::pair<std::string, std::string> pump = {
      "src/internal/pump.h", "#include \"trivet/host/executor.h\"\n"};
  EXPECT_TRUE(Says(
      Check(CheckReach,
            {pump, {"src/ring/a.cc", "#include \"src/internal/pump.h\"\n"}}),
      "src/ring/a.cc:1: reaches trivet/host/executor.h"));
  EXPECT_TRUE(
      Says(Check(CheckReach,
                 {{"include/trivet/txn/b.h", "#include <thread>\n"},
                  {"src/txn/a_machine.cc", "#include \"trivet/txn/b.h\"\n"}}),
           "reaches thread"));
  EXPECT_EQ(
      Check(CheckReach,
            {pump, {"src/lock/a.cc", "#include \"src/internal/pump.h\"\n"}}),
      "");
}

TEST(TreeRulesTest, AnEntryHeaderOfTheCoreReachesOnlyItsModule) {
  const auto check = [](const std::string& entry, const std::string& included) {
    return Check(CheckReach, {{"include/trivet/" + entry,
                               "#include \"trivet/" + included + "\"\n"}});
  };
  EXPECT_EQ(check("txn.h", "txn/coordinator.h"), "");
  EXPECT_EQ(check("lock_client.h", "host/executor.h"), "");
  EXPECT_TRUE(Says(check("txn.h", "lock/lock_client.h"), "reaches"));
  EXPECT_TRUE(Says(check("lock_client.h", "locks.h"), "reaches"));
}

TEST(TreeRulesTest, NoTwoClassesShareAName) {
  const auto check = [](const std::string& second) {
    return Check(CheckClassNames,
                 {{"src/host/server_link.h",
                   "namespace trivet {\nTRIVET_NAMESPACE_BEGIN\n"
                   "namespace internal {\n"
                   "class ServerLink : public Shared<ServerLink> {};\n}}\n"},
                  {"src/io/server_link.h",
                   "namespace trivet::internal {\n" + second + "\n}\n"}});
  };
  for (const char* const clash :
       {"class ServerLink { void Close() {} };",
        "void f() {} struct TRIVET_EXPORT ServerLink final : ::a::B {};",
        "template <class T> class ServerLink {};",
        "namespace {} enum class ServerLink : int { kUp };"}) {
    EXPECT_TRUE(Says(check(clash),
                     "src/io/server_link.h:2: trivet::internal::ServerLink is "
                     "also defined in src/host/server_link.h"))
        << clash;
  }
  for (const char* const harmless :
       {"class ServerLink;", "class StoreLink {};",
        "namespace { class ServerLink {}; }",
        "namespace io { class ServerLink {}; }",
        "class Outer { class ServerLink {}; };",
        "template <> struct ServerLink<int> {};"}) {
    EXPECT_EQ(check(harmless), "") << harmless;
  }
}

TEST(TreeRulesTest, VersionsAgree) {
  const auto check = [](const std::string& text) {
    return Check(CheckVersions, {{"src/lock/a.cc", text}});
  };
  EXPECT_EQ(check("namespace trivet {\nTRIVET_NAMESPACE_BEGIN\n"), "");
  EXPECT_TRUE(Says(check("namespace trivet {\nint a;\n"),
                   "src/lock/a.cc:1: lacks TRIVET_NAMESPACE_BEGIN"));
}

TEST(TreeRulesTest, SnippetsEqualTheExamples) {
  const std::pair<std::string, std::string> example = {
      "examples/a/main.cc",
      "int main() {\n  // [use]\n  if (a) {\n    b();\n  }\n  // [/use]\n}\n"};
  const auto check = [&](const std::string& page) {
    return Check(CheckSnippets, {example, {"README.md", page}});
  };
  const std::string marker = "<!-- snippet: examples/a/main.cc#use -->\n";
  EXPECT_EQ(
      check(marker + "```cpp\nif (a) {\n  b();\n}\n```\n```sh\nls\n```\n"), "");
  EXPECT_TRUE(Says(check(marker + "```cpp\nif (a) {\n  c();\n}\n```\n"),
                   "README.md:2: differs from examples/a/main.cc [use]"));
  EXPECT_TRUE(Says(check("<!-- snippet: examples/a/main.cc#no -->\n```cpp\n"
                         "b();\n```\n"),
                   "differs"));
  EXPECT_TRUE(Says(check("<!-- snippet: examples/a/main.cc#no -->\n```cpp\n"
                         "```\n"),
                   "differs"));
  EXPECT_TRUE(Says(check("```cpp\nif (a) {\n```\n"), "no marker"));
}

TEST(TreeRulesTest, EveryHeaderIsIncluded) {
  const Files files = {{"src/ring/a.cc", "#include \"src/ring/a.h\"\n"},
                       {"src/ring/a.h", ""}};
  EXPECT_EQ(Check(CheckHeadersUsed, files), "");
  EXPECT_TRUE(Says(Check(CheckHeadersUsed, {{"src/ring/a.h", ""}}),
                   "src/ring/a.h:1: is never included"));
}

TEST(TreeRulesTest, EveryRuleHasItsTestAbove) {
  std::set<std::string_view> names;
  for (const TreeRule& rule : TreeRules()) names.insert(rule.name);
  EXPECT_EQ(names.size(), 5u) << "a new rule needs a planted violation here";
}

}  // namespace
}  // namespace tidy
}  // namespace trivet

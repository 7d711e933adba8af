// SPDX-License-Identifier: Apache-2.0
//
// Member and key files as editors, spreadsheets and other programs save them.

#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_command.h"
#include "src/internal/backoff.h"
#include "tests/support/temp_dir.h"
#include "trivet/ring/placement.h"

namespace trivet {
namespace saved_files_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// The nodes as "id weight zone|...", or the error. A '!' marks a note.
std::string Read(const std::string& text) {
  const auto file = cli::ParseMembers(text);
  if (!file.ok()) return std::string(file.status().message());
  std::string nodes = file->notes.empty() ? "" : "!";
  for (const RingNode& node : file->nodes) {
    absl::StrAppend(&nodes, node.id, " ", node.weight,
                    node.zone.empty() ? "" : " ", node.zone, "|");
  }
  return nodes;
}

std::string Utf16(const std::u16string& text, bool big_endian = false) {
  std::string bytes;
  for (const char16_t unit : u"\uFEFF" + text) {
    bytes += static_cast<char>(big_endian ? unit >> 8 : unit);
    bytes += static_cast<char>(big_endian ? unit : unit >> 8);
  }
  return bytes;
}

TEST(SavedMembers, TablesAreReadWithANote) {
  for (const char* const text :
       {"id,weight,zone\na,1,east\nb,2,\n",
        "\uFEFFsep=;\r\nID;Weight;Zone\r\na;;east\r\n;;\r\nb;2.0;\r\n",
        "zone\thost\tweight\neast\ta\t\n\tb\t2\n",
        "id,notes,weight,zone\na,old,1,east\nb,,2",
        "id weight zone\na 1 east\nb 2\n",
        "\"a\",\"1\",\"east\"\n\"b\",\"2\",\"\"\n",
        "a, 1, east # first\nb, 2\n",
        "| id | weight | zone |\n|---|---|---|\n| a | 1 | east |\n|b|2||",
        "`a` 1 east\n'b'\u00A02\n"}) {
    EXPECT_EQ(Read(text), "!a 1 east|b 2|") << text;
  }
}

TEST(SavedMembers, ListsOfServersAreReadWithANote) {
  for (const char* const text : {"h:1,g:2\n", "h:1,\ng:2\n", "h:1;\ng:2;\n"}) {
    EXPECT_EQ(Read(text), "!h:1 1|g:2 1|") << text;
  }
  EXPECT_EQ(Read("127.0.0.1:6379:1\n[::1]:6380:5\n"),
            "!127.0.0.1:6379 1|[::1]:6380 5|");
}

TEST(SavedMembers, Ipv6AddressesAreIds) {
  EXPECT_EQ(
      Read("[::1]:11211\n[fe80::1%eth0]:80\n2001:db8::1\n2001::1\n::1:2"),
      "[::1]:11211 1|[fe80::1%eth0]:80 1|2001:db8::1 1|2001::1 1|::1:2 1|");
}

TEST(SavedMembers, TheMarkAndLineEndsDoNotMatter) {
  for (const char* const text :
       {"\u00E4 2\r\n\U0001F600", "\uFEFF\u00E4 2\r\U0001F600"}) {
    EXPECT_EQ(Read(text), "\u00E4 2|\U0001F600 1|");
  }
}

TEST(SavedMembers, OtherEncodingsAreRefusedWithTheLine) {
  const std::pair<std::string, int> cases[] = {
      {"a\nz\xFCrich 2\n", 2},      {"a\rb\r# caf\xE9\r", 3},
      {"[\n\"z\xFCrich\"]", 2},     {"p:\n servers:\n - h:1:1 z\xFCrich\n", 3},
      {Utf16(u"a\nb"), 1},          {Utf16(u"a\nb", /*big_endian=*/true), 1},
      {Utf16(u"a\nb").substr(2), 1}};
  for (const auto& [text, line] : cases) {
    EXPECT_THAT(Read(text), AllOf(StartsWith(absl::StrCat("line ", line, ",")),
                                  HasSubstr("save the file as UTF-8")));
  }
}

TEST(SavedMembers, JsonTakesExportedNumbersAndLiteralIds) {
  EXPECT_EQ(
      Read(R"([{"id":"a","weight":2.0},{"id":"b","weight":"3","zone":null}])"),
      "a 2|b 3|");
  EXPECT_EQ(Read(R"(["id,weight", {"id":"h:1:5"}, "[x]"])"),
            "id,weight 1|h:1:5 1|[x] 1|");
}

TEST(SavedMembers, DoubtfulIdsStayButGetANote) {
  for (const std::string id : {"host", "Total", "a=2", "a\u200B"}) {
    EXPECT_EQ(Read(id + "\nb"), "!" + id + " 1|b 1|");
  }
  EXPECT_EQ(Read("a 1 east\nb 1 EAST"), "!a 1 east|b 1 EAST|");
}

TEST(SavedMembers, AmbiguousFilesAreRefusedWithTheCause) {
  const std::pair<std::string, const char*> cases[] = {
      {"[cache]\na\n", "\"[cache]\" is a section heading"},
      {"servers:\n- a\n", "section heading"},
      {"a,b,c", "one member per line"},
      {"1,2,3", "one node or a list"},
      {"host,port\na,80", "this one has \"port\""},
      {"Title\nid,weight\na,1", "must be the first line"},
      {"id;weight\na;1,5", "mixes separators"},
      {"id,weight\na,#N/A", "weight \"#N/A\""},
      {"a 1.000", "weight \"1.000\""},
      {"\"a\n", "quote is not closed"},
      {"Here\n```\na\n```", "code fence"},
      {"```json\n[\"a\"]\n```\n", "code fence"},
      {"- a 2\n", "bullet"},
      {"a\n* 2\n", "line 2, column 1: \"* 2\" starts with a bullet"},
      {"\u2022\ta\n", "bullet"},
      {"\u2022 a,2\n", "bullet"},
      {"\u201Ca\u201D 2\n", "curly quote"},
      {"a 2 \u2018east\u2019\n", "curly quote"}};
  for (const auto& [text, cause] : cases) {
    EXPECT_THAT(Read(text), HasSubstr(cause));
  }
}

TEST(SavedMembers, ALineThatIsNotTakenWordForWordAlwaysGetsAMessage) {
  const std::vector<std::string> parts = {
      "a", "id", "2", "80", ":",   ":", " ", " 2", "\t",     ",",  ";",
      "|", "\"", "'", "-",  "---", "*", "[", "]",  "\u00A0", ".0", "zone"};
  internal::SplitMix64 random(1);
  int unchanged = 0;
  for (int i = 0; i < 30'000; ++i) {
    std::string line;
    for (int n = i % 6; n >= 0; --n)
      line += parts[random.Next() % parts.size()];
    const auto plain = cli::ParseMember(line);
    const auto file = cli::ParseMembers("first\n" + line);
    if (!plain.ok() || !file.ok() || !file->notes.empty()) continue;
    ASSERT_EQ(file->nodes, (std::vector<RingNode>{{"first", 1, ""}, *plain}))
        << line;
    ++unchanged;
  }
  EXPECT_GT(unchanged, 1000);
}

// Returns the output, the notes and the error together.
std::string LookUp(const std::string& keys) {
  const TempDir folder;
  cli::RingCommand command;
  command.members_file = folder.Sub("members");
  command.keys_file = folder.Sub("keys");
  std::ofstream(command.members_file) << "a";
  std::ofstream(command.keys_file) << keys;
  std::ostringstream out;
  const absl::Status status = cli::RunRingCommand(command, out, out);
  out << status.message();
  return out.str();
}

TEST(SavedKeys, TheMarkOfUtf8IsDroppedAndUtf16IsRefused) {
  const std::string owners = "user:42 -> a\nuser:43 -> a\n";
  EXPECT_EQ(LookUp("\uFEFFuser:42\r\nuser:43"), owners);
  EXPECT_THAT(LookUp(Utf16(u"user:42\r\nuser:43\r\n")),
              AllOf(HasSubstr("save it as UTF-8"), Not(HasSubstr("->"))));
}

TEST(SavedKeys, DoubtfulLinesGetANote) {
  EXPECT_THAT(LookUp("key\nx\n"), HasSubstr("line 1 looks like a heading"));
  EXPECT_THAT(LookUp("x\n\"y\"\n"), HasSubstr("line 2 starts with a quote"));
  EXPECT_THAT(LookUp("x;7\n"), HasSubstr("column separator"));
  EXPECT_THAT(LookUp(Utf16(u"user").substr(2)), HasSubstr("is not UTF-8"));
  EXPECT_THAT(LookUp("z\xFCrich"), HasSubstr("is not UTF-8"));
}

}  // namespace
}  // namespace saved_files_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Files and flags that are easy to misread get the intended result, a note or
// an error.

#include <array>
#include <cstddef>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "src/cli/ring/member_row.h"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_command.h"
#include "src/cli/ring/ring_labels.h"
#include "src/cli/ring/ring_report.h"
#include "src/cli/text.h"
#include "tests/support/temp_dir.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
namespace misread_test {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kZoned[] = "a 1 east\nb 1 east\nc 1 west\n";

class Misread : public ::testing::Test {
 protected:
  std::string File(const char* name, const std::string& text) {
    std::ofstream(folder_.Sub(name)) << text;
    return folder_.Sub(name);
  }

  // Returns the notes, and then "error: ..." if the command fails.
  std::string Said(const std::string& members) {
    command_.members_file = File("members", members);
    std::ostringstream out;
    std::ostringstream notes;
    const absl::Status status = cli::RunRingCommand(command_, out, notes);
    if (!status.ok()) notes << "error: " << status.message();
    out_ = out.str();
    return notes.str();
  }

  TempDir folder_;
  cli::RingCommand command_;
  std::string out_;
};

// Returns "id weight|...", or the error.
std::string Nodes(const std::string& text) {
  const auto file = cli::ParseMembers(text);
  if (!file.ok()) return std::string(file.status().message());
  std::string nodes;
  for (const RingNode& node : file->nodes) {
    absl::StrAppend(&nodes, node.id, " ", node.weight, "|");
  }
  return nodes;
}

TEST_F(Misread, OrdinaryInputGetsNoNote) {
  for (const char* const text :
       {kZoned, "a:80 80\nb 100\nc 2048\n", "server 2\nupstream\n",
        "a 1 us-east-1\nb 1 us-east-1a\nc 1 us-east-1b\nd 1 us-west-1\n",
        "a 1 r1-11\nb 1 r11-1\nc 1 r10\nd 1 r1\n", "# [\"x\"]\n[::1]:80\n"}) {
    EXPECT_EQ(Said(text), "") << text;
  }
}

TEST_F(Misread, ReplicasShowTheShareOfTheCopies) {
  command_.replicas = 2;
  EXPECT_THAT(Said(kZoned), HasSubstr("ignores them without --zones"));
  EXPECT_THAT(out_, HasSubstr("of fair    copies    stores  zone"));
  command_.zones = true;
  EXPECT_EQ(Said(kZoned), "");
  EXPECT_THAT(out_, HasSubstr(" 50.000%  100.000%  west"));

  command_.format = cli::RingCommand::kJson;
  command_.added = {"d 1 west"};
  EXPECT_EQ(Said(kZoned), "");
  const auto json = nlohmann::json::parse(out_);
  EXPECT_EQ(json["ring"]["nodes"][2]["stores"], 1.0);
  EXPECT_EQ(json["ring"]["nodes"][2]["copies"], 0.5);
  EXPECT_LT(json["after"]["nodes"][2]["stores"], 0.7);
}

TEST(RingCopies, MatchTheListsOfSampledKeys) {
  constexpr int kKeys = 20000;
  HashRing::Builder builder;
  builder.Add("0", 1, "x").Add("b", 4, "x").Add("c", 2, "x").Add("d", 1, "y");
  const HashRing ring = *builder.Add("e", 3, "y").Build();
  for (const bool zones : {false, true}) {
    std::map<std::string, double> stores;
    std::array<const RingNode*, 3> buffer = {};
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = absl::StrCat(i);
      const HashRing::NodeSpan into = absl::MakeSpan(buffer);
      for (const RingNode* node : zones ? ring.PreferZones(key, into)
                                        : ring.PreferenceList(key, into)) {
        stores[node->id] += 1.0 / kKeys;
      }
    }
    const cli::RingView view(
        ring, 3,
        zones ? ReplicaPolicy::kPreferZones : ReplicaPolicy::kPreferenceList);
    EXPECT_EQ(view.copies, 3);
    for (size_t i = 0; i < ring.nodes().size(); ++i) {
      EXPECT_NEAR(view.stores[i], stores[ring.nodes()[i].id], 0.015);
    }
  }
}

TEST_F(Misread, APortAsWeightIsNamedInEveryFormat) {
  const auto names_it = HasSubstr("write the id as \"10.0.0.1:11211\"");
  command_.placement = "ketama";
  for (const char* const text :
       {"10.0.0.1 11211\n10.0.0.2 11211\n10.0.0.3 11212\n", "10.0.0.1,11211",
        "host;weight\n10.0.0.1;11211",
        R"([{"id":"10.0.0.1","weight":11211}])"}) {
    EXPECT_THAT(Said(text), AllOf(names_it, Not(HasSubstr("error")))) << text;
  }
  command_.added = {"10.0.0.1 11211"};
  EXPECT_THAT(Said("a 80"), names_it);
  command_ = {};
  EXPECT_THAT(Said("10.0.0.1 11211\n10.0.0.1 11212"),
              AllOf(HasSubstr("already defined"), names_it));
  EXPECT_THAT(Said("10.0.0.1 11211\nb 50000\nc 50000"),
              AllOf(HasSubstr("too many points"), names_it));
}

TEST_F(Misread, SpellingsOfOneZoneOrIdAreNamedInEveryFormat) {
  for (const std::string zone : {"US-East-1", "us_east_1", "useast01",
                                 "us-east-1 ", "us-eats-1", "us-est-1"}) {
    const auto names_it =
        HasSubstr("\"us-east-1\" and \"" + zone + "\" are two zones");
    EXPECT_THAT(Said("a 1 us-east-1\nb 1 '" + zone + "'"), names_it);
    EXPECT_THAT(Said("id,zone\na,us-east-1\nb,\"" + zone + "\""), names_it);
    EXPECT_THAT(Said(R"([{"id":"a","zone":"us-east-1"},{"id":"b","zone":")" +
                     zone + "\"}]"),
                names_it);
  }
  EXPECT_THAT(Said(R"(["A", "a"])"), HasSubstr("are two nodes"));
  EXPECT_THAT(Said("Ab\nAB"), HasSubstr("\"Ab\" and \"AB\" are two nodes"));
  EXPECT_THAT(Said("a 1 e=1"), HasSubstr("zone \"e=1\" has stray"));
  EXPECT_THAT(Said(R"(["a\u200B"])"), HasSubstr("invisible character"));
  EXPECT_THAT(Said("a 1 zu\u0308rich"), HasSubstr("combining accent"));
  EXPECT_THAT(Said("a 1 az\uFF11"), HasSubstr("full-width"));
  command_.added = {"d 1 West"};
  EXPECT_THAT(Said(kZoned), HasSubstr("--add: \"west\" and \"West\""));
}

TEST_F(Misread, CellsOfATableStayInTheirColumns) {
  EXPECT_EQ(Nodes("id,weight,zone\nnode 7,,"), "node 7 1|");
  EXPECT_EQ(Nodes("id\tweight\nnode 7\t"), "node 7 1|");
  EXPECT_EQ(Nodes("id\tRack no\tweight\na\t7\t2"), "a 2|");
  EXPECT_EQ(Nodes("id\tweight\tzone\t\na\t\t2\t"), "a 1|");
  // These tabs only align, and this comma ends an item of a list.
  EXPECT_EQ(Nodes("id\t\tweight\na\t\t\t2"), "a 2|");
  EXPECT_EQ(Nodes("id\tweight zone\na\t2 east"), "a 2|");
  EXPECT_EQ(Nodes("id\tweight\t# old\na\t\t2"), "a 2|");
  EXPECT_EQ(Nodes("node 7,"), "node 7|");
  for (const char* const text : {"a,1,rack #1", "id,weight\nnode #1"}) {
    EXPECT_THAT(Said(text), HasSubstr("read \"#1\" as a comment")) << text;
  }
}

TEST_F(Misread, TwemproxyNamesAreIds) {
  const std::string named =
      "   - 127.0.0.1:10020:1 master-shard-1\n"
      "   - 127.0.0.1:10021:1 master-shard-2\n";
  EXPECT_EQ(Nodes(named), "master-shard-1 1|master-shard-2 1|");
  EXPECT_EQ(
      Nodes("- h:1:2 7\n- \"h:2:3 b\"\nh:3:4 c\n- /run/s:5\n- /run/t:6 d"),
      "7 2|b 3|c 4|/run/s: 5|d 6|");
  EXPECT_THAT(Said(named), HasSubstr("use --placement twemproxy"));
  command_.placement = "twemproxy";
  EXPECT_THAT(Said(named), HasSubstr("twemproxy's default hash"));
  EXPECT_EQ(Nodes("h:1:2 7"), "h:1:2 7|");
  EXPECT_THAT(Said("h:1:2 7"), HasSubstr("all of \"h:1:2\" is the id"));
  EXPECT_THAT(Said("- h:1:1 g:11211"), HasSubstr("hashes all of the name"));
  EXPECT_THAT(Said("- h:1:1\ntimeout: 400"), HasSubstr("like a YAML key"));
  EXPECT_THAT(Said("- /run/s:1"), Not(HasSubstr("YAML")));
  EXPECT_THAT(Nodes("pool:\n  servers:\n"), HasSubstr("no members"));
}

TEST_F(Misread, NginxServersAreRead) {
  const std::string servers =
      "server 10.0.0.1:80 weight=2;\nserver 10.0.0.2:80;\n";
  for (const std::string& text :
       {servers,
        "# pool\r\nupstream a {\r\n hash ${k}x consistent;\r\n" + servers + "}",
        "user w;\nhttp {\nupstream a\n{\n" + servers +
            "server b backup; }\nserver { return 200 '}'; }\n}",
        std::string("upstream a { server \"10.0.0.1:80\" max_fails=1\nweight=2;"
                    "server 10.0.0.2:80; server d down; } # server c;")}) {
    EXPECT_EQ(Nodes(text), "10.0.0.1:80 2|10.0.0.2:80 1|") << text;
  }
  EXPECT_THAT(Said(servers), HasSubstr("use --placement nginx"));
  command_.placement = "nginx";
  EXPECT_EQ(Said(servers), "");
  EXPECT_EQ(Said("user w;\ninclude m/*;\nhttp {\nupstream a {\nzone a 64k;\n"
                 "hash $uri consistent;\n" +
                 servers + "keepalive 8;\n}\n}\npid p;"),
            "");
  const std::pair<const char*, const char*> cases[] = {
      {"server b:1; server a:1 down;", "servers that are down"},
      {"server a:1;server b:1 backup;", "skipped backup"},
      {"upstream a { server b; }", "no 'hash KEY consistent;'"},
      {"least_conn;\nserver a:1;", "no 'hash KEY consistent;'"},
      {"user w;\nupstream a { zone z 1m; server b; include c; }",
       "does not follow it"},
      {"keepalive 8;\nserver a:1;\nsever b:1;", "directive \"sever\""},
      {"upstream a {\nserver b;", "has no '}'"},
      {"server a:1\nserver b:1;", "without ';'"},
      {"server a:1", "without ';'"},
      {"b 2\nserver a:1;", "without ';'"},
      {"server a:1 wieght=2;", "unknown parameter \"wieght=2\""},
      {"server a:1;\nServer b:1;", "unknown directive \"Server\""},
      {"server a:1 weight=0;", "weight \"0\""},
      {"upstream a { server b; }\nupstream c {}", "more than one upstream"}};
  for (const auto& [text, cause] : cases) {
    EXPECT_THAT(Said(text), HasSubstr(cause)) << text;
  }
}

TEST_F(Misread, CommentsInTheWrongSyntaxAreNamed) {
  for (const char* const text :
       {"// exported\n[{\"id\":\"a\"}]\n", "# x\n[\"a\"]", "/* x */ [\"a\"]",
        "/*\n x\n*/\n{\n\"nodes\":[]}", "[\"a\", // x\n\"b\"]",
        "[\"a\"]\n# x"}) {
    EXPECT_THAT(Nodes(text), HasSubstr("JSON has no comments")) << text;
  }
  EXPECT_THAT(Nodes("nodes\n[\"a\"]"), HasSubstr("JSON follows other text"));
  EXPECT_THAT(Nodes("# x\n [\"a\"]"), HasSubstr("before line 2, column 2"));
  EXPECT_THAT(Nodes("; my nodes\na"), HasSubstr("\"; my nodes\" has no id"));
  EXPECT_THAT(Nodes("// my nodes\na"), HasSubstr("looks like a comment"));
  EXPECT_THAT(Said("a\n//b\n"), HasSubstr("looks like a comment"));
}

TEST_F(Misread, FlagsWithoutEffectAreNamed) {
  const auto expect = [&](const char* members, const char* note) {
    EXPECT_THAT(Said(members), AllOf(HasSubstr(note), Not(HasSubstr("error"))));
    command_ = {};
  };
  command_.replicas = 4;
  expect(kZoned, "--replicas is 4, but only 3 nodes");
  command_.replicas = 2;
  command_.format = cli::RingCommand::kSvg;
  expect(kZoned, "--svg draws only the first copy");
  command_.zones = true;
  expect(kZoned, "--zones has no effect without --replicas");
  for (const auto& [members, note] :
       {std::pair("a\nb", "all nodes are in one zone"),
        std::pair("a\nb 1 x", "node \"a\" has no zone")}) {
    command_.zones = true;
    command_.replicas = 2;
    expect(members, note);
  }
  command_.placement = "envoy";
  command_.numbers = {{&HashRingOptions::vnodes_per_weight, 160}};
  expect("a", "--vnodes (vnodes_per_weight) has no effect");
  expect(R"({"ring_size_min":9,"nodes":["a"]})",
         "(ring_size_min) has no effect");
  command_.reweighted = {"a 1"};
  expect("a", "leaves every node as it is");
  command_.reweighted = {"a 2", "a 3"};
  expect("a", "the last weight applies");
  command_.secret_file = File("secret", "0123456789abcdef\n");
  expect("a", "the line end is part of the secret");
  command_.placement = "ketama";
  expect("big1 1024\nbig2 1024\nsmall 5\n", "node \"small\" owns no keys");
}

TEST_F(Misread, DoubtfulKeysAreNamed) {
  command_.keys_file = File("keys", "user:42\n\n");
  EXPECT_THAT(Said(kZoned), HasSubstr("line 2 is empty"));
  command_.keys_file = File("keys", "");
  command_.keys = {"a,b", "user:{42}:cart"};
  EXPECT_THAT(Said(kZoned), AllOf(HasSubstr("the file has no keys"),
                                  HasSubstr("--key has a column separator"),
                                  HasSubstr("only with --hash-tag '{}'")));
}

TEST_F(Misread, KeysWithAHashTagHaveTheOwnerOfTheTag) {
  const HashRing ring = *HashRing::Builder().Add("a").Add("b").Add("c").Build();
  std::string owners;
  for (int i = 0; i < 20; ++i) {
    command_.keys.push_back(absl::StrCat("user:{", i, "}:cart"));
    absl::StrAppend(&owners, command_.keys.back(), " -> ",
                    ring.Lookup(absl::StrCat(i)).id, "\n");
  }
  command_.hash_tag = "{}";
  EXPECT_EQ(Said(kZoned), "");
  EXPECT_EQ(out_, owners);
  command_.hash_tag = "$$";
  EXPECT_THAT(Said(kZoned), HasSubstr("no key has such a tag"));
  command_.hash_tag = "{";
  EXPECT_THAT(Said(kZoned), HasSubstr("error: --hash-tag \"{\" has 1 bytes"));
}

TEST_F(Misread, LongIdsHaveLabelsThatDiffer) {
  command_.format = cli::RingCommand::kSvg;
  EXPECT_EQ(Said("prod-eu-west-cache-01.example.internal:11211\n"
                 "prod-eu-west-cache-02.example.internal:11211\n"
                 "prod-eu-west-cache-03.example.internal:11211 2\n"),
            "");
  for (const std::string number : {"01", "02", "03"}) {
    EXPECT_THAT(out_, ContainsRegex("cache-" + number + "[.]{3}[^<]*</text>"));
  }
}

TEST(RingLabels, DifferAndFit) {
  std::vector<std::string> ids = {"short"};
  for (const std::string pad :
       {"xxxxxxxxxxxxxxxxxxxx",
        "\u00E4\u00E4\u00E4\u00E4\u00E4\u00E4\u00E4\u00E4\u00E4\u00E4"}) {
    for (const char* const first : {"1", "2", "\u00F6", "\u00FC"}) {
      for (const char* const second : {"", "1", "2"}) {
        ids.push_back(absl::StrCat(pad, first, pad, second, pad));
      }
    }
  }
  std::set<std::string> labels;
  for (const auto& [id, label] : cli::LabelsOf(ids, 16)) {
    EXPECT_TRUE(cli::IsUtf8(label)) << id;
    EXPECT_LE(cli::Width(label), 16U) << label;
    labels.insert(label);
  }
  EXPECT_EQ(labels.size(), ids.size());
}

TEST_F(Misread, ReadingStopsAtTheLimitOnPoints) {
  command_.numbers = {{&HashRingOptions::vnodes_per_weight, 1 << 23}};
  for (const char* const text : {"a\nb\nc\n\"", "[\"a\",\n\"b\",\n\"c\", !",
                                 "server a;\nserver b;\nserver c;\nserver"}) {
    EXPECT_THAT(Said(text), ContainsRegex("line 3, .*the limit is 16777216"));
  }
  // An option after the nodes counts, and ketama's weights are relative.
  command_.numbers.clear();
  EXPECT_EQ(
      Said(R"({"nodes":[{"id":"a","weight":200000}],"placement":"ketama"})"),
      "");
}

TEST(MemberLimit, ReadingStopsAtTheFirstMemberTooMany) {
  std::string text;
  for (size_t i = 0; i < cli::kMembersMax + 2; ++i) {
    absl::StrAppend(&text, i, "\n");
  }
  EXPECT_EQ(Nodes(text),
            "line 1048577, column 1: node \"1048576\" is one too many; the "
            "limit is 1048576 members");
}

TEST(MemberRow, RefusesMoreFieldsThanMembers) {
  EXPECT_FALSE(cli::SplitRow(std::string(cli::kMembersMax + 2, ','), ' ').ok());
}

}  // namespace
}  // namespace misread_test
}  // namespace trivet

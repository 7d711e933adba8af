// SPDX-License-Identifier: Apache-2.0
//
// Other programs' whole files as members, and --even.

#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "src/cli/ring/members_file.h"
#include "src/cli/ring/ring_command.h"
#include "src/cli/ring/ring_options.h"
#include "tests/support/temp_dir.h"
#include "trivet/ring/placement.h"

namespace trivet {
namespace whole_files_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class WholeFiles : public ::testing::Test {
 protected:
  // Returns the output, the notes, and the error.
  std::string Said(const std::string& members) {
    command_.members_file = folder_.Sub("members");
    std::ofstream(command_.members_file) << members;
    std::ostringstream out;
    const absl::Status status = cli::RunRingCommand(command_, out, out);
    if (!status.ok()) out << "error: " << status.message();
    return out.str();
  }

  TempDir folder_;
  cli::RingCommand command_;
};

// Returns "id weight zone|..." and the notes, or the error.
std::string Nodes(const std::string& text, const std::string& pool = "") {
  cli::RingOverrides overrides;
  overrides.pool = pool;
  const auto file = cli::ParseMembers(text, &overrides);
  if (!file.ok()) return std::string(file.status().message());
  std::string nodes;
  for (const RingNode& node : file->nodes)
    absl::StrAppend(&nodes, node.id, " ", node.weight, node.zone, "|");
  for (const std::string& note : file->notes) nodes += note;
  return nodes;
}

#ifdef TRIVET_CLI_YAML
constexpr char kPool[] = R"(beta:
  listen: 127.0.0.1:22122
  hash: fnv1a_64
  hash_tag: "{}"
  distribution: ketama
  servers:
   - 10.0.0.1:6379:1 server1
   - 10.0.0.2:6379:2 server2
   - 10.0.0.3:6379:1 server3
   - 10.0.0.4:6379:1 server4
)";

TEST_F(WholeFiles, SharesAndMovesAreTrueForCrc32) {
  const std::string pool =
      absl::StrReplaceAll(kPool, {{"fnv1a_64", "crc32"}, {":2 ", ":1 "}});
  command_.removed = {"server3"};
  EXPECT_THAT(Said(pool),
              AllOf(HasSubstr("server3           1  100.000%"),
                    HasSubstr("moves 100.000% of the keys, in 1 arcs"),
                    HasSubstr("crc32a")));
  command_.removed = {"server1"};
  EXPECT_THAT(Said(pool), HasSubstr("moves 0.000% of the keys, in 0 arcs"));
  command_.replicas = 2;
  EXPECT_THAT(Said(pool), HasSubstr("4.000   50.000%  100.000%"));
}

TEST_F(WholeFiles, AddTakesAServerOfTwemproxy) {
  command_.added = {"server5 2"};
  const std::string expected = Said(kPool);
  EXPECT_THAT(expected, HasSubstr("5 nodes"));
  for (const char* const line : {"h:6375:2 server5", " - h:6375:2 server5"}) {
    command_.added = {line};
    EXPECT_EQ(Said(kPool), expected);
  }
}

TEST_F(WholeFiles, ATwemproxyPoolHasTwemproxysOwners) {
  command_.keys = {"user:0", "user:256", "user:777", "user:1499",
                   "user:{0}:cart"};
  const std::string owners =
      "user:0 -> server3\nuser:256 -> server3\nuser:777 -> server2\n"
      "user:1499 -> server2\nuser:{0}:cart -> server3\n";
  EXPECT_EQ(Said(kPool), owners);
  EXPECT_EQ(Said(absl::StrReplaceAll(kPool, {{"  hash: fnv1a_64\n", ""}})),
            owners);
  EXPECT_EQ(Said("\xEF\xBB\xBF---\r\n" +
                 absl::StrReplaceAll(kPool, {{"\n", " # x\r\n"}})),
            owners);
  EXPECT_NE(Said(absl::StrReplaceAll(kPool, {{"fnv1a_64", "md5"}})), owners);
  const std::string two = absl::StrCat(
      kPool, "alpha: {servers: [\"a:1:1\"], distribution: modula}");
  EXPECT_THAT(Said(two), HasSubstr("--pool: \"beta\", \"alpha\""));
  command_.pool = "beta";
  EXPECT_EQ(Said(two), owners);
}

TEST_F(WholeFiles, TwemproxysServersGetItsNamesAndOrder) {
  EXPECT_EQ(Nodes("p:\n servers:\n - /run/s:2\n - ::1:6379:1\n - h:11211:3\n - "
                  "h:1:1 ab"),
            "h:11211 3|ab 1|/run/s: 2|::1:6379 1|");
  EXPECT_THAT(Nodes("p:\n servers:\n - h:1:1 a:11211"),
              HasSubstr("a:11211:11211 1|"));
}

TEST_F(WholeFiles, ASettingThatCannotBeMatchedIsNamed) {
  const std::vector<std::pair<std::string, std::string>> settings = {
      {"hash: jenkins",
       "line 2, column 3: trivet cannot match 'hash: jenkins'"},
      {"distribution: random", "'distribution: random'; only ketama"},
      {"hash_tag: {}", "needs quotes"},
      {"hash_tag: x", "two characters"},
      {"hsah: md5", "\"hsah\" is no setting"},
      {"servers: []", "\"servers\" twice"},
      {"redis_auth: *secret", "no aliases"},
      {"redis_auth: \"secret", "invalid YAML"},
      {"auto_eject_hosts: true", "while no server is ejected"}};
  for (const auto& [setting, message] : settings) {
    const std::string said =
        Nodes("p:\n  " + setting + "\n  servers:\n  - a:1:1\n");
    EXPECT_THAT(said, HasSubstr(message));
    EXPECT_THAT(said, ::testing::Not(HasSubstr("secret")));
  }
  EXPECT_THAT(Nodes("p:\n servers:\n - a:1"),
              HasSubstr("is not 'HOST:PORT:WEIGHT"));
  EXPECT_THAT(Nodes("p:\n servers:\n - a:1:0"), HasSubstr("weight \"0\""));
}
#else
TEST_F(WholeFiles, ATwemproxyPoolNamesTheMissingLibrary) {
  EXPECT_THAT(Nodes("p:\n servers:\n - a:1:1"), HasSubstr("libyaml"));
}
#endif

TEST_F(WholeFiles, TheKeyHashIsAnOptionOfKetama) {
  const std::string lines =
      "- a:1:1 server1\n- b:1:2 server2\n- c:1:1 server3\n- d:1:1 server4";
  command_.keys = {"user:777"};
  command_.key_hash = "fnv1a_64";
  EXPECT_THAT(Said(lines), HasSubstr("--key-hash needs a ketama placement"));
  command_.placement = "ketama_weighted";
  EXPECT_THAT(Said(lines), ::testing::EndsWith("\nuser:777 -> server2\n"));
  command_.key_hash = "";
  command_.placement = "twemproxy";
  EXPECT_THAT(Said(lines), ::testing::EndsWith("\nuser:777 -> server2\n"));
  command_ = {};
  command_.format = cli::RingCommand::kJson;
  EXPECT_THAT(
      Said(R"({"placement": "ketama", "key_hash": "murmur", "nodes": ["a"]})"),
      HasSubstr("\"key_hash\":\"murmur\""));
}

std::string Upstream(const std::string& more) {
  return "upstream u { hash $uri consistent; server a:81; " + more + " }\n";
}

TEST_F(WholeFiles, AnUpstreamAsWrittenHasNginxsOwners) {
  command_.placement = "nginx";
  command_.added = {"c:83 2"};
  const std::string expected = Said("a:81\nb:82\n");
  EXPECT_THAT(expected, HasSubstr("3 nodes"));
  command_.placement = "";
  command_.added = {"server c:83 weight=2;"};
  const std::string plain = Upstream("server b:82;");
  const std::string lua = R"(server { set_by_lua_block $x {
      local t =
      {"}", '\'}', [[}]], [=[ ]] } ]=]} -- it's }
      --[[
      } ]] return #t } }
  )";
  for (const std::string& text :
       {plain, Upstream("server d:84 down; server b:82;"),
        absl::StrCat("include a;\n", plain, "include b;"),
        absl::StrCat("http { ", plain, "}"),
        absl::StrCat("http {\n", lua, plain, lua, "}")}) {
    EXPECT_THAT(Said(text), ::testing::EndsWith(expected)) << text;
  }
}

TEST_F(WholeFiles, RemovingAServerThatIsDownShowsWhereItsKeysWent) {
  command_.placement = "nginx";
  command_.removed = {"d:84"};
  for (int i = 0; i < 50; ++i) command_.keys.push_back(absl::StrCat("/", i));
  const std::string expected = Said("a:81\nd:84 3\nb:82\n");
  EXPECT_THAT(expected, AllOf(HasSubstr("/49"), HasSubstr("d:84")));
  EXPECT_THAT(Said(Upstream("server d:84 down weight=3; server b:82; "
                            "server e:85 down;")),
              ::testing::EndsWith(expected));
}

TEST_F(WholeFiles, APortInAListingIsAWholeNumber) {
  for (
      const char* const listing :
      {R"({"subsets": [{"addresses": [{"ip": "a"}], "ports": [{"port": N}]}]})",
       R"([{"ServiceAddress": "a", "ServicePort": N}])"}) {
    const auto with = [&](const char* port) {
      return Nodes(absl::StrReplaceAll(listing, {{"N", port}}));
    };
    for (const char* const port : {"4244", "4244.0", "4.244e3", "\"4244\""})
      EXPECT_EQ(with(port), "a:4244 1|") << port;
    for (const char* const port : {"4244.5", "-1", "65536", "\"4244.0\""})
      EXPECT_THAT(with(port), HasSubstr("whole number up to 65535")) << port;
  }
}

TEST_F(WholeFiles, ARefusalNamesTheProgramAndTheWayOut) {
  const std::vector<std::vector<std::string>> cases = {
      {Upstream("include more.conf;"), "nginx", "replace it with the lines"},
      {Upstream("balancer_by_lua_block { pick() }"), "nginx", "--placement"},
      {Upstream("") + "init_by_lua_block { '}", "nginx", "the whole file"},
      {"upstream u { hash $uri; server a:1; }", "nginx", "--placement"},
      {"events {}\nhttp {\ninclude conf.d/*;\n}", "no upstream", "nginx -T"},
      {"static_resources:\n  clusters:\n", "Envoy", "--placement envoy"},
      {R"({"static_resources": {}})", "Envoy", "ADDRESS:PORT"},
      {"apiVersion: v1\nkind: Endpoints\n", "Kubernetes", "-o json"}};
  for (const std::vector<std::string>& one : cases) {
    EXPECT_THAT(Said(one[0]), AllOf(::testing::StartsWith("error"),
                                    HasSubstr(one[1]), HasSubstr(one[2])));
  }
}

TEST_F(WholeFiles, WholeNumbersAsSpreadsheetsWriteThem) {
  for (const std::string number :
       {"20.0", "20,00", "20.0000", "2E+01", "2.000E+01", "2,00e1", "200E-1"}) {
    EXPECT_THAT(Nodes("id;weight;zone\na;" + number + ";z"),
                ::testing::StartsWith("a 20z|"))
        << number;
  }
  EXPECT_EQ(Nodes("a 1E+00\nb 1024.000"), "a 1|b 1024|");
  EXPECT_EQ(Nodes(R"([{"id": "a", "weight": 1.5e1}])"), "a 15|");
  for (const std::string number :
       {"1.5", "1.55E+01", "1E-01", "1E", "E1", "0E+00", "5E+09", "1E+999",
        "1.0.0", "1.00000000000000000001"}) {
    EXPECT_THAT(Nodes("a " + number), HasSubstr("not a whole number"))
        << number;
  }
  for (const char* const line : {"a 9.000", "a;9,000"})
    EXPECT_THAT(Nodes(line), HasSubstr("may be thousands or a decimal"));
}

TEST_F(WholeFiles, LargeWeightsNeedACommonFactorOrTheEvenPlacement) {
  std::string members;
  for (int i = 0; i < 8; ++i) absl::StrAppend(&members, "n", i, " 16384\n");
  EXPECT_THAT(Said(members), HasSubstr("common factor, so far 16384"));
  command_.placement = "even";
  EXPECT_THAT(Said(members), HasSubstr("8 nodes, 1048576 arcs, max/mean 1.00"));
}

TEST_F(WholeFiles, EveryReportTakesTheEvenPlacement) {
  const std::string members = R"({"placement": "even", "arc_bits": 12, "nodes":
      [{"id": "a", "zone": "x"}, {"id": "b", "zone": "x"},
       {"id": "c", "zone": "y"}]})";
  command_.format = cli::RingCommand::kJson;
  command_.replicas = 2;
  command_.zones = true;
  command_.removed = {"a"};
  const auto report = nlohmann::json::parse(Said(members));
  EXPECT_EQ(report["ring"]["arc_bits"], 12);
  EXPECT_EQ(report["ring"]["nodes"][2]["stores"], 1);
  EXPECT_EQ(report["moves"]["share"], report["ring"]["nodes"][0]["stores"]);
  command_.format = cli::RingCommand::kSvg;
  EXPECT_THAT(Said(members), HasSubstr("its first owner"));
  command_ = {};
  command_.even = 0.2;
  EXPECT_THAT(Said(members), ::testing::StartsWith("--arc-bits 1"));
  command_.even = 0;
  command_.numbers = {{&HashRingOptions::vnodes_per_weight, 9}};
  EXPECT_THAT(Said(members), HasSubstr("placement even; use --arc-bits"));
  command_.placement = "trivet";
  EXPECT_THAT(Said(members), HasSubstr("it is for --placement even"));
}

TEST_F(WholeFiles, PoolChoosesAnUpstreamAndItsPlacement) {
  const std::string conf =
      "http {\nupstream web { server w:80; }\n"
      "upstream cache { hash $uri consistent; server a:80 weight=2; server "
      "b:80; }\n"
      "upstream srv { hash $uri consistent; server c service=http resolve; }\n"
      "server { listen 80; }\n}\n";
  EXPECT_THAT(Nodes(conf), HasSubstr("--pool: \"web\", \"cache\", \"srv\""));
  EXPECT_EQ(Nodes(conf, "cache"), "a:80 2|b:80 1|");
  EXPECT_THAT(Nodes(conf, "web"), HasSubstr("balances by round robin"));
  EXPECT_THAT(Nodes(conf, "srv"), HasSubstr("trivet cannot know"));
  EXPECT_THAT(Nodes(conf, "none"), HasSubstr("no upstream \"none\""));
  EXPECT_THAT(Nodes("a\nb\n", "x"), HasSubstr("has no pools"));
  command_.pool = "cache";
  command_.format = cli::RingCommand::kJson;
  EXPECT_THAT(Said(conf), HasSubstr("\"placement\":\"nginx\""));
}

TEST_F(WholeFiles, AnAcceptedFileKeepsItsNodesAndGetsANote) {
  EXPECT_THAT(Nodes("IP\n10.244.0.5\n10.244.1.7\n"),
              HasSubstr("IP 1|10.244.0.5 1|10.244.1.7 1|line 1, column 1: id "
                        "\"IP\" looks like a heading"));
  EXPECT_THAT(Nodes("server a.consul service=http resolve;"),
              ::testing::MatchesRegex("a.consul 1.*many addresses.*"));
}

TEST_F(WholeFiles, KubernetesEndpoints) {
  const std::string endpoints =
      R"({"apiVersion": "v1", "metadata": {"name": "c"}, "subsets": [{
      "addresses": [{"ip": "10.0.0.1"}, {"ip": "10.0.0.2"}],
      "ports": [{"name": "data", "port": 11211}PORT]MORE}]})";
  const auto with = [&](const char* port, const char* more) {
    return absl::StrReplaceAll(endpoints, {{"PORT", port}, {"MORE", more}});
  };
  EXPECT_EQ(Nodes(with("", "")), "10.0.0.1:11211 1|10.0.0.2:11211 1|");
  EXPECT_THAT(Nodes(with("", R"(, "notReadyAddresses": [{"ip": "10.0.0.3"}])")),
              HasSubstr("not ready, such as \"10.0.0.3:11211\""));
  const std::string two_ports =
      with(R"(, {"name": "stats", "port": 9150})", "");
  EXPECT_THAT(Nodes(two_ports), HasSubstr("--pool: \"c:data\", \"c:stats\""));
  EXPECT_EQ(Nodes(two_ports, "c:stats"), "10.0.0.1:9150 1|10.0.0.2:9150 1|");
  EXPECT_THAT(Nodes(R"({"apiVersion": "v1", "items": []})"),
              HasSubstr("no addresses"));
  EXPECT_THAT(Nodes(R"({"apiVersion": "v1", "subsets": [)"),
              HasSubstr("not valid JSON"));
  EXPECT_THAT(Nodes(R"({"subsets": [{"addresses": [7], "ports": "x"}]})"),
              HasSubstr("no address"));
}

// A copy of each address for each port would need over 10 GB.
TEST_F(WholeFiles, AListingMayHaveManyPortsAndAddresses) {
  std::string addresses = R"({"ip": "first"})";
  std::string ports = R"({"name": "data", "port": 80})";
  for (int i = 1; i < 10000; ++i) {
    absl::StrAppend(&addresses, R"(, {"ip": "a)", i, R"("})");
    absl::StrAppend(&ports, R"(, {"name": "p)", i, R"(", "port": 81})");
  }
  EXPECT_THAT(Nodes(absl::StrCat(R"({"subsets": [{"addresses": [)", addresses,
                                 R"(], "ports": [)", ports, "]}]}"),
                    ":data"),
              HasSubstr("first:80 1|"));
}

TEST_F(WholeFiles, TheSlicesOfOneServiceAreMerged) {
  const auto slice = [](const char* type, const char* endpoints) {
    return absl::StrCat(
        R"({"metadata": {"labels": {"kubernetes.io/service-name": "c"}},
        "ports": [{"port": 80}], "addressType": ")",
        type, R"(", "endpoints": [)", endpoints, "]}");
  };
  const std::string list = absl::StrCat(
      R"({"kind": "List", "items": [)",
      slice("IPv4", R"({"addresses": ["10.0.0.1"], "zone": "east"})"), ",",
      slice("IPv4",
            R"({"addresses": ["10.0.0.1"]}, {"addresses": ["10.0.0.2"]})"),
      ",",
      slice("IPv6", R"({"addresses": ["fd::1"], "conditions": {"ready": true}},
                       {"addresses": ["fd::2"], "conditions": {"ready": false}})"),
      "]}");
  EXPECT_EQ(Nodes(list, "c/IPv4"), "10.0.0.1:80 1east|10.0.0.2:80 1|");
  EXPECT_THAT(Nodes(list, "c/IPv6"),
              ::testing::StartsWith("[fd::1]:80 1|line"));
}

TEST_F(WholeFiles, ConsulsCatalogAndHealth) {
  EXPECT_EQ(
      Nodes(
          R"([{"Node": "a", "Address": "10.0.0.1", "ServiceAddress": "", "ServicePort": 1},
      {"Node": "b", "Address": "x", "ServiceAddress": "10.0.0.2", "ServicePort": 2,
       "ServiceWeights": {"Passing": 3}}])"),
      "10.0.0.1:1 1|10.0.0.2:2 3|");
  EXPECT_THAT(
      Nodes(
          R"([{"Node": {"Address": "a"}, "Service": {"Port": 1}, "Checks": [{"Status": "passing"}]},
      {"Node": {"Address": "b"}, "Service": {"Port": 1}, "Checks": [{"Status": "critical"}]}])"),
      ::testing::MatchesRegex("a:1 1.line.*not ready.*b:1.*"));
}

TEST_F(WholeFiles, SrvRecords) {
  EXPECT_EQ(Nodes("0 50 11211 a.example.\r\n0 50 11211 b.example.\r\n"),
            "a.example:11211 1|b.example:11211 1|");
  EXPECT_EQ(Nodes("_m._tcp.x has SRV record 0 5 80 a.x.\n"), "a.x:80 1|");
  EXPECT_THAT(
      Nodes("\n; <<>> DiG 9.18 <<>> SRV _m._tcp.x\n;; QUESTION "
            "SECTION:\n;_m._tcp.x.\tIN\tSRV\n\n"
            "_m._tcp.x.\t30\tIN\tSRV\t20 1 80 "
            "backup.x.\n_m._tcp.x.\t30\tIN\tSRV\t10 3 80 a.x.\n"
            "_m._tcp.x.\t30\tIN\tSRV\t10 1 80 b.x.\n\n;; ADDITIONAL "
            "SECTION:\na.x.\t30\tIN\tA\t10.0.0.1\n"),
      ::testing::MatchesRegex("a.x:80 3.b.x:80 1.line 6.*backup.x:80.*"));
  EXPECT_THAT(Nodes("0 0 0 .\n"), HasSubstr("no such service"));
  EXPECT_THAT(Nodes("0 1 80 a.x.\n0 1 http b.x.\n"), HasSubstr("line 2"));
}

TEST_F(WholeFiles, EvenNamesPointsThatKeepTheBound) {
  std::string members;
  for (int i = 0; i < 10; ++i)
    absl::StrAppend(&members, "n", i, " ", 1 + i % 2, "\n");
  command_.format = cli::RingCommand::kJson;
  command_.even = 5;
  const auto even = nlohmann::json::parse(Said(members));
  EXPECT_GT(even["vnodes_per_weight"], 160);
  EXPECT_EQ(even["bytes"], even["vnodes_per_weight"].get<int>() * 15 * 17);
  command_.even = 0;
  command_.numbers = {
      {&HashRingOptions::vnodes_per_weight, even["vnodes_per_weight"]}};
  const auto ring = nlohmann::json::parse(Said(members))["ring"];
  EXPECT_LE(ring["max_over_mean"], 1.05);
  EXPECT_GE(ring["min_over_mean"], 0.95);
}

TEST_F(WholeFiles, AWideIdIsSqueezedIntoItsColumn) {
  command_.format = cli::RingCommand::kSvg;
  EXPECT_THAT(Said("a\nb\n"), ::testing::Not(HasSubstr("textLength")));
  EXPECT_THAT(Said("MEMCACHED-WWW-000000000001\nb\n"),
              HasSubstr("textLength=\"162\""));
}

}  // namespace
}  // namespace whole_files_test
}  // namespace trivet

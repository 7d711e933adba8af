// SPDX-License-Identifier: Apache-2.0
//
// Reads one pool of a nutcracker.yml, with its hash, hash tag and weights.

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
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/ring/yaml_settings.h"
#include "src/cli/text.h"
#include "src/ring/compatible_placement.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

namespace {

constexpr std::string_view kDefaultPort = ":11211";

bool HasNoEffectOnOwners(std::string_view setting) {
  constexpr std::string_view kSettings[] = {"auto_eject_hosts",
                                            "backlog",
                                            "client_connections",
                                            "listen",
                                            "preconnect",
                                            "redis",
                                            "redis_auth",
                                            "redis_db",
                                            "reuseport",
                                            "server_connections",
                                            "server_failure_limit",
                                            "server_retry_timeout",
                                            "tcpkeepalive",
                                            "timeout"};
  return absl::c_linear_search(kSettings, setting);
}

struct Server {
  RingNode node;
  size_t offset;
};

// Reads "HOST:PORT:WEIGHT [NAME]" or "/PATH:WEIGHT [NAME]".
absl::StatusOr<Server> ServerOf(const YamlText& line, MemberList* members) {
  const size_t blank = line.text.rfind(' ');
  const std::string address = line.text.substr(0, blank);
  const size_t colon = address.rfind(':');
  const bool is_socket = absl::StartsWith(address, "/");
  if (colon == address.npos || (!is_socket && address.find(':') == colon)) {
    return members->Reject(
        line.offset,
        "the server " + Brief(line.text) + " is not 'HOST:PORT:WEIGHT [NAME]'");
  }
  Server server = {{}, line.offset};
  std::string& id = server.node.id;
  const bool is_named = blank != line.text.npos;
  id = is_named ? line.text.substr(blank + 1)
                : address.substr(0, is_socket ? colon + 1 : colon);
  if (const absl::Status read =
          SetWeight(address.substr(colon + 1), &server.node);
      !read.ok())
    return members->Reject(line.offset, std::string(read.message()));
  if (is_named && absl::EndsWith(id, std::string(kDefaultPort))) {
    members->Note(line.offset, "11211",
                  absl::StrCat("twemproxy hashes all of the name ", Brief(id),
                               ", so its id here has a second \":11211\", "
                               "which the placement drops"));
    id += kDefaultPort;
  }
  return server;
}

absl::Status AddServers(const std::vector<YamlText>& lines,
                        MemberList* members) {
  std::vector<Server> servers;
  for (const YamlText& line : lines) {
    absl::StatusOr<Server> server = ServerOf(line, members);
    if (!server.ok()) return server.status();
    servers.push_back(*std::move(server));
  }
  // With --placement ketama_weighted, the ring would not sort the servers.
  std::stable_sort(servers.begin(), servers.end(),
                   [](const Server& a, const Server& b) {
                     return internal::IsBeforeInTwemproxy(a.node.id, b.node.id);
                   });
  for (Server& server : servers) {
    absl::Status added = members->Add(std::move(server.node), server.offset);
    if (!added.ok()) return added;
  }
  return absl::OkStatus();
}

absl::Status ApplySetting(const YamlSetting& setting, MemberList* members) {
  const std::string& name = setting.name.text;
  const std::string value =
      setting.values.size() == 1 ? setting.values[0].text : "";
  const auto refuse = [&](const std::string& way_out) {
    return members->Reject(setting.name.offset,
                           absl::StrCat("trivet cannot match '", name, ": ",
                                        Shown(value), "'; ", way_out));
  };
  if (name == "servers") return AddServers(setting.values, members);
  if (name == "hash") {
    const std::optional<KeyHash> hash = KeyHashNamed(value);
    if (!hash.has_value())
      return refuse("it has " + absl::StrJoin(KeyHashNames(), ", "));
    members->file.options.key_hash = *hash;
  } else if (name == "distribution") {
    if (value != "ketama") return refuse("only ketama is a ring");
  } else if (name == "hash_tag") {
    if (value.size() != 2)
      return refuse("write two characters in quotes, such as \"{}\"");
    members->file.hash_tag = value;
  } else if (name == "auto_eject_hosts" && value == "true") {
    members->Note(
        setting.name.offset, "eject",
        "with auto_eject_hosts, these owners hold only while no server is "
        "ejected; --remove shows them without one");
  } else if (!HasNoEffectOnOwners(name)) {
    return members->Reject(setting.name.offset,
                           Brief(name) +
                               " is no setting of twemproxy 0.5.0; remove it "
                               "if it has no effect on the owners");
  }
  return absl::OkStatus();
}

}  // namespace

// The pool's name comes first, so "servers:" is indented or inside braces.
bool IsTwemproxyFile(std::string_view text) {
  constexpr std::string_view kMarks[] = {
      " servers:", "\tservers:", "{servers:", "\"servers\":"};
  return absl::c_any_of(kMarks, [text](std::string_view mark) {
    return text.find(mark) != text.npos;
  });
}

absl::Status ParseTwemproxyFile(std::string_view text, MemberList* members) {
  const absl::StatusOr<std::vector<YamlSection>> pools =
      ReadYamlSections(text, *members);
  if (!pools.ok()) return pools.status();
  std::vector<std::string> names;
  for (const YamlSection& pool : *pools) names.push_back(pool.name.text);
  const absl::StatusOr<size_t> chosen = members->ChoosePool(names, "pool");
  if (!chosen.ok()) return chosen.status();
  MembersFile& file = members->file;
  file.written_for = file.options.placement = Placement::kTwemproxy;
  // The pool has this hash under any other --placement too.
  file.options.key_hash = KeyHash::kFnv1a64;
  file.is_whole_pool = true;
  for (const YamlSetting& setting : (*pools)[*chosen].settings) {
    absl::Status applied = ApplySetting(setting, members);
    if (!applied.ok()) return applied;
  }
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

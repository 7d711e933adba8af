// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_target.h"

#include <arpa/inet.h>
#include <libpq-fe.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_keywords.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/url_blanks.h"
#include "src/io/background_log.h"
#include "src/io/dialer.h"
#include "src/io/primary_watch.h"
#include "trivet/adapters/postgres/postgres_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Parameters = std::map<std::string, std::string>;

constexpr size_t kIdentifierMax = 63;

absl::Status ConnectionStringError(const char* why) {
  return absl::InvalidArgumentError(
      absl::StrCat("PostgresOptions.connection ", why));
}

Parameters TakeParameters(PQconninfoOption* options) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> owner(
      options, PQconninfoFree);
  Parameters parameters;
  for (const PQconninfoOption* at = options;
       at != nullptr && at->keyword != nullptr; ++at) {
    if (at->val != nullptr) parameters[at->keyword] = at->val;
  }
  return parameters;
}

std::string GetParameter(const Parameters& parameters, const char* keyword) {
  const auto found = parameters.find(keyword);
  return found == parameters.end() ? "" : found->second;
}

// Whether `host` is a Unix socket or a loopback address.
bool IsLocal(const std::string& host) {
  in_addr v4{};
  in6_addr v6{};
  if (host.empty() || host[0] == '/' || host[0] == '@') return true;
  if (host == "localhost") return true;
  if (inet_pton(AF_INET, host.c_str(), &v4) == 1) {
    return (ntohl(v4.s_addr) >> 24) == 127;
  }
  return inet_pton(AF_INET6, host.c_str(), &v6) == 1 &&
         IN6_IS_ADDR_LOOPBACK(&v6);
}

// Returns the hosts that libpq will connect to. hostaddr overrides host, even
// if it comes from the environment. Otherwise parameters override defaults.
std::string HostsOf(const Parameters& parameters, const Parameters& defaults) {
  for (const char* const keyword : {"hostaddr", "host"}) {
    for (const Parameters* const from : {&parameters, &defaults}) {
      const std::string hosts = GetParameter(*from, keyword);
      if (!hosts.empty()) return hosts;
    }
  }
  return "";
}

absl::Status CheckSchema(const std::string& schema) {
  const bool valid =
      !schema.empty() && schema.size() <= kIdentifierMax &&
      !absl::ascii_isdigit(static_cast<unsigned char>(schema[0])) &&
      std::all_of(schema.begin(), schema.end(), [](unsigned char c) {
        return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '_';
      });
  if (valid) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "PostgresOptions.schema must be 1 to 63 characters from a-z, 0-9 and "
      "'_', and must not start with a digit");
}

// `ports` has one entry for all hosts, or one for each.
std::string NameOfServers(const std::vector<std::string>& hosts,
                          const std::vector<std::string>& ports) {
  std::string name =
      hosts == std::vector<std::string>{""} ? "PostgreSQL" : "PostgreSQL at ";
  for (size_t i = 0; i < hosts.size(); ++i) {
    const std::string& port = ports[std::min(i, ports.size() - 1)];
    absl::StrAppend(&name, i == 0 ? "" : ",", hosts[i], port.empty() ? "" : ":",
                    port);
  }
  return name;
}

PGconn* StartConnection(const Parameters& parameters) {
  std::vector<const char*> keywords;
  std::vector<const char*> values;
  for (const auto& [keyword, value] : parameters) {
    keywords.push_back(keyword.c_str());
    values.push_back(value.c_str());
  }
  keywords.push_back(nullptr);
  values.push_back(nullptr);
  return PQconnectStartParams(keywords.data(), values.data(),
                              /*expand_dbname=*/0);
}

// Returns the parameters with libpq's defaults and service file applied. libpq
// applies a service file only when it connects. The invalid sslmode stops it
// after that step, and before it uses the network.
Parameters EffectiveParameters(Parameters parameters) {
  parameters["sslmode"] = "none";
  PGconn* const connection = StartConnection(parameters);
  parameters = TakeParameters(PQconninfo(connection));
  PQfinish(connection);
  return parameters;
}

// TCP keep-alives stop a NAT from forgetting an idle connection, and reveal a
// dead one before a request needs it. They never give up before
// `answer_timeout`. The URL and the service file take precedence.
void AddKeepalives(absl::Duration answer_timeout, Parameters* parameters) {
  constexpr int64_t kSeconds = 5;
  const int64_t count =
      std::max<int64_t>(3, absl::ToInt64Seconds(answer_timeout) / kSeconds);
  const Parameters effective = EffectiveParameters(*parameters);
  const auto set_default = [&](const char* keyword, int64_t value) {
    if (GetParameter(effective, keyword).empty())
      (*parameters)[keyword] = absl::StrCat(value);
  };
  set_default("keepalives_idle", kSeconds);
  set_default("keepalives_interval", kSeconds);
  set_default("keepalives_count", count);
}

std::vector<std::string> GetParameterList(const Parameters& parameters,
                                          const char* keyword) {
  const std::string list = GetParameter(parameters, keyword);
  if (list.empty()) return {};
  return absl::StrSplit(list, ',');
}

}  // namespace

bool IsPostgresKeyword(const std::string& word) {
  return TakeParameters(PQconninfoParse((word + "=1").c_str(), nullptr))
             .count(word) > 0;
}

PostgresTarget::Hosts PostgresTarget::ListHosts() const {
  const Parameters effective = EffectiveParameters(parameters);
  Hosts hosts{{}, GetParameterList(effective, "host")};
  std::vector<std::string> addresses = GetParameterList(effective, "hostaddr");
  std::vector<std::string> ports = GetParameterList(effective, "port");
  const size_t count = std::max(hosts.names.size(), addresses.size());
  if (hosts.names.empty()) hosts.names.resize(count);
  if (addresses.empty()) addresses.resize(count);
  if (ports.size() <= 1) ports.assign(count, GetParameter(effective, "port"));
  bool usable = count > 0 && hosts.names.size() == addresses.size() &&
                ports.size() == count;
  for (size_t i = 0; usable && i < count; ++i) {
    const std::string& host =
        addresses[i].empty() ? hosts.names[i] : addresses[i];
    int port = 5432;
    usable = !host.empty() &&
             (ports[i].empty() || absl::SimpleAtoi(ports[i], &port)) &&
             port > 0 && port <= 65535;
    hosts.endpoints.push_back({host, port, host[0] == '/' || host[0] == '@'});
  }
  if (usable) return hosts;
  // The settings either mean libpq's default socket, or have a mistake that
  // libpq will report.
  return {{{"", 0, /*is_path=*/true}}, {}};
}

PGconn* PostgresTarget::Connect(const Hosts& hosts,
                                const Dialer::Winner& winner) const {
  Parameters chosen = parameters;
  if (!hosts.names.empty()) {
    chosen["host"] = hosts.names[winner.endpoint];
    // With hostaddr, libpq does not look the name up again.
    chosen["hostaddr"] = winner.address;
    chosen["port"] = absl::StrCat(hosts.endpoints[winner.endpoint].port);
  }
  if (credentials.password_changes()) {
    chosen["password"] = winner.credentials.password;
  }
  AddKeepalives(answer_timeout, &chosen);
  return StartConnection(chosen);
}

std::string PostgresTarget::PlaceSql(const char* table) const {
  return absl::StrCat(
      "(SELECT format('postgres:%s/%s/%s', system_identifier, d.oid, '\"",
      schema, "\".", table,
      "'::regclass::oid) FROM pg_control_system(), pg_database d "
      "WHERE datname = current_database())");
}

absl::StatusOr<PostgresTarget> PostgresTargetOf(
    const PostgresOptions& options) {
  absl::Status status = CheckSchema(options.schema);
  status.Update(CheckDuration("PostgresOptions.answer_timeout",
                              options.answer_timeout, absl::Milliseconds(10),
                              absl::Minutes(1)));
  // libpq skips blanks between keywords, but in a URI, it would take them as
  // part of a name.
  const auto text = absl::StripLeadingAsciiWhitespace(options.connection);
  const bool is_uri = absl::StartsWith(text, "postgres://") ||
                      absl::StartsWith(text, "postgresql://");
  if (is_uri)
    status.Update(
        CheckUrlBlanks("PostgresOptions.connection", options.connection));
  if (!status.ok()) return status;
  char* error = nullptr;
  PQconninfoOption* const parsed =
      PQconninfoParse(options.connection.c_str(), &error);
  // The message is not reported, because it may quote the password.
  PQfreemem(error);
  if (parsed == nullptr) {
    return ConnectionStringError(
        "is not a valid libpq connection string or URI, or has an option that "
        "libpq lacks (schema and password_file have fields in "
        "PostgresOptions)");
  }
  PostgresTarget target;
  target.schema = options.schema;
  target.answer_timeout = options.answer_timeout;
  target.parameters = TakeParameters(parsed);
  const Parameters& given = target.parameters;
  const std::string port = GetParameter(given, "port");
  if (port.find_first_not_of("0123456789,") != port.npos) {
    return ConnectionStringError(
        "has a port that is not a number; in a URI, write a password's '/', "
        "':', '@' and '?' as %XX");
  }
  if (is_uri && (absl::StrContains(GetParameter(given, "host"), '@') ||
                 absl::StrContains(GetParameter(given, "dbname"), '@'))) {
    return ConnectionStringError(
        "has an extra '@'; in a URI, write a password's '@' as %40");
  }
  target.credentials = {GetParameter(given, "password"), options.password_file,
                        options.password_function};
  target.log = options.log;
  status = target.credentials.Check("PostgresOptions");
  if (status.ok()) status = MoveToBackground(&target.log);
  if (!status.ok()) return status;
  // libpq ignores connect_timeout in its non-blocking interface, so trivet must
  // enforce it.
  int seconds = 0;
  target.connect_timeout =
      absl::SimpleAtoi(GetParameter(given, "connect_timeout"), &seconds) &&
              seconds > 0
          ? absl::Seconds(seconds)
          : options.answer_timeout;
  const std::string hosts = HostsOf(given, TakeParameters(PQconndefaults()));
  const std::vector<std::string> each = absl::StrSplit(hosts, ',');
  // A service file may name any host, so treat it as remote.
  const bool is_local = given.count("service") == 0 &&
                        std::all_of(each.begin(), each.end(), IsLocal);
  if (!is_local && GetParameter(given, "sslmode").empty()) {
    target.parameters["sslmode"] = "verify-full";
  }
  target.parameters["target_session_attrs"] = "primary";
  target.parameters["client_encoding"] = "UTF8";
  target.parameters.emplace("fallback_application_name", "trivet");
  target.name = NameOfServers(each, absl::StrSplit(port, ','));
  target.watch =
      MakeForkSafe<PrimaryWatch>(options.answer_timeout,
                                 "To go back to it on purpose, stop the later "
                                 "servers, and restart this process",
                                 target.name);
  return target;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

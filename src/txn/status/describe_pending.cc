// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/describe_pending.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Names every failed address, because any of them may be the current primary's.
absl::Status ErrorOfLinks(const TransportStatus& network,
                          const std::string& role) {
  absl::StatusCode code = absl::StatusCode::kOk;
  std::string text;
  for (const TransportStatus::Link& link : network.links) {
    if (link.role != role || link.error.ok()) continue;
    code = link.error.code();
    absl::StrAppend(&text, text.empty() ? "" : "; ", link.address, ": ",
                    link.error.message());
  }
  return {code, text};
}

}  // namespace

bool IsConnected(const TransportStatus& network, const std::string& role) {
  return std::any_of(network.links.begin(), network.links.end(),
                     [&](const TransportStatus::Link& link) {
                       return link.role == role && link.connected;
                     });
}

bool IsCutOff(const TransportStatus& network, const std::string& role) {
  return !IsConnected(network, role) && !ErrorOfLinks(network, role).ok();
}

absl::Status CheckReachesAPeer(const TransportStatus& network,
                               const std::string& self) {
  const std::vector<std::string>& local = network.local_roles;
  const TransportStatus::Link* failed = nullptr;
  for (const TransportStatus::Link& link : network.links) {
    if (link.role == self) continue;
    if (link.connected) return absl::OkStatus();
    if (!link.error.ok() &&
        std::find(local.begin(), local.end(), link.role) == local.end())
      failed = &link;
  }
  if (failed == nullptr) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "it reaches no peer; check its network and certificate, or start ",
      Quoted(failed->role), ": ",
      ErrorOfLinks(network, failed->role).message()));
}

absl::Status CheckNotExpired(const TransportStatus& network) {
  if (!network.certificate_has_expired) return absl::OkStatus();
  return absl::UnavailableError("the certificate expired at " +
                                absl::FormatTime(absl::RFC3339_sec,
                                                 network.certificate_expiry,
                                                 absl::UTCTimeZone()) +
                                ", so new connections fail; replace its files");
}

absl::Status NotHeard() {
  return absl::UnavailableError(
      "its peers are connected, but none of their messages arrives; check that "
      "they can reach this process");
}

void DescribePending(const std::vector<PendingBranch>& pending,
                     MonotonicTime now, const SharedPeers& peers,
                     const Transport& transport, const std::string& self,
                     const Symptoms& symptoms, RoleReport* report) {
  RoleStatus* const status = &report->status;
  const TransportStatus network = transport.Diagnose();
  status->certificate_expiry = network.certificate_expiry;
  symptoms.Warn(now, report);
  for (Problem& problem : report->problems) {
    // The key of a problem about a silent peer is that peer's name.
    if (IsCutOff(network, problem.key))
      absl::StrAppend(&problem.message, "; ",
                      ErrorOfLinks(network, problem.key).message());
  }
  status->obstacle = CheckNotExpired(network);
  if (!status->obstacle.ok())
    report->Warn(
        {"certificate_expired", std::string(status->obstacle.message())});
  if (const auto failures = symptoms.DescribeFailures(now))
    status->obstacle.Update(absl::UnavailableError(*failures));
  for (const std::string& participant : symptoms.SilentParticipants(now)) {
    if (IsConnected(network, participant) && !symptoms.HeardAnyoneLately(now))
      status->obstacle.Update(NotHeard());
  }
  if (!network.certificate_error.ok()) {
    report->Warn({"certificate_unused",
                  absl::StrCat("the new certificate is not in use: ",
                               network.certificate_error.message())});
  }
  std::map<PeerId, absl::Status> route_errors;
  for (const PendingBranch& branch : pending) {
    UnfinishedBranch& entry = status->unfinished.emplace_back();
    entry.id = peers.IdOf(branch.txn);
    entry.state = branch.state;
    entry.peer = branch.state == UnfinishedBranch::kUnacknowledged
                     ? peers.Read([&](const PeerTable& table) {
                         return table.Name(branch.peer);
                       })
                     : std::string(AddressOf(entry.id.coordinator));
    entry.age = now - branch.since;
    entry.last_error = branch.last_error;
    if (branch.state == UnfinishedBranch::kUnapplied ||
        branch.state == UnfinishedBranch::kMixed) {
      continue;
    }
    const auto [route, is_new] = route_errors.try_emplace(branch.peer);
    if (is_new) {
      route->second = transport.CheckRoute(self, entry.peer, 0);
      const std::optional<std::string> replacement =
          branch.state == UnfinishedBranch::kInDoubt
              ? symptoms.DescribeReplacement(entry.id.coordinator)
              : std::nullopt;
      if (replacement.has_value()) {
        route->second = absl::FailedPreconditionError(*replacement);
        report->Warn({event_name::kOtherLog,
                      "branches are in doubt: " + *replacement,
                      entry.id.coordinator});
      } else if (!IsConnected(network, entry.peer) ||
                 !symptoms.WasHeardLately(entry.peer, now)) {
        route->second.Update(ErrorOfLinks(network, entry.peer));
      }
    }
    entry.last_error = route->second;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

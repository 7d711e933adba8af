// SPDX-License-Identifier: Apache-2.0
// The blocking methods of PostgresTarget, which choose a server and connect to
// it.

#include <libpq-fe.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_primary.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

using Hosts = PostgresTarget::Hosts;

// Returns nullopt if the server is silent for `patience`.
std::optional<absl::Status> FinishConnecting(PGconn* connection,
                                             absl::Duration timeout,
                                             absl::Duration patience) {
  PQsetErrorVerbosity(connection, PQERRORS_VERBOSE);
  PQsetNoticeProcessor(
      connection, [](void*, const char*) {}, nullptr);
  PollLoop::Wait wait{-1, POLLOUT};
  while (PQstatus(connection) != CONNECTION_BAD) {
    wait.fd = PQsocket(connection);
    wait.until = PollLoop::Now() + std::min(timeout, patience);
    if (!PollLoop::Block(wait)) {
      if (patience < timeout) return std::nullopt;
      return absl::UnavailableError("no answer for " +
                                    absl::FormatDuration(timeout));
    }
    const PostgresPollingStatusType next = PQconnectPoll(connection);
    if (next == PGRES_POLLING_OK) return absl::OkStatus();
    wait.events = next == PGRES_POLLING_READING ? POLLIN : POLLOUT;
  }
  return ConnectError(connection);
}

// Connects to the first of `hosts` that works, and that `vet` accepts.
absl::StatusOr<PostgresTarget::Connection> ConnectToOneOf(
    const PostgresTarget& target, const Hosts& hosts,
    absl::FunctionRef<absl::Status(const ServerView&, const Credentials&)>
        vet) {
  const absl::Duration timeout = target.connect_timeout;
  Dialer dialer(target.name, hosts.endpoints, Dialer::Goal::kAddress,
                target.credentials, target.log);
  while (dialer.status().ok()) {
    PollLoop::Block(dialer.Next());
    const auto winner = dialer.Advance(PollLoop::Now(), timeout);
    if (!winner.has_value()) continue;
    PostgresTarget::Connection connection(target.Connect(hosts, *winner),
                                          PQfinish);
    const std::optional<absl::Status> status =
        FinishConnecting(connection.get(), timeout, dialer.patience());
    if (!status.has_value()) {
      dialer.Postpone(PollLoop::Now());
      continue;
    }
    if (!status->ok()) {
      dialer.Rejected(*status, PollLoop::Now());
      continue;
    }
    PQsetnonblocking(connection.get(), 1);  // So that sending can time out.
    QueryReply reply =
        PostgresQuery(connection.get(), timeout).Run(PostgresViewSql());
    if (reply.lost) {
      // A timeout here may mean a full pooler, which accepts the login itself
      // and then queues the query.
      if (reply.timed_out) {
        reply.status = WithMessage(
            reply.status,
            absl::StrCat(reply.status.message(),
                         " after the login; a pooler may be full of clients "
                         "that wait for a prepared row; give trivet a direct "
                         "connection or a pool of its own"));
      }
      dialer.Rejected(reply.status, PollLoop::Now());
      continue;
    }
    const absl::StatusOr<ServerView> view =
        PostgresViewOf(hosts.endpoints[winner->endpoint], reply);
    const absl::Status fit =
        view.ok() ? vet(*view, winner->credentials) : view.status();
    if (fit.ok()) {
      dialer.Established();
      return connection;
    }
    dialer.Refused(fit, PollLoop::Now());
  }
  return dialer.status();
}

PrimaryWatch::Probes ProbesOf(PostgresTarget target) {
  // The watch stores the probes, so they must not own the watch in turn.
  target.watch = nullptr;
  target.log = nullptr;
  target.parameters["target_session_attrs"] = "any";
  const Hosts all = target.ListHosts();
  PrimaryWatch::Probes probes;
  for (size_t i = 0; i < all.endpoints.size(); ++i) {
    Hosts one = {{all.endpoints[i]}, {}};
    if (!all.names.empty()) one.names = {all.names[i]};
    probes.push_back(
        {all.endpoints[i].ToString(),
         [target, one](absl::Duration timeout) -> absl::StatusOr<ServerView> {
           PostgresTarget hurried = target;
           hurried.connect_timeout = timeout;
           ServerView found;
           const auto connection = ConnectToOneOf(
               hurried, one, [&](const ServerView& view, const Credentials&) {
                 found = view;
                 return absl::OkStatus();
               });
           if (!connection.ok()) return connection.status();
           return found;
         }});
  }
  return probes;
}

}  // namespace

absl::StatusOr<PostgresTarget::Connection> PostgresTarget::ConnectAndWait(
    ServerView* view) const {
  return ConnectToOneOf(*this, ListHosts(),
                        [&](const ServerView& own, const Credentials& loaded) {
                          if (view != nullptr) *view = own;
                          return Admit(own, loaded);
                        });
}

absl::Status PostgresTarget::Admit(const ServerView& own,
                                   const Credentials& loaded) const {
  PostgresTarget same_login = *this;
  same_login.credentials = {};
  if (credentials.password_changes())
    same_login.parameters["password"] = loaded.password;
  PrimaryWatch::Probes others;
  for (PrimaryWatch::Probe& probe : ProbesOf(std::move(same_login))) {
    if (probe.name != own.name) others.push_back(std::move(probe));
  }
  return watch->Admit(own, others);
}

absl::Status PostgresTarget::Recheck(const ServerView& own,
                                     MonotonicTime now) const {
  return watch->Recheck(own, now, [this] { return ProbesOf(*this); });
}

absl::Status PostgresTarget::RecheckAddress(const ServerView& own) const {
  for (const PrimaryWatch::Probe& probe : ProbesOf(*this)) {
    if (probe.name == own.name) return watch->RecheckAddress(own, probe);
  }
  return absl::UnavailableError(own.name + " is no longer listed");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

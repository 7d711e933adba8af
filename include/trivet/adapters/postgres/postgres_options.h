// SPDX-License-Identifier: Apache-2.0
//
// PostgresOptions: which PostgreSQL, as whom, and how long to wait for it.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_

#include <string>

#include "absl/time/time.h"

namespace trivet {
inline namespace v0_1 {

struct PostgresOptions {
  // What psql takes: "host=db.internal dbname=shop user=locks", or a URI,
  // "postgresql://locks@db.internal/shop". What it does not say is as libpq has
  // it: from PGHOST, PGPASSWORD, ~/.pgpass and so on. Of several hosts the one
  // is taken that is no standby. All addresses of a name are tried.
  //
  // The server has to prove by a certificate that it is the host it was asked
  // to be (sslmode=verify-full), unless it is at a loopback address or a unix
  // socket, or this names another sslmode. PGSSLMODE cannot weaken that.
  std::string connection;

  // Where trivet's tables stand. Clients exclude each other only with the same
  // one. Of the letters a to z, digits and '_', with no digit first; at most 63
  // bytes.
  std::string schema = "public";

  // How long PostgreSQL may say nothing while something was asked, before the
  // connection is given up: all that was asked of it fails with kUnavailable.
  // In 10 ms..1 min; leases should last at least three times as long, or one is
  // lost with the connection.
  absl::Duration answer_timeout = absl::Seconds(5);
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_

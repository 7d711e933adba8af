// SPDX-License-Identifier: Apache-2.0
//
// The help texts of `trivet lock`.

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_HELP_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_HELP_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

inline constexpr char kRunFooter[] = R"(
  trivet lock run nightly -- ./nightly.sh
  trivet lock run --backend redis://redis.internal -n nightly -- ./nightly.sh
  trivet lock run --once-per 1h report -- ./report.sh
  trivet lock run --limit 4 'gpu#shared' -- ./train.sh

trivet's options end at the first word of COMMAND. A DURATION is a number of
seconds, or a number with ms, s, m or h.

COMMAND receives TRIVET_FENCING_TOKEN ("GENERATION.TOKEN") in its environment.
Pass the token to every resource that COMMAND writes to.

A shared lock's name ends in #shared. A run without --shared waits for all its
holders and admits no new ones. A shared COMMAND also receives TRIVET_SLOT, a
number below the limit that no other holder has.

With --once-per, periods count from the start of 1970 in UTC. If this period's
run has started anywhere, trivet exits silently with status 0. With
--until-success, only a run counts that has exited with 0, and that trivet has
not passed SIGTERM or SIGINT. -v reports a skip. To repeat a run, leave out
--once-per.

If the lease cannot be renewed, trivet stops COMMAND before the lease expires.
It sends SIGTERM when the remaining time falls to --grace or a third of --ttl,
whichever is shorter, and then SIGKILL. These and forwarded signals also go to
COMMAND's descendants. kill -9 of trivet kills COMMAND, but not its descendants.
)";

inline constexpr char kDefaultStore[] = R"(
Percent-encode reserved characters. Without --backend, the URL comes from
TRIVET_LOCK_BACKEND, which keeps a password out of the process list. Without
that, the store is trivet/locks.db in $XDG_STATE_HOME or ~/.local/state, and a
lock excludes only this user's processes. --all-users selects locks.db in
$TRIVET_SHARED_DIR or /var/lib/trivet, which root's first use creates.
)";

inline constexpr char kStatusFooter[] = R"(
Prints one line per lock: 'NAME: free', or
'NAME: held, token GENERATION.TOKEN, by OWNER'. A lock held through another
client library shows no token or owner. A shared lock has a line for each
holder, and one for the caller that waits first in line.
)";

inline constexpr char kListFooter[] = R"(
Prints a row for each holder. REMAINING is the time until its lease expires
without a renewal. With --json, each has lock, mode (exclusive, shared or
waiting), slot, holder, token, remaining_seconds and broken; what is unknown is
null. A name that is not UTF-8 is {"hex": "..."}. The limit is 10000 locks.
)";

inline constexpr char kBreakFooter[] = R"(
Shows the holders and asks. A holder loses a broken lease at its next renewal.
The lock stays blocked until that lease expires, so the next holder never
overlaps with it. A dead holder needs no break: its lease expires by itself.
Without --slot, the first waiter of a shared lock loses its place and retries.
)";

inline constexpr char kQueryStatus[] = R"(
Exit status:
  0      success
  1      error; the reason is on standard error
  69     the backend is unavailable
  >100   invalid arguments
)";

inline constexpr char kRunStatus[] = R"(
Exit status: that of COMMAND, or:
  1      error; the reason is on standard error
  69     the backend stayed unavailable for --wait (without --wait: for 10s or
         --ttl, whichever is shorter)
  75     another owner held the lock until the wait ended
  76     the lock was lost
  126    COMMAND cannot be executed
  127    COMMAND was not found
  128+N  signal N ended COMMAND or the wait
Invalid arguments give a status above 100, and COMMAND does not run.)";

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_HELP_H_

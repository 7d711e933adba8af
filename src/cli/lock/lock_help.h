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
  trivet lock run --local nightly -- ./nightly.sh
  trivet lock run --backend redis://redis.internal -n nightly -- ./nightly.sh
  trivet lock run --backend URL --at-most-every 20h report -- ./report.sh
  trivet lock run --local --limit 4 'gpu#shared' -- ./train.sh

trivet's options end at the first word of COMMAND. A DURATION is a number of
seconds, or a number with ms, s, m, h or d.

COMMAND receives TRIVET_FENCING_TOKEN ("GENERATION.TOKEN") in its environment.
Pass the token to every resource that COMMAND writes to.

A shared lock's name ends in #shared. A run without --shared waits for all its
holders and admits no new ones. A shared COMMAND also receives TRIVET_SLOT, a
number below the limit that no other holder has. A nested run replaces the
token, and a shared one also the slot, so copy them first.

For cron, use --at-most-every with somewhat less than the schedule's interval.
With --once-per, periods count from the start of 1970 in UTC. A job that is
skipped exits silently with status 0; -v says why. A waiting job without --at
reports a missed run and exits with 75 when a later one arrives. With
--until-success, only a run counts that has exited with 0, and that trivet has
not passed SIGTERM, SIGINT, SIGHUP or SIGQUIT. To repeat a run, leave these
options out.

If the lease cannot be renewed, trivet stops COMMAND before the lease expires.
It sends SIGTERM when the remaining time falls to --grace or a third of --ttl,
whichever is shorter, and then SIGKILL. These and forwarded signals also go to
COMMAND's descendants. No SIGKILL follows a forwarded signal. After one, or if a
signal has ended COMMAND, the lock is kept until all descendants have ended.
kill -9 of trivet kills COMMAND and its descendants. trivet needs /proc to find
all descendants, and warns at the start if /proc is not usable.
)";

inline constexpr char kBackendsHint[] = R"(
`trivet lock --help` lists the URLs for --backend.)";

inline constexpr char kChoiceOfStore[] = R"(
Percent-encode reserved characters. There is no default store: pass --backend,
--local or --all-users, or else set TRIVET_LOCK_BACKEND to a URL. Cron and sudo
drop that variable, and a nested run inherits none of the flags.

--local selects trivet/locks.db in $XDG_STATE_HOME or ~/.local/state, so a lock
excludes only this user's commands on this machine. --all-users selects locks.db
in $TRIVET_SHARED_DIR or /var/lib/trivet, which root's first use creates. Both
files must be on a local disk.
)";

inline constexpr char kStatusFooter[] = R"(
Prints one line per lock: 'NAME: free', or
'NAME: held, token GENERATION.TOKEN, by OWNER'. A lock held through another
client library shows no token or owner. A shared lock has a line for each
holder, and one for each caller that waits first in a line; also under its name
without #shared. A job has one more line about its last run.
)";

inline constexpr char kListFooter[] = R"(
Prints a row for each holder. REMAINING is the time until its lease expires
without a renewal. With --json, each has lock, mode (exclusive, shared or
waiting), slot, holder, token, remaining_seconds and broken; what is unknown is
null. A name that is not UTF-8 is {"hex": "..."}. The limit is 10000 locks.

A caller that waits "at the gate" of a shared lock, usually a writer, keeps new
holders out. One that waits "in line" does not. JSON has that as waits_at.

A second table has the last runs of jobs. With --jobs and --json, each has job,
period_seconds, started, host, result (running, succeeded, failed or unknown)
and cause. A record lasts for a year; `trivet lock reset` removes it.
)";

inline constexpr char kBreakFooter[] = R"(
Shows the holders and asks. A holder loses a broken lease at its next renewal.
The lock stays blocked until that lease expires, so the next holder never
overlaps with it. A dead holder needs no break: its lease expires by itself.
Callers that wait for a shared lock keep their places.
)";

inline constexpr char kResetFooter[] = R"(
Shows the job's last run and asks. The next caller then runs the job, whatever
the periods or the interval. Use it after a wrong clock has used up periods.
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
         --ttl, whichever is shorter, unless it has once found the lock held)
  75     another owner held the lock until the wait ended, or until a job's
         later caller arrived; see -E
  76     the lock was lost
  126    COMMAND could not be started
  127    COMMAND was not found
  128+N  signal N ended COMMAND or the wait
Invalid arguments give a status above 100, and COMMAND does not run.)";

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_HELP_H_

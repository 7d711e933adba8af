/* SPDX-License-Identifier: Apache-2.0
 *
 * P7 and P8 of src/txn/DESIGN.md: two processes of one participant open, pause
 * and die at any step, over one log, one resource and one branch that commits.
 * Once, while both are down, the log is replaced by an empty one, a foreign one
 * or a backup from before the last Open.
 *
 * The branch must never be rolled back after its yes vote, and Open must find a
 * mismatch only after the log was replaced.
 *
 * BUG_name plants a mistake; each must be found (CMakeLists.txt lists them).
 */
#define CLAIMS 5

mtype = { NO_ID, OURS, FOREIGN };
mtype = { NOTHING, PREPARED, RESOLVED };
mtype = { DOWN, IDENTIFIED, CLAIMED, BOUND, FENCED, SERVING };

typedef Log { byte epoch; mtype id = NO_ID; byte low; byte high; mtype record = NOTHING };
Log log;
Log backup;
bit replaced;
byte claims;

byte stored;      /* The resource's epoch. */
bit held;         /* The branch is prepared there. */
bit voted;
bit forgotten;    /* The coordinator has the ack, and now presumes abort. */

#ifdef BUG_resource_not_fenced
#define IS_CURRENT (1)
#else
#define IS_CURRENT (stored == epoch)
#endif
#ifdef BUG_empty_log_accepted
#define IS_LOST (0)
#else
#define IS_LOST (log.id == NO_ID && before != 0)
#endif
#ifdef BUG_foreign_log_accepted
#define IS_FOREIGN (0)
#else
#define IS_FOREIGN (log.id == FOREIGN)
#endif
/* The log's own epoch rises with every try. */
#ifdef BUG_backup_judged_by_claim
#define IS_BACKUP (log.id == OURS && before >= log.epoch)
#else
#define IS_BACKUP (log.id == OURS && before > log.high)
#endif
#ifdef BUG_old_data_judged_before_claim
#define IS_OLD_DATA (log.id == OURS && before < log.low)
#else
#define IS_OLD_DATA (log.id == OURS && stored < log.low)
#endif
#ifdef BUG_fenced_before_recorded
#define MAY_FENCE (step == CLAIMED || step == BOUND)
#else
#define MAY_FENCE (step == BOUND)
#endif
/* PA-40 */
#ifdef BUG_copy_lacks_the_id
#define COMPACT log.id = NO_ID
#else
#define COMPACT skip
#endif

byte running;

inline Copy(from, to) {
  to.epoch = from.epoch; to.id = from.id; to.low = from.low; to.high = from.high;
  to.record = from.record
}
inline Die() { step = DOWN; epoch = 0; before = 0; knows = NOTHING; running-- }
inline RollBack() { assert(!voted); held = 0 }

#define MAY_APPEND (log.epoch == epoch)

active [2] proctype Process() {
  mtype step = DOWN;
  mtype knows = NOTHING;
  byte before, epoch;
end:
  do
  :: d_step { step == DOWN && claims < CLAIMS -> claims++; running++; before = stored; step = IDENTIFIED }
  :: d_step { step == IDENTIFIED ->
       log.epoch++;
       if
       :: IS_LOST || IS_FOREIGN || IS_BACKUP || IS_OLD_DATA -> assert(replaced); Die()
       :: else -> epoch = log.epoch; knows = log.record; step = CLAIMED
       fi }
  :: d_step { step == CLAIMED && MAY_APPEND -> log.id = OURS; log.low = stored; log.high = epoch; step = BOUND }
  :: d_step { MAY_FENCE && stored < epoch -> stored = epoch; step = FENCED }
  :: d_step { step == FENCED && MAY_APPEND -> log.low = epoch; step = SERVING }
  :: d_step { step == SERVING && MAY_APPEND -> COMPACT }
  /* PA-1, PA-3, PA-4. A crash or a pause may come between the two steps. */
  :: d_step { step == SERVING && IS_CURRENT && !voted -> held = 1 }
  :: d_step { step == SERVING && IS_CURRENT && MAY_APPEND && held && !voted ->
       log.record = PREPARED; knows = PREPARED; voted = 1 }
  /* PA-9: the ack may come before Apply. */
  :: d_step { step == SERVING && MAY_APPEND && knows == PREPARED && !forgotten ->
       log.record = RESOLVED; knows = RESOLVED; forgotten = 1 }
  :: d_step { step == SERVING && IS_CURRENT && knows == RESOLVED && held -> held = 0 }
  /* PA-23, and PA-10 after CO-17. */
  :: d_step { step == SERVING && IS_CURRENT && knows == NOTHING && held -> RollBack() }
  :: d_step { step == SERVING && IS_CURRENT && knows == PREPARED && forgotten && held -> RollBack() }
  :: d_step { step != DOWN -> Die() }
  od
}

#define MAY_REPLACE (running == 0 && !replaced)

active proctype Operator() {
end:
  do
  :: d_step { running == 0 && backup.epoch == 0 && !replaced -> Copy(log, backup) }
  :: d_step { MAY_REPLACE && backup.epoch < stored -> replaced = 1; Copy(backup, log) }
  :: d_step { MAY_REPLACE -> replaced = 1; log.id = FOREIGN; log.high = log.epoch; log.record = NOTHING }
  od
}

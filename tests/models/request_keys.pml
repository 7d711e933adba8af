/* SPDX-License-Identifier: Apache-2.0
 *
 * Request keys, results and stored refusals, as src/txn/DESIGN.md has them:
 * three tries of one request, in any overlap, at two participants. The first
 * participant may let the key expire. two_phase_commit.pml proves the commit
 * itself, so here a decision is one step.
 *
 * The result of try t is t + 1, and 0 is no result. A vote stays in the network
 * until the participant's next one replaces it. The caller may miss any outcome.
 *
 * BUG_name plants a mistake; each must be found (CMakeLists.txt lists them).
 */
#define TRIES 3
#define IX(t, p) ((t) * 2 + (p))
#define TOO_LARGE 9

mtype = { IDLE, PREPARING, COMMITTED, ABORTED };
mtype = { NONE, YES, REPEAT, BUSY, REFUSAL, MISTAKE };

mtype state[TRIES] = IDLE;
mtype vote[TRIES * 2] = NONE;     /* In the network, */
byte voted_result[TRIES * 2];
mtype counted[TRIES * 2] = NONE;  /* and at the coordinator. */
byte counted_result[TRIES * 2];
byte told[2];                     /* The results that the caller has seen. */
bit told_refusal;                 /* The caller has seen a refusal. */
bit was_refused;                  /* A resource has refused the work. */
bit has_expired;

byte prepared[2];                 /* The try that holds the key, plus 1. */
byte result[2];                   /* Of that try, in the resource, */
byte logged[2];                   /* and in Prepared. */
byte remembered[2];               /* The result of the committed key. */
bit refused[2];                   /* A refusal is stored with the key. */
byte applied[2];                  /* The result of the try that took effect. */

/* CO-29, PA-37: the resource learns the key. */
#ifdef BUG_key_not_passed_on
#define KNOWS(p) (0)
#else
#define KNOWS(p) (remembered[p] != 0)
#endif
/* The resource's own rule. */
#ifdef BUG_prepared_key_is_a_refusal
#define IN_PROGRESS REFUSAL
#else
#define IN_PROGRESS BUSY
#endif
/* PA-59 */
#ifdef BUG_refusal_not_stored
#define IS_STORED 0
#else
#define IS_STORED 1
#endif
/* PA-38 */
#ifdef BUG_result_not_logged
#define LOGGED(r) 0
#else
#define LOGGED(r) (r)
#endif
/* PA-39 */
#ifdef BUG_large_result_accepted
#define ON_LARGE_RESULT(t, p) Prepare(t, p, TOO_LARGE)
#else
#define ON_LARGE_RESULT(t, p) Vote(t, p, MISTAKE, 0)
#endif
/* CO-30 */
#ifdef BUG_mixed_key_votes_commit
#define IS_MIXED(t) (0)
#else
#define IS_MIXED(t) (counted[IX(t, 0)] != counted[IX(t, 1)])
#endif
/* CO-31 */
#ifdef BUG_repeat_has_no_result
#define RESULT_OF(t, p) (vote[IX(t, p)] == YES -> voted_result[IX(t, p)] : 0)
#else
#define RESULT_OF(t, p) voted_result[IX(t, p)]
#endif
/* CO-32 */
#ifdef BUG_every_no_is_a_refusal
#define IS_REFUSAL(v) (1)
#else
#define IS_REFUSAL(v) (v == REFUSAL)
#endif

inline Vote(t, p, kind, r) { vote[IX(t, p)] = kind; voted_result[IX(t, p)] = r }
inline Refuse(t, p) { was_refused = 1; refused[p] = IS_STORED; Vote(t, p, REFUSAL, 0) }
inline Prepare(t, p, r) {
  prepared[p] = t + 1; result[p] = r; logged[p] = LOGGED(r);
  assert(logged[p] != TOO_LARGE);
  Vote(t, p, YES, r)
}
inline Release(p) { prepared[p] = 0; result[p] = 0; logged[p] = 0 }
inline Tell(t, p) {
  assert(counted_result[IX(t, p)] != 0);
  assert(told[p] == 0 || told[p] == counted_result[IX(t, p)]);
  told[p] = counted_result[IX(t, p)]
}
inline Decide(t, decision) {
  state[t] = decision; counted_result[IX(t, 0)] = 0; counted_result[IX(t, 1)] = 0
}

#define ASKED(t, p) (state[t] == PREPARING && prepared[p] != t + 1)
#define IS_NEW(t, p) (ASKED(t, p) && prepared[p] == 0 && !KNOWS(p) && !refused[p])
#define IS_NO(v) (v == BUSY || v == REFUSAL || v == MISTAKE)
#define WAITS(t, p) (state[t] == PREPARING && counted[IX(t, p)] == NONE)
#define ALL_IN(t) (state[t] == PREPARING && counted[IX(t, 0)] != NONE && counted[IX(t, 1)] != NONE)
#define COMMITS(t, p) (state[t] == COMMITTED && counted[IX(t, p)] == YES)

#define BRANCH(t, p) \
  :: d_step { IS_NEW(t, p) -> Prepare(t, p, t + 1) } \
  :: d_step { IS_NEW(t, p) && t == 0 -> Refuse(t, p) } \
  :: d_step { IS_NEW(t, p) && t == 0 -> ON_LARGE_RESULT(t, p) } \
  :: d_step { ASKED(t, p) && prepared[p] != 0 -> Vote(t, p, IN_PROGRESS, 0) } \
  :: d_step { ASKED(t, p) && prepared[p] == 0 && KNOWS(p) -> Vote(t, p, REPEAT, remembered[p]) } \
  :: d_step { ASKED(t, p) && refused[p] -> Vote(t, p, REFUSAL, 0) } \
  /* The participant restarts in doubt, and votes from its log. */ \
  :: d_step { state[t] == PREPARING && prepared[p] == t + 1 -> Vote(t, p, YES, logged[p]) } \
  :: d_step { WAITS(t, p) && (vote[IX(t, p)] == YES || vote[IX(t, p)] == REPEAT) -> \
       counted[IX(t, p)] = vote[IX(t, p)]; counted_result[IX(t, p)] = RESULT_OF(t, p) } \
  :: d_step { WAITS(t, p) && IS_NO(vote[IX(t, p)]) -> \
       assert(was_refused || !IS_REFUSAL(vote[IX(t, p)])); \
       told_refusal = told_refusal || IS_REFUSAL(vote[IX(t, p)]); Decide(t, ABORTED) } \
  :: d_step { prepared[p] == t + 1 && COMMITS(t, p) -> \
       assert(applied[p] == 0); applied[p] = result[p]; remembered[p] = result[p]; Release(p) } \
  :: d_step { prepared[p] == t + 1 && state[t] != PREPARING && !COMMITS(t, p) -> Release(p) }

#define TRY(t) \
  :: d_step { state[t] == IDLE && (t == 0 || state[(t + TRIES - 1) % TRIES] != IDLE) -> state[t] = PREPARING } \
  :: d_step { state[t] == PREPARING -> Decide(t, ABORTED) } \
  :: d_step { ALL_IN(t) && IS_MIXED(t) -> assert(has_expired); Decide(t, ABORTED) } \
  :: d_step { ALL_IN(t) && !IS_MIXED(t) -> Decide(t, COMMITTED) } \
  :: d_step { ALL_IN(t) && !IS_MIXED(t) -> Tell(t, 0); Tell(t, 1); Decide(t, COMMITTED) } \
  BRANCH(t, 0) \
  BRANCH(t, 1)

#define HAS_COMMITTED (state[0] == COMMITTED || state[1] == COMMITTED || state[2] == COMMITTED)
#define DISAGREES(p) (told[p] != 0 && applied[p] != 0 && told[p] != applied[p])

active proctype World() {
end:
  do
  TRY(0)
  TRY(1)
  TRY(2)
  :: d_step { remembered[0] != 0 || refused[0] -> remembered[0] = 0; refused[0] = 0; has_expired = 1 }
  :: d_step { told_refusal && !has_expired && HAS_COMMITTED -> assert(false) }
  :: d_step { DISAGREES(0) || DISAGREES(1) -> assert(false) }
  od
}

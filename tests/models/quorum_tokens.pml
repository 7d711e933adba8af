/* SPDX-License-Identifier: Apache-2.0
 *
 * Fencing tokens on a quorum, by the rules T1 to T8 of
 * src/adapters/quorum/DESIGN.md. Each request is a step of its own, and there
 * is no clock: a node may give its lease to either caller at any moment.
 * A grant shares its step with the read, since an earlier one only voids more.
 *
 * The nodes 0, 1 and 2 are the list. Node 2 has missed the token PAST. At any
 * moment, one node loses its disk. With -DREPLACE, node 3 replaces one node
 * instead, and the others restart with the new list one by one.
 *
 *   spin -a [-DREPLACE] [-DBUG_name] quorum_tokens.pml
 */
#define PAST 2
#define HAS(set, n) (((set) >> (n)) & 1)
#define IS_MAJORITY(set) (((set) & ((set) - 1)) != 0)

typedef Node {
  byte list = 7;    /* This and the other sets have one bit for each node. */
  byte counter;
  byte awaited      /* Empty once the node has caught up. */
}
Node node[4];

typedef Caller {
  byte list = 7;
  byte witnesses;
  byte tickets;     /* The witnesses that would accept the caller's ticket. */
  byte highest;
  byte stored
}
Caller caller[2];
#define HAS_CHOSEN(c) IS_MAJORITY(caller[c].witnesses)
#define HAS_TOKEN(c) (HAS_CHOSEN(c) && caller[c].stored == caller[c].witnesses)

byte newest = 7;    /* The operator's list. */
bit has_struck;

inline Void(n) {
  caller[0].tickets = caller[0].tickets & ~(1 << n);
  caller[1].tickets = caller[1].tickets & ~(1 << n)
}

inline Raise(target, value) { target = (target > value -> target : value) }

#ifdef BUG_lagging_witness
#define SERVES(n, c) (node[n].list == caller[c].list && HAS(node[n].list, n))
#else
#define SERVES(n, c) (node[n].list == caller[c].list && HAS(node[n].list, n) && \
                      node[n].awaited == 0)
#endif

/* The requests of caller c to node n. By symmetry, caller 0 chooses first. */
proctype Requests(byte c, n) {
end:
  do
  :: d_step {
       SERVES(n, c) && !HAS(caller[c].witnesses, n) &&
       !HAS_CHOSEN(c) && (c == 0 || caller[c].witnesses == 0 || HAS_CHOSEN(0)) ->
#ifndef BUG_ticket_outlives_grant
       Void(n);
#endif
       caller[c].witnesses = caller[c].witnesses | (1 << n);
       caller[c].tickets = caller[c].tickets | (1 << n);
       Raise(caller[c].highest, node[n].counter)
     }
  :: d_step {
       SERVES(n, c) && HAS_CHOSEN(c) ->
       Raise(node[n].counter, caller[c].highest + 1);
       caller[c].stored = caller[c].stored | (caller[c].tickets & (1 << n));
       assert(!HAS_TOKEN(c) || caller[c].highest >= PAST);
       assert(!HAS_TOKEN(0) || !HAS_TOKEN(1) ||
              caller[0].highest < caller[1].highest)
     }
  :: d_step { n == 0 && caller[c].witnesses == 0 -> caller[c].list = newest }
  od
}

/* Node n copies the counter of `peer`. */
proctype CatchUp(byte n, peer) {
end:
  do
  :: d_step {
#ifndef BUG_answers_another_list
       node[peer].list == node[n].list &&
#endif
       HAS(node[n].awaited, peer) ->
       Raise(node[n].counter, node[peer].counter);
#ifndef BUG_ticket_outlives_catch_up
       Void(peer);
#endif
#ifdef BUG_catches_up_with_majority
       node[n].awaited = 0
#else
       node[n].awaited = node[n].awaited & ~(1 << peer)
#endif
     }
  od
}

inline Restart(n) {
  Void(n);
  node[n].list = newest;
  node[n].awaited = newest & ~(1 << n)
}

proctype Operator(byte n) {
end:
  do
  :: d_step {
       !has_struck && n < 3 ->
       has_struck = 1;
#ifdef REPLACE
       newest = 15 & ~(1 << n)
#else
       node[n].counter = 0;
       Restart(n)
#endif
     }
  :: d_step { node[n].list != newest && HAS(newest, n) -> Restart(n) }
  od
}

init {
  byte n, other;
  atomic {
    node[0].counter = PAST;
    node[1].counter = PAST;
    for (n : 0 .. 3) {
      run Operator(n);
      run Requests(0, n);
      run Requests(1, n);
      for (other : 0 .. 3) { run CatchUp(n, other) }
    }
  }
}

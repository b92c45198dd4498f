/*
 * Marks, dispatch ranges, leases and attachment for one queue (ADR 0058). docs/internals/models.md says what the model
 * leaves out.
 *
 * Three nodes have one consumer each, with a prefetch of one. The queue has the messages 0 to MESSAGES - 1, and a set of
 * messages or nodes is a mask of bits. Raft is one committed state: only the elected master changes it.
 *
 * Each BUG_ macro inserts one error, which the search must find.
 */
#define NODES 3
#ifndef MESSAGES
#define MESSAGES 3
#endif
#ifndef FAULTS
#define FAULTS 2
#endif
#define BOUNDED 1

#define bit(i) (1 << (i))
#define has(set, i) (((set) & bit(i)) != 0)
#define below(position) ((1 << (position)) - 1)
#define max(a, b) ((a) > (b) -> (a) : (b))
#define min(a, b) ((a) < (b) -> (a) : (b))

/* The committed state. */
byte stored = MESSAGES - 1; /* The messages before this one have been sent. */
byte live = below(MESSAGES - 1);
byte rangeStart;
byte suspectBelow;
byte marks = bit(0) | bit(1);
byte expired; /* The nodes whose leases have ended since they last attached. */

/* The memory of the elected master. */
byte master = 0;
byte attached = below(NODES);
byte awaited;
byte formerBound;
byte assigned[NODES]; /* The message that the master has given to each node, or that the node has reported. */
byte settling;        /* The messages whose acknowledgements are proposed, and not committed. */

/* A deposed master that has not noticed. It goes on delivering from its last state to the nodes that follow it. */
byte staleFollowers;
byte staleReady;
byte staleSuspectBelow;

/* The nodes and their consumers. */
byte held[NODES];
byte acknowledged[NODES]; /* The node repeats these acknowledgements until the log has them. */
byte faults;

/* For the checks only. */
byte delivered;
byte mayBeMarked; /* The messages that were stored when some node with a mark was last lost. */

hidden byte bound, counted, i, ready;

inline computeBound() {
  bound = MESSAGES;
  counted = 0;
  for (i : rangeStart .. MESSAGES - 1) {
    if
    :: has(live, i) && counted == BOUNDED -> bound = min(bound, i)
    :: has(live, i) && counted < BOUNDED -> counted++
    :: else
    fi
  }
}

/* The messages that the master may deliver now. */
inline computeReady() {
  computeBound();
  ready = live & ~(settling | assigned[0] | assigned[1] | assigned[2]);
#ifndef BUG_MASTER_PASSES_ITS_BOUND
  ready = ready & below(bound);
#endif
#ifndef BUG_EARLY_DELIVERY_WITHIN_THE_BOUND
  ready = (awaited != 0 -> ready & ~below(formerBound) : ready)
#endif
}

/*
 * The rules. A message comes a second time only with a mark. A message that was stored after the last loss of a node has
 * no mark. While a consumer holds a message, another one gets it only after the lease of the holder's node.
 */
inline deliver(to, message, markedBelow) {
  assert(!has(delivered, message) || message < markedBelow);
  assert(message >= markedBelow || has(mayBeMarked, message));
  for (i : 0 .. NODES - 1) {
    assert(!has(held[i], message) || has(expired, i))
  }
  delivered = delivered | bit(message);
  held[to] = bit(message)
}

/* The end of a lease, or of a process: the node's messages below that position count as delivered. */
inline releaseMarks(node, heldBelow) {
  if
  :: has(marks, node) ->
#ifdef BUG_LATER_EXPIRY_LOWERS_THE_MARK
     suspectBelow = heldBelow
#else
     suspectBelow = max(suspectBelow, heldBelow)
#endif
  :: else
  fi;
  marks = marks & ~bit(node);
  awaited = awaited & ~bit(node);
  formerBound = (awaited == 0 -> 0 : formerBound);
  staleFollowers = staleFollowers & ~bit(node);
  assigned[node] = 0
}

inline firstOf(set) {
  i = 0;
  do
  :: has(set, i) -> break
  :: else -> i++
  od
}

active [NODES] proctype Node() {
  byte message;
  do
  /* The master marks the node, before its first delivery. */
  :: d_step { has(attached, _pid) && !has(marks, _pid) -> marks = marks | bit(_pid) }

  /* The master delivers any ready message: selectors and priorities can skip some. */
  :: atomic {
#ifdef BUG_DELIVERY_BEFORE_THE_MARK
       has(attached, _pid) && assigned[_pid] == 0 && held[_pid] == 0 ->
#else
       has(attached & marks, _pid) && assigned[_pid] == 0 && held[_pid] == 0 ->
#endif
       select (message : 0 .. MESSAGES - 1);
       d_step {
         computeReady();
         if
         :: has(ready, message) -> deliver(_pid, message, suspectBelow); assigned[_pid] = bit(message)
         :: else
         fi;
         message = 0
       }
     }

  /* A stale master delivers. */
  :: d_step {
       has(staleFollowers, _pid) && held[_pid] == 0 && staleReady != 0 ->
       firstOf(staleReady);
       message = i;
       staleReady = staleReady & ~bit(message);
       deliver(_pid, message, staleSuspectBelow);
       message = 0
     }

  /* The consumer acknowledges its message. */
  :: d_step { held[_pid] != 0 -> acknowledged[_pid] = acknowledged[_pid] | held[_pid]; held[_pid] = 0 }

  /* The master proposes the acknowledgement, and frees the window at once. */
  :: d_step {
       has(attached, _pid) && (acknowledged[_pid] & assigned[_pid]) != 0 ->
       settling = settling | (acknowledged[_pid] & assigned[_pid]);
       assigned[_pid] = assigned[_pid] & ~settling
     }

  /* The node attaches, and reports what it holds. After the end of its lease, it holds nothing. */
  :: d_step {
       !has(attached, _pid) ->
       if
       :: has(expired, _pid) -> held[_pid] = 0; acknowledged[_pid] = 0
       :: else
       fi;
#ifdef BUG_REPORT_LACKS_ACKNOWLEDGED
       assigned[_pid] = held[_pid] & live & ~settling;
#else
       assigned[_pid] = (held[_pid] | acknowledged[_pid]) & live & ~settling;
#endif
       expired = expired & ~bit(_pid);
       attached = attached | bit(_pid);
       awaited = awaited & ~bit(_pid);
       formerBound = (awaited == 0 -> 0 : formerBound);
       staleFollowers = staleFollowers & ~bit(_pid)
     }

  /* A partition cuts a slave off. */
  :: d_step {
       has(attached, _pid) && master != _pid && faults < FAULTS ->
       faults++;
       attached = attached & ~bit(_pid);
       mayBeMarked = below(stored)
     }

  /* The master ends the lease of a node that is not attached. Its entry follows the proposed acknowledgements. */
  :: d_step {
       has(marks & ~attached, _pid) && settling == 0 ->
       bound = (has(awaited, _pid) -> formerBound : 0);
       for (i : 0 .. MESSAGES - 1) {
         bound = (has(assigned[_pid], i) -> max(bound, i + 1) : bound)
       }
       releaseMarks(_pid, bound);
       expired = expired | bit(_pid)
     }

  /* A slave crashes and starts again. Its new epoch marks all messages within the bound. */
  :: d_step {
       master != _pid && has(marks, _pid) && settling == 0 && faults < FAULTS ->
       faults++;
       mayBeMarked = below(stored);
       computeBound();
       bound = min(bound, stored);
       releaseMarks(_pid, bound);
       held[_pid] = 0;
       acknowledged[_pid] = 0;
       attached = attached & ~bit(_pid)
     }

  /* This node is elected. The proposals of the old master are lost, and that master may go on with its followers. */
  :: d_step {
       master != _pid && faults < FAULTS ->
       faults++;
       computeReady();
       staleReady = ready;
       staleSuspectBelow = suspectBelow;
       staleFollowers = attached & marks & ~bit(_pid);
       mayBeMarked = below(stored);
       master = _pid;
       attached = 0;
       awaited = marks;
       formerBound = (awaited == 0 -> 0 : min(bound, stored));
       for (i : 0 .. NODES - 1) {
         assigned[i] = 0
       }
       settling = 0
     }
  od
}

active proctype Log() {
  do
  /* A message is stored. */
  :: d_step { stored < MESSAGES -> live = live | bit(stored); stored++ }

  /* The proposed acknowledgements are committed. */
  :: d_step {
       settling != 0 ->
       live = live & ~settling;
       for (i : 0 .. NODES - 1) {
         acknowledged[i] = acknowledged[i] & ~settling
       }
       settling = 0;
       rangeStart = (live == 0 -> 0 : rangeStart)
     }

  /* An entry moves the start of the bound. */
  :: d_step { live != 0 && rangeStart + 1 < stored -> rangeStart++ }
  od
}

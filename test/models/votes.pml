/*
 * What Lockstep adds to Raft's elections: a witness (ADR 0010), and members that abstain after losing their disks
 * (`FollowerState`). docs/internals/models.md says what the model leaves out.
 *
 * The members 0 and 1 have a state, and member 2 is the witness. A log is a number with two bits for the term of each
 * entry, the first entry lowest. A set of members is a mask of bits. A leader's message reaches a follower in one step,
 * and the reply is a later step, so a disk can be lost in between.
 *
 * Each BUG_ macro inserts one error, which the search must find.
 */
#define MEMBERS 3
#define WITNESS 2
#define NOBODY MEMBERS
#ifndef TERMS
#define TERMS 3
#endif
#ifndef ENTRIES
#define ENTRIES 3
#endif

#define bit(i) (1 << (i))
#define has(set, i) (((set) & bit(i)) != 0)
#define isMajority(set) (((set) & ((set) - 1)) != 0)
#define min(a, b) ((a) < (b) -> (a) : (b))
#define prefix(entries, count) ((entries) & ((1 << (2 * (count))) - 1))
#define lengthOf(entries) ((entries) > 63 -> 4 : ((entries) > 15 -> 3 : ((entries) > 3 -> 2 : ((entries) > 0 -> 1 : 0))))
#define last(m) lengthOf(log[m])
#define lastTerm(m) (log[m] == 0 -> 0 : log[m] >> (2 * (last(m) - 1)))
#define isUpToDate(m, other) (lastTerm(m) > lastTerm(other) || (lastTerm(m) == lastTerm(other) && last(m) >= last(other)))
#define agree(m, other, count) (prefix(log[m], count) == prefix(log[other], count))
#define pair(leader, m) (MEMBERS * (leader) + (m))

/* The disks. */
byte term[MEMBERS];
byte votedFor[MEMBERS] = NOBODY;
byte log[MEMBERS];
byte abstaining;
byte released; /* The witness has only the shape of its entries up to here. */

/* The memory of candidates and leaders. Two members can lead at once, in different terms. */
byte leaders;
byte votes[MEMBERS]; /* Not empty: the member is a candidate. */
byte commitIndex[MEMBERS];

/* What a leader knows of a member, by `pair`. */
byte matchIndex[MEMBERS * MEMBERS];
byte admitIndex[MEMBERS * MEMBERS]; /* 0: none yet. */
byte knownToAbstain[MEMBERS];       /* By leader: the members that it does not count. */

byte replacedByShape; /* The witness has lost its entries up to here with its disk, and has got only their shape back. */

/* For the checks only. */
byte committed;  /* The longest log that a leader has committed. */
byte ledTerms;   /* A bit for each term that has had a leader. */

hidden byte i, count, holders;

/* Spin lets no loop be the last statement of a `d_step`, so some inlines end with `skip`. */

inline forget(leader, m) {
  matchIndex[pair(leader, m)] = 0;
  admitIndex[pair(leader, m)] = 0
}

inline stepDown(m) {
  leaders = leaders & ~bit(m);
  votes[m] = 0;
  commitIndex[m] = 0;
  knownToAbstain[m] = 0;
  for (i : 0 .. MEMBERS - 1) { forget(m, i) }
  skip
}

inline learnTerm(m, later) {
  if
  :: later > term[m] -> term[m] = later; votedFor[m] = NOBODY; stepDown(m)
  :: else
  fi
}

inline append(m) {
  log[m] = log[m] | (term[m] << (2 * last(m)))
}

/* Rule 1: a term has one leader. Rule 2: a leader has all entries that were committed in earlier terms. */
inline lead(m) {
  assert(!has(ledTerms, term[m]));
  ledTerms = ledTerms | bit(term[m]);
  count = lengthOf(committed);
  assert(count == 0 || term[m] < (committed >> (2 * (count - 1))) || prefix(log[m], count) == committed);
  votes[m] = 0;
  leaders = leaders | bit(m);
  append(m)
}

/* A leader commits an entry of its own term that one other member has, unless that member abstains. */
inline commit(leader, m) {
  count = matchIndex[pair(leader, m)];
  if
#ifdef BUG_ABSTAINING_MEMBER_COUNTS
  :: count > commitIndex[leader] && (prefix(log[leader], count) >> (2 * (count - 1))) == term[leader] ->
#else
  :: count > commitIndex[leader] && (prefix(log[leader], count) >> (2 * (count - 1))) == term[leader] &&
     !has(knownToAbstain[leader], m) ->
#endif
    commitIndex[leader] = count;
    /* Rule 3: no two leaders commit different entries. */
    assert(prefix(committed, min(count, lengthOf(committed))) == prefix(log[leader], min(count, lengthOf(committed))));
    if
    :: count > lengthOf(committed) -> committed = prefix(log[leader], count)
    :: else
    fi
  :: else
  fi
}

/* Rule 4: some disk has each committed entry with its content. A shape has none. */
inline checkContents() {
  for (count : 1 .. lengthOf(committed)) {
    holders = 0;
    for (i : 0 .. MEMBERS - 1) {
      if
      :: prefix(log[i], count) == prefix(committed, count) && (i != WITNESS || count > released) -> holders++
      :: else
      fi
    }
    assert(holders > 0)
  }
  skip
}

#ifdef BUG_EMPTY_MEMBER_VOTES
#define mayVote(m) true
#else
#define mayVote(m) (!has(abstaining, m))
#endif

/* The witness may drop the committed entries that both members with a state have. */
#ifdef BUG_WITNESS_RELEASES_WHAT_IS_COMMITTED
#define releasable(leader) commitIndex[leader]
#else
#define releasable(leader) min(commitIndex[leader], matchIndex[pair(leader, 1 - (leader))])
#endif

/* The steps between the member `self` and one other member. The `third` only confirms rounds. */
#define third (MEMBERS - self - other)
#define follows(m) (term[m] == term[self])
#define isLeader has(leaders, self)

#ifdef BUG_ADMISSION_WITHOUT_A_ROUND
#define isRoundConfirmed true
#else
#define isRoundConfirmed (follows(third) && !has(abstaining, third))
#endif

#ifdef BUG_VOTE_BEFORE_CATCHING_UP
#define hasCaughtUp true
#else
#define hasCaughtUp agree(self, other, admitIndex[pair(self, other)])
#endif

proctype connection(byte self; byte other) {
  do
  :: d_step { /* `other` grants its vote. With the candidate's own, that is a majority. */
      votes[self] != 0 && mayVote(other) && isUpToDate(self, other) &&
      (term[other] < term[self] || (follows(other) && votedFor[other] == NOBODY)) ->
      learnTerm(other, term[self]);
      votedFor[other] = self;
      votes[self] = votes[self] | bit(other)
    }
  :: d_step { /* Any message of a later term. */
      term[other] < term[self] -> learnTerm(other, term[self])
    }
  :: d_step { /* `other` gets the next entry that it lacks, in place of its entries from there on. */
      isLeader && follows(other) && !agree(self, other, last(self)) ->
      count = 1;
      do
      :: agree(self, other, count) -> count++
      :: else -> break
      od;
      if
      :: self != WITNESS || count > released -> log[other] = prefix(log[self], count); votes[other] = 0
      :: else /* The witness has no content to send. */
      fi;
      checkContents()
    }
  :: d_step { /* `other` replies with its standing, and with the end of the entries that it has from this leader. */
      isLeader && follows(other) && agree(self, other, last(other)) ->
      if
      :: has(abstaining, other) -> knownToAbstain[self] = knownToAbstain[self] | bit(other)
      :: else -> knownToAbstain[self] = knownToAbstain[self] & ~bit(other); admitIndex[pair(self, other)] = 0
      fi;
      matchIndex[pair(self, other)] = last(other);
      commit(self, other)
    }
  :: d_step { /* The leader has committed in its term, and a majority confirms a round after it heard `other` abstain. */
      isLeader && has(knownToAbstain[self], other) && admitIndex[pair(self, other)] == 0 && commitIndex[self] > 0 &&
      isRoundConfirmed ->
      admitIndex[pair(self, other)] = last(self)
    }
  :: d_step { /* `other` has the leader's log up to its admission, and votes again. */
      isLeader && follows(other) && has(abstaining, other) && admitIndex[pair(self, other)] > 0 && hasCaughtUp ->
      abstaining = abstaining & ~bit(other);
      votedFor[other] = self
    }
  :: d_step { /* The witness releases entries. */
      isLeader && other == WITNESS && follows(other) && releasable(self) > released &&
      agree(self, other, releasable(self)) ->
      released = releasable(self);
      checkContents()
    }
  :: d_step { /* A witness that is behind gets the shape of a snapshot, which a leader has of what it has committed. */
      isLeader && other == WITNESS && follows(other) && !agree(self, other, commitIndex[self]) ->
      log[other] = prefix(log[self], commitIndex[self]);
      released = commitIndex[self];
      replacedByShape = (has(abstaining, other) -> released : replacedByShape);
      checkContents()
    }
  od
}

/*
 * Three members survive the loss of one disk at a time. A loss is over when the member votes again. After that of the
 * witness, both other members must also have the entries of which it got only the shape.
 */
#define hasSecondCopy (self == WITNESS || prefix(log[1 - self], replacedByShape) == prefix(committed, replacedByShape))
#define mayLoseDisk ((abstaining & ~bit(self)) == 0 && hasSecondCopy)

proctype member(byte self) {
  do
  :: d_step { /* It campaigns. */
      !isLeader && mayVote(self) && term[self] < TERMS ->
      term[self]++;
      votedFor[self] = self;
      votes[self] = bit(self)
    }
  :: d_step { /* It counts the votes, which may be from a disk that was lost since. */
      isMajority(votes[self]) && last(self) < ENTRIES -> lead(self)
    }
  :: d_step { /* A client sends a message. A witness serves none. */
      isLeader && self != WITNESS && last(self) < ENTRIES -> append(self)
    }
  :: d_step { /* It restarts with its disk. */
      isLeader || votes[self] != 0 -> stepDown(self)
    }
  :: d_step { /* It loses its disk. */
      mayLoseDisk ->
      stepDown(self);
      term[self] = 0;
      votedFor[self] = NOBODY;
      log[self] = 0;
      released = (self == WITNESS -> 0 : released);
      replacedByShape = 0;
      abstaining = bit(self);
      /* The leaders notice the new process, and count nothing of the old one. */
      for (i : 0 .. MEMBERS - 1) { forget(i, self); knownToAbstain[i] = knownToAbstain[i] & ~bit(self) }
      checkContents()
    }
  od
}

init {
  atomic {
    run member(0); run member(1); run member(2);
    run connection(0, 1); run connection(0, 2);
    run connection(1, 0); run connection(1, 2);
    run connection(2, 0); run connection(2, 1)
  }
}

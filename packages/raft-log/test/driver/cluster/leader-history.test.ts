import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { LeaderHistory } from '../../../src/driver/cluster/election-logger.ts';

t.test(
  'the history contains the last 20 leaders, newest first, with their times and the reason for their end',
  async (t) => {
    let now = 0;
    const history = new LeaderHistory({ wallMs: () => (now += 10) });
    history.noteEnd('nobody led');
    history.noteStart('a' as NodeId, 1);
    history.noteEnd('its process is gone');
    history.noteEnd('what came later does not count');
    history.noteStart('b' as NodeId, 3);
    history.noteStart('c' as NodeId, 4);
    t.same(history.terms, [
      { leader: 'c', term: 4, sinceMs: 50, endedMs: null, why: null },
      { leader: 'b', term: 3, sinceMs: 30, endedMs: 40, why: 'node c was elected' },
      { leader: 'a', term: 1, sinceMs: 10, endedMs: 20, why: 'its process is gone' },
    ]);
    for (let term = 5; term < 100; term++) history.noteStart('a' as NodeId, term);
    t.equal(history.terms.length, 20);
  },
);

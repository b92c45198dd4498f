import t from 'tap';

import type { System } from '../systems/system.ts';
import { awaitMaster } from './nemesis.ts';

/** A system of three nodes, which gives these answers to the questions for its master. */
function systemWith(nodesUp: number, answers: (string | null)[] | null): System {
  const nodes = ['a', 'b', 'c'].map((id, i) => ({ id, isUp: () => i < nodesUp }));
  const master = answers === null ? null : async () => answers.shift() ?? null;
  return { nodes, master } as unknown as System;
}

t.test('a fault that is meant for the master waits until a master answers', async (t) => {
  t.equal(await awaitMaster(systemWith(3, [null, null, 'b'])), 'b');
  t.equal(await awaitMaster(systemWith(2, [null, 'a'])), 'a', 'a majority is up');
});

t.test('a fault does not wait for a master that cannot come', async (t) => {
  t.equal(await awaitMaster(systemWith(1, [null, 'a'])), null, 'no majority is up');
  t.equal(await awaitMaster(systemWith(3, null)), null, 'the system names no master');
});

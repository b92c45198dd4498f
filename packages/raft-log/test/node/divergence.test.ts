import type { NodeId } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { configurationOf, DivergenceError, entryKind, RaftNode } from '../../src/node/index.ts';
import type { Entry } from '../../src/node/index.ts';

const [a, b, c] = ['a', 'b', 'c'] as NodeId[];
const founding = configurationOf([a!, b!, c!]);

function entryOf(index: number, term: number): Entry {
  return { index, term, kind: entryKind.command, record: new Uint8Array(8) };
}

/** A follower with entries 1 to 10 of term 1, of which its snapshot covers 8. */
function follower(committedIndex = 0, storedTerm = 1): RaftNode {
  return new RaftNode({
    id: a!,
    founding,
    random: new SimRandom(1),
    electionTicks: 10,
    heartbeatTicks: 2,
    appendBytesMax: 100,
    inflightBytesMax: 100,
    inflightAppendsMax: 4,
    turnEntriesMax: 10,
    turnBytesMax: 1000,
    uncommittedBytesMax: 1000,
    tailBytesMax: 100,
    committedIndex,
    checksInvariants: true,
    recovered: {
      hardState: { term: storedTerm, votedFor: null, standing: 'voter' },
      snapshotIndex: 8,
      snapshotTerm: 1,
      firstIndex: 3,
      lastIndex: 10,
      terms: [{ index: 3, term: 1 }],
      configurations: [],
    },
    makeEntry: (index, term, kind, record) => ({ index, term, kind, record }),
    makeConfigurationEntry: (index, term, configuration) => ({
      index,
      term,
      kind: entryKind.configuration,
      configuration,
      record: new Uint8Array(8),
    }),
  });
}

t.test('a member stops if its leader has other entries than those that were committed', (t) => {
  const append = (previousIndex: number, previousTerm: number, entries: readonly Entry[]): void =>
    follower().step({
      type: 'receive',
      message: { type: 'append', from: b!, to: a!, term: 2, previousIndex, previousTerm, entries, commitIndex: 0 },
    });
  t.throws(() => append(8, 2, []), DivergenceError);
  t.throws(() => append(7, 1, [entryOf(8, 2)]), DivergenceError);
  t.doesNotThrow(() => append(7, 1, [entryOf(8, 1), entryOf(9, 2)]), 'entry 9 may not have been committed');
  t.doesNotThrow(() => append(1, 1, [entryOf(2, 1)]), 'the term of entry 2 is no longer known');
  t.end();
});

t.test('a member keeps the entries that it knew to be committed before its restart', (t) => {
  const append = (previousIndex: number, previousTerm: number, entries: readonly Entry[]): void =>
    follower(9).step({
      type: 'receive',
      message: { type: 'append', from: b!, to: a!, term: 2, previousIndex, previousTerm, entries, commitIndex: 0 },
    });
  t.throws(() => append(8, 1, [entryOf(9, 2)]), { message: /missing on node b, from entry 9 on/ });
  t.throws(() => append(1, 1, [entryOf(2, 2)]), DivergenceError, 'a compacted entry has no later term than entry 9');
  t.doesNotThrow(() => append(9, 1, [entryOf(10, 2)]));
  const snapshot = { type: 'snapshotReceived', from: b!, term: 2, snapshotTerm: 2, configuration: null } as const;
  t.throws(() => follower(9).step({ ...snapshot, index: 9 }), DivergenceError);
  t.doesNotThrow(() => follower(9).step({ ...snapshot, index: 10 }));
  t.end();
});

t.test('a member acknowledges and commits only what it has after a second leader of a term replaced entries', (t) => {
  const node = follower();
  const append = { type: 'append', to: a!, term: 3, previousIndex: 10, previousTerm: 1, commitIndex: 0 } as const;
  node.step({ type: 'receive', message: { ...append, from: b!, entries: [entryOf(11, 3), entryOf(12, 3)] } });
  node.step({ type: 'receive', message: { ...append, from: c!, entries: [entryOf(11, 2)] } });
  t.match(node.takeBatch()?.sendAfterPersist, [{ to: c, matchIndex: 11 }]);
  t.equal(node.takeBatch(), null, 'the turn ends');
  const heartbeat = { type: 'heartbeat', from: b!, to: a!, term: 3, round: 1, isNotice: true } as const;
  node.step({ type: 'receive', message: { ...heartbeat, commitIndex: 12, admitIndex: null, releasedIndex: 0 } });
  t.equal(node.commitIndex, node.lastIndex);
  t.end();
});

t.test('a member whose hard state is older than its log continues in the term of the log', (t) => {
  t.equal(follower(0, 0).term, 1);
  t.end();
});

t.test('a member that applies slowly keeps only uncommitted entries beyond its limit in memory', (t) => {
  const node = follower();
  const entries = Array.from({ length: 200 }, (_, i) => entryOf(11 + i, 2));
  const append = { type: 'append', from: b!, to: a!, term: 2, previousIndex: 10, previousTerm: 1, entries } as const;
  node.step({ type: 'receive', message: { ...append, commitIndex: 110 } });
  node.step({ type: 'persisted', batch: node.takeBatch()!.id });
  node.applied(11);
  t.equal(node.inMemory.firstIndex, 111);
  t.end();
});

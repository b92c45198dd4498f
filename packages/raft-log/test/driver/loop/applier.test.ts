import { AssertionError } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { Applier } from '../../../src/driver/loop/applier.ts';
import type { ApplierPorts } from '../../../src/driver/loop/applier.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import { entryPayload, makeEntry } from '../../../src/driver/storage/index.ts';
import type { Storage } from '../../../src/driver/storage-types.ts';
import type { LivePositionSource, StateMachine } from '../../../src/driver/types.ts';
import { entryKind } from '../../../src/node/index.ts';
import type { Entry } from '../../../src/node/index.ts';

type Apply = StateMachine['apply'];

function applierOf(apply: Apply, more: Partial<ApplierPorts> = {}, live: LiveSet = new LiveSet()): Applier {
  return new Applier(0, live, {
    clock: { atNextTurn: () => {} },
    tail: (from, to) =>
      Array.from({ length: to - from + 1 }, (_, i) => makeEntry(from + i, 1, entryKind.command, new Uint8Array(1))),
    storage: {} as Storage,
    machine: {
      apply,
      snapshot: () => [],
      restore: () => {
        throw new Error('nothing is restored');
      },
      leadershipChanged: () => {},
    },
    entryPayload,
    applied: () => {},
    released: () => {},
    again: () => {},
    failed: (error) => {
      throw error;
    },
    ...more,
  });
}

/** Applies entries 1 … `count`; the machine calls `each` for each command. */
function apply(count: number, each: (position: LogPosition, records: LivePositionSource) => void): LiveSet {
  const live = new LiveSet();
  const all: Apply = (commands, records) => {
    for (const { position } of commands) each(position, records);
    return commands.length;
  };
  const applier = applierOf(all, {}, live);
  for (let index = 1; index <= count; index++) applier.step(index);
  return live;
}

t.test('only retained positions are live, until they are released', async (t) => {
  const live = apply(10, (position, records) => {
    if (position % 2 === 0) records.retain(position);
    if (position === 9) records.release(4 as LogPosition);
  });
  t.same(
    [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].filter((position) => live.has(position)),
    [2, 6, 8, 10],
  );
});

t.test('a command can be retained only while it is applied', async (t) => {
  t.throws(
    () =>
      apply(3, (position, records) => {
        if (position === 3) records.retain(2 as LogPosition);
      }),
    AssertionError,
  );
});

t.test('the applier continues in the next turn if the machine applies only a part of the commands', async (t) => {
  const seen: number[] = [];
  const next: (() => void)[] = [];
  const appliedIndexes: number[] = [];
  let again = 0;
  const kindOf = (index: number): Entry['kind'] => (index === 4 ? entryKind.noop : entryKind.command);
  const applier = applierOf(
    (commands) => {
      const taken = commands.slice(0, 2);
      seen.push(...taken.map(({ position }) => position));
      return taken.length;
    },
    {
      clock: { atNextTurn: (callback) => void next.push(callback) },
      tail: (from, to) =>
        Array.from({ length: to - from + 1 }, (_, i) => makeEntry(from + i, 1, kindOf(from + i), new Uint8Array(1))),
      applied: (index) => void appliedIndexes.push(index),
      again: () => void again++,
    },
  );
  applier.step(7);
  applier.step(7);
  t.same(seen, [1, 2], 'a second step in the same turn applies nothing');
  for (const appliedIndex of [5, 7]) {
    next.shift()!();
    applier.step(7);
    t.equal(applier.appliedIndex, appliedIndex);
  }
  t.same(seen, [1, 2, 3, 5, 6, 7]);
  t.same([appliedIndexes, again, next.length], [[2, 5, 7], 2, 0]);
});

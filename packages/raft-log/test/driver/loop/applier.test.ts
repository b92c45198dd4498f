import { AssertionError } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { Applier } from '../../../src/driver/loop/applier.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import { makeEntry } from '../../../src/driver/storage/index.ts';
import type { LivePositionSource, StateMachine } from '../../../src/driver/types.ts';
import { entryKind } from '../../../src/node/index.ts';
import type { Entry, RaftNode } from '../../../src/node/index.ts';
import { contextWith } from '../records/fakes.ts';

type Apply = StateMachine['apply'];

/** A log whose entries are all commands, except the one at `noopIndex`. */
function logWith(noopIndex = 0): Pick<RaftNode, 'tail'> {
  const entry = (index: number): Entry =>
    makeEntry(index, 1, index === noopIndex ? entryKind.noop : entryKind.command, new Uint8Array(1));
  return { tail: (from, to) => Array.from({ length: to - from + 1 }, (_, i) => entry(from + i)) };
}

/** Applies entries 1 … `count`; the machine calls `each` for each command. */
function apply(count: number, each: (position: LogPosition, records: LivePositionSource) => void): LiveSet {
  const live = new LiveSet();
  const all: Apply = (commands, records) => {
    for (const { position } of commands) each(position, records);
    return commands.length;
  };
  const applier = new Applier(contextWith({ live, machine: { apply: all } }), logWith(), () => {});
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
  const applyTwo: Apply = (commands) => {
    const taken = commands.slice(0, 2);
    seen.push(...taken.map(({ position }) => position));
    return taken.length;
  };
  const clock = { atNextTurn: (callback: () => void) => void next.push(callback) };
  const context = contextWith({
    clock,
    machine: { apply: applyTwo },
    requestTurn: () => {
      again++;
    },
  });
  const applier = new Applier(context, logWith(4), () => {});
  appliedIndexes.push(applier.step(7).at(-1)!.index);
  applier.step(7);
  t.same(seen, [1, 2], 'a second step in the same turn applies nothing');
  for (const appliedIndex of [5, 7]) {
    next.shift()!();
    appliedIndexes.push(applier.step(7).at(-1)!.index);
    t.equal(context.appliedIndex, appliedIndex);
  }
  t.same(seen, [1, 2, 3, 5, 6, 7]);
  t.same([appliedIndexes, again, next.length], [[2, 5, 7], 2, 0]);
});

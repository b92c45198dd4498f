import type { NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { ReplicationTimes } from '../../../src/driver/loop/replication-times.ts';
import type { RaftMessage } from '../../../src/node/messages.ts';
import type { Entry, RaftBatch } from '../../../src/node/index.ts';

function batch(...indices: number[]): RaftBatch {
  const entries = indices.map((index) => ({ index }) as Entry);
  return { persist: { hardState: null, entries } } as Partial<RaftBatch> as RaftBatch;
}

function reply(from: string, matchIndex: number): RaftMessage {
  const base = { from: from as NodeId, to: 'a' as NodeId, term: 1 };
  return { ...base, type: 'appendReply', matchIndex, reject: null, standing: 'voter' };
}

interface Bench {
  readonly times: ReplicationTimes;
  readonly measured: string[];
  pass(ms: number): Promise<unknown>;
}

function bench(): Bench {
  const world = new SimWorld(1);
  const measured: string[] = [];
  const { clock } = world.host('a').start();
  const times = new ReplicationTimes(clock, (member, tookMs) => measured.push(`${member} ${Math.round(tookMs)}`));
  return { times, measured, pass: (ms) => world.simulation.runUntil(world.simulation.nowMs + ms) };
}

t.test('each append is measured once per follower, from its creation', async (t) => {
  const { times, measured, pass } = bench();
  times.noteBatch(batch(1, 2), true);
  await pass(10);
  times.noteBatch(batch(3), true);
  times.noteReply(reply('b', 2));
  times.noteReply(reply('b', 2));
  await pass(5);
  times.noteReply(reply('b', 3));
  t.same(measured.splice(0), ['b 10', 'b 5']);
  await pass(85);
  times.noteReply(reply('c', 3));
  t.same(measured, ['c 90', 'c 100'], 'a late reply counts with its full delay');
});

t.test('a follower that is far behind is still measured', async (t) => {
  const { times, measured, pass } = bench();
  for (let index = 1; index <= 5000; index++) {
    times.noteBatch(batch(index), true);
    await pass(1);
  }
  times.noteReply(reply('b', 5000));
  const lags = measured.map((text) => Number(text.slice(2)));
  t.ok(Math.max(...lags) > 4900, 'the oldest missing append is measured');
  t.ok(lags.length >= 512 && lags.length <= 1024);
});

t.test('an append from before a change of leadership is not measured', async (t) => {
  const { times, measured, pass } = bench();
  times.noteBatch(batch(1), true);
  await pass(1000);
  times.noteBatch(batch(1, 2), false);
  times.noteBatch(batch(3), true);
  times.noteReply(reply('b', 3));
  t.same(measured, ['b 0']);
});

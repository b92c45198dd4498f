import { runInTurns } from '@lockstep/kernel';
import type { DestinationRule } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';
import t from 'tap';

import { destinationKey } from '../../src/destination-schema.ts';
import { effectLines } from '../../src/settings/effect-text.ts';
import { PolicyChanges } from '../../src/settings/policy-changes.ts';

async function preview(before: object[], after: object[], queues: Record<string, string | null>): Promise<string[]> {
  const parse = (entries: object[]): DestinationRule[] => entries.map((entry) => destinationKey.parse(entry));
  const changes = new PolicyChanges(parse(before), parse(after));
  const list = Object.entries(queues).map(([name, topic]) => ({ name, topic }));
  const items = await runInTurns(new NodeClock(), changes.find(list));
  const none = { items: [], count: 0 };
  const effect = { policies: { items, count: items.length }, losses: none, access: none, sideEffects: none };
  return [`${changes.queues.size}`, ...effectLines(effect)];
}

t.test('a narrower entry names the keys that it does not inherit, also without a queue', async (t) => {
  const wide = { match: '/queue/>', maxBytes: '64MiB', timeToLive: '90m' };
  const after = [{ match: '/queue/q', maxMessages: 10, maxBytes: 1500 }, wide];
  const keys = [
    '    timeToLive: 90m → no limit (not inherited from /queue/>: repeat the key to keep it; for new messages only)',
    '    maxMessages: no limit → 10 messages',
    '    maxBytes: 64 MiB → 1500 bytes',
  ];
  const entries = '(entry /queue/q instead of entry /queue/>)';
  t.same(await preview([wide], after, { '/queue/q': null, '/queue/r': null }), ['1', `  /queue/q ${entries}`, ...keys]);
  t.same(await preview([wide], after, {}), ['0', `  no queue at present ${entries}`, ...keys]);
});

t.test('a durable subscription changes with the policy of its topic', async (t) => {
  t.same(await preview([], [{ match: '/topic/t', deleteIdle: '2d' }], { '/dsub/c.s': '/topic/t' }), [
    '1',
    '  /dsub/c.s (entry /topic/t instead of the defaults)',
    '    deleteIdle: never → 2d',
  ]);
});

t.test('ten of many queues are named, and an entry with the same values changes nothing', async (t) => {
  const queues = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`/queue/q${i}`, null]));
  const [count, names] = await preview([{ match: '>' }], [{ match: '>', maxDeliveries: 1 }], queues);
  t.equal(count, '5000');
  t.match(names, /q9 and 4990 more \(entry >\)$/);
  t.same(await preview([], [{ match: '>', maxDeliveries: 6 }], queues), ['0']);
});

t.test('a forward queue changes only with its limits, and only by its own name', async (t) => {
  const queues = { '/forward/b': null };
  t.same(await preview([], [{ match: '/forward/>', maxMessages: 5 }], queues), ['0']);
  t.same(await preview([], [{ match: '/forward/b', maxMessages: 5, timeToLive: '1s' }], queues), [
    '1',
    '  /forward/b (entry /forward/b instead of the defaults)',
    '    maxMessages: no limit → 5 messages',
  ]);
});

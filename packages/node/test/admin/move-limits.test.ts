import { countLeft, defaultBrokerOptions, destroyingReasons } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import t from 'tap';

import type { QueueAdminRequest } from '../../src/admin/types.ts';
import { startQueueBench } from './queue-bench.ts';
import type { QueueBench } from './queue-bench.ts';

const [source, target] = ['/queue/dead', '/queue/q'];
/** The body of each message has this size, and it has no headers. */
const size = 4;

interface Limit {
  readonly policy: Partial<DestinationPolicy>;
  readonly text: string;
}

/** Each limit has room for five messages. */
const limits: readonly Limit[] = [
  ...(['wait', 'reject', 'reject-publish', 'drop-oldest', 'dead-letter'] as const).flatMap((configured) => {
    const rejectsTopics = configured === 'reject-publish';
    const policy = { whenFull: rejectsTopics ? 'reject' : configured, rejectsTopics } as const;
    return [
      { policy: { ...policy, maxMessages: 5 }, text: 'maxMessages: 5' },
      { policy: { ...policy, maxBytes: 5 * size + 1 }, text: 'maxBytes: 21' },
    ];
  }),
  { policy: { stream: true, retain: 5 }, text: 'retain: 5' },
  { policy: { stream: true, retainBytes: 5 * size + 1 }, text: 'retainBytes: 21' },
];

const move = { type: 'move', queue: source, to: target, selector: null, count: null } as const;
/** Each action, and the number of the eight dead letters that it asks for. */
const actions: readonly (readonly [name: string, order: QueueAdminRequest, asked: number])[] = [
  ['move', move, 8],
  ['move with a selector', { ...move, selector: 'colour IS NULL' }, 8],
  ['move with a count', { ...move, count: 6 }, 6],
  ['retry', { type: 'retry', queue: target }, 8],
  ['retry of all', { type: 'retry', queue: null }, 8],
];

/** Imports messages of these sizes: dead letters of the target, unless they are for the target itself. */
async function importSizes(
  { bench }: QueueBench,
  sizes: readonly number[],
  queue = source,
): Promise<readonly object[]> {
  const running = bench.broker.master!.queueAdmin!.beginImport(100_000)!;
  await bench.commitAll();
  const deadLetter = queue === target ? null : { reason: 'rejected', originalDestination: target };
  const content = { envelope: 0, headerBlock: new Uint8Array(0), attributes: null, topic: null, timestampMs: 1 };
  for (const one of sizes) running.add({ ...content, queue, count: 1, deadLetter, body: new Uint8Array(one) });
  await bench.commitAll();
  const excess = running.findExcess();
  running.end();
  await bench.commitAll();
  return excess;
}

async function start(
  policy: Limit['policy'],
  present: number,
  sizes = Array<number>(8).fill(size),
): Promise<QueueBench> {
  const usual = defaultBrokerOptions.policyOf(target);
  const limited = { ...usual, deadLetterQueue: '/queue/overflow', ...policy };
  const queues = await startQueueBench({
    policyOf: (name) => (name === target ? limited : usual),
    hasQueueLimits: () => true,
    hasStreamPolicies: () => limited.stream,
  });
  await queues.send(present);
  await importSizes(queues, sizes);
  return queues;
}

async function countAll({
  bench,
}: QueueBench): Promise<Record<'source' | 'target' | 'overflow' | 'destroyed', number>> {
  await bench.commitAll();
  const { status } = bench.broker;
  const depthOf = (queue: string): number => status.describeQueue(queue).depth;
  const destroyed = countLeft(status.totalAccount!, destroyingReasons);
  return { source: depthOf(source), target: depthOf(target), overflow: depthOf('/queue/overflow'), destroyed };
}

function effectOf({ stream, whenFull }: Limit['policy']): string {
  if (stream === true || whenFull === 'drop-oldest') return 'destroys';
  return whenFull === 'dead-letter' ? 'dead-letters' : 'refuses';
}

/** The counts after `excess` messages have gone beyond the limit. */
function countsBeyond(policy: Limit['policy'], excess: number): object {
  const countIf = (effect: string): number => (effectOf(policy) === effect ? excess : 0);
  return { target: 5 + countIf('refuses'), overflow: countIf('dead-letters'), destroyed: countIf('destroys') };
}

t.test('every action takes what fits into every limit, and goes beyond it only when told to', async (t) => {
  for (const { policy, text } of limits)
    for (const [name, order, asked] of actions)
      for (const present of [0, 2, 5]) {
        const row = `${name}, ${JSON.stringify(policy)}, ${present} present`;
        const queues = await start(policy, present);
        const [messages, stayed] = [5 - present, asked - 5 + present];
        const warning = RegExp(`^left ${stayed} [a-z ]+, because /queue/q is full \\(${text}\\): try again`);
        const answerReads = (): void => queues.bench.reads.shift()?.answer();
        t.match(await queues.carryOut(order, answerReads), { done: true, messages, stayed, warning }, row);
        t.same(await countAll(queues), { source: 8 - messages, target: 5, overflow: 0, destroyed: 0 }, row);
        if (present !== 5) continue;
        const beyond = RegExp(`^${asked} [a-z ]+ went beyond the limit of /queue/q \\(${text}\\), so it`);
        const forced = await queues.carryOut({ ...order, ignoreLimits: true } as QueueAdminRequest, answerReads);
        t.match(forced, { done: true, messages: asked, stayed: undefined, warning: beyond }, row);
        t.same(await countAll(queues), { source: 8 - asked, ...countsBeyond(policy, asked) }, row);
      }
});

t.test('a single dead letter does not return to a full queue, and an import counts what the limit takes', async (t) => {
  for (const { policy, text } of limits) {
    const queues = await start(policy, 5);
    const id = queues.bench.broker.master!.queueAdmin!.browse(source, 0, 1)[0]!.position;
    const refusal = { done: false, why: 'busy', reason: `left 1 dead letter, because /queue/q is full (${text})` };
    t.match(await queues.carryOut({ type: 'retry-message', queue: source, id }), refusal, text);
    const excess = await importSizes(queues, Array<number>(7).fill(size), target);
    t.same(excess, [{ queue: target, messages: 7, limit: text, effect: effectOf(policy) }], text);
    t.same(await countAll(queues), { source: 8, ...countsBeyond(policy, 7) }, text);
  }
});

t.test('no message overtakes one that stays, unless that one can never fit', async (t) => {
  const queues = await start({ maxBytes: 20, whenFull: 'drop-oldest' }, 0, [21, 12, 9, 1]);
  t.match(await queues.carryOut(move), { messages: 1, stayed: 3 });
  t.match(queues.bench.broker.master!.queueAdmin!.browse(target, 0, 9), { length: 1, 0: { size: 12 } });
});

t.test('moves that are in flight together do not take the same room', async (t) => {
  for (const policy of [
    { maxMessages: 5, whenFull: 'drop-oldest' },
    { stream: true, retain: 5 },
  ] as const) {
    const queues = await start(policy, 1);
    const admin = queues.bench.broker.master!.queueAdmin!;
    const positions = admin.browse(source, 0, 8).map(({ position }) => position);
    t.match(admin.move(source, positions.slice(0, 2), target), { messages: 2 });
    t.match(admin.move(source, positions.slice(2, 3), target), { messages: 1 });
    await queues.bench.commit();
    t.match(admin.move(source, positions.slice(3), target), { messages: 1, excess: [{ messages: 4 }] });
    t.match(await countAll(queues), { target: 5, destroyed: 0 });
  }
});

t.test('the count of staying messages goes on over the steps of a long move', async (t) => {
  const { carryOut, send, bench } = await start({ maxMessages: 5, whenFull: 'drop-oldest' }, 0, []);
  await send(5100, '', source);
  t.match(await carryOut({ ...move, count: 5050 }), { messages: 5, stayed: 5045 });
  t.equal(bench.broker.status.describeQueue(source).depth, 5095);
});

t.test('a master of the last release gets only the moves that no limit can affect', async (t) => {
  const queues = await start({ maxMessages: 5, whenFull: 'drop-oldest' }, 0);
  const answer = queues.network.nodes.get('a')!;
  queues.network.nodes.set('a', async (json, asMaster) =>
    'moveMessages' in Object(json) ? null : answer(json, asMaster),
  );
  const refusal = { done: false, messages: 0, reason: /cannot keep to the limits of queues/ };
  t.match(await queues.carryOut({ ...move, count: 8 }), refusal);
  t.match(await queues.carryOut({ ...move, to: '/queue/other', count: 1 }), { done: true, messages: 1 });
  t.match(await queues.carryOut({ ...move, ignoreLimits: true }), { done: true, messages: 7 });
});

t.test('a slave of the last release is told by a refusal that messages have stayed', async (t) => {
  const queues = await start({ maxMessages: 5, whenFull: 'drop-oldest' }, 0);
  const answer = queues.network.nodes.get('a')!;
  queues.network.nodes.set('a', (json, asMaster) => answer({ care: Object(json).moveMessages }, asMaster));
  t.match(await queues.carryOut(move), {
    done: false,
    messages: 5,
    reason: /after at least 5 messages: left 3 messages/,
  });
  t.match(await countAll(queues), { source: 3, target: 5, destroyed: 0 });
});

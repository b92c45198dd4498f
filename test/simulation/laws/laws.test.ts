import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { drawRun } from './draw/draw-run.ts';
import { nameForms } from './draw/name-forms.ts';
import { headerTable, keysOf, routeTable } from './draw/tables.ts';
import { drawGapRun } from './gaps/draw-gaps.ts';
import { judge } from './judge.ts';
import { explainFinding, runLawSeed } from './run-law-seed.ts';
import { groupOf, linkUser, nodeNames, sections, userEntry } from './run.ts';
import type { Client, FrameStep, Headers, Step } from './run.ts';
import { shrink } from './shrink.ts';

const count = isShortRun ? 3 : 70;

t.test('every law holds for every seed', async (t) => {
  // In run 559, a user who may not read the dead letters asks where they are from.
  // In run 4, such a user moves them to an exclusive queue. In run 259, a tenant asks about a queue whose link is down.
  // In run 1, a list of topics has a pattern that passes the entry for advisories.
  // In run 169368132, a SEND waits behind a browser of `A::A` and its UNSUBSCRIBE, which is answered at once.
  // In run 271425216, the consumer is still awaited after the last step, which no replay does.
  // In run 786162047, schedules fill the disk. In run 786162204, a declaration outlasts its permission.
  // In run 786162663, a repair drops a message from the middle of an import.
  // In run 309053127, messages are due in 2096. In run 309053139, a user asks for the policy of a queue.
  // In run 661810287, declarations and streams both take their share of the heap.
  // In run 273601505, a pattern with a time to live matches `A::A`, and `A` has an entry of its own.
  // In run 608525002, a message to `A::A` crosses a link that includes only `A`.
  // In run 164578035, a waiting SEND keeps a client-id. In run 164578193, a message keeps a queue from being exclusive.
  for (const seed of [
    559,
    4,
    259,
    169_368_132,
    271_425_216,
    786_162_047,
    786_162_204,
    786_162_663,
    309_053_127,
    309_053_139,
    273_601_505,
    661_810_287,
    608_525_002,
    164_578_035,
    164_578_193,
    ...Array.from({ length: count }, (_, i) => i + 1),
  ]) {
    const [finding] = (await runLawSeed({ seed })).findings;
    t.equal(finding && (await explainFinding(seed, finding)), undefined, `pnpm simulate --laws --seed ${seed}`);
    // Shrinking takes time.
    if (finding !== undefined) return;
  }
});

t.test('readers hear of every gap', async (t) => {
  // In run 86, a reader of a pattern comes from a broker that was set up anew.
  // In run 3, a message makes the queue of a virtual topic a stream before its first reader comes.
  // In run 13, a stream stops collecting its topic.
  for (const seed of [86, 13, ...Array.from({ length: isShortRun ? 3 : 40 }, (_, i) => i + 1)])
    t.same((await judge(drawGapRun(seed))).findings, [], `run ${seed}`);
});

const clientOf = (user: string): Client => ({ user, broker: 'paris', node: 0, headers: {} });
const plainRun = { seed: 1, nodes: 1, file: {}, clients: { ann: clientOf('ann'), bob: clientOf('bob') } };
const users = ['ann', 'bob'].map(userEntry);

function frame(client: string, command: FrameStep['command'], destination: string, headers: Headers = {}): Step {
  return { kind: 'frame', client, command, headers: { destination, ...headers } };
}

t.test('a user who may only write replaces and removes no message', async (t) => {
  const permissions = [{ host: '/', match: '>', read: [groupOf('ann')], write: ['*'] }];
  const key = { 'lockstep-key': 'k' };
  for (const action of ['replace', 'remove']) {
    const steps = [
      frame('ann', 'SEND', '/queue/orders', key),
      frame('bob', 'SEND', '/queue/orders', { ...key, 'lockstep-key-action': action }),
      frame('ann', 'SEND', '/queue/orders', { ...key, 'lockstep-key-action': action }),
    ];
    t.same((await judge({ ...plainRun, settings: { paris: { users, permissions } }, steps })).findings, [], action);
  }
});

t.test('no node moves unreadable messages to an empty queue that the user may read, but not create', async (t) => {
  const permissions = [
    { match: '/queue/secret', admin: ['*'] },
    { host: '/', match: '>', read: ['*'], write: ['*'], create: [groupOf('ann')] },
  ];
  const paris = { users, permissions };
  const move = { kind: 'request', user: 'bob', broker: 'paris', route: 'POST /api/v1/queues/:name/move' } as const;
  const details = { parameters: { name: 'secret' }, query: {}, body: { to: '/queue/open' } };
  const steps = [
    frame('ann', 'SUBSCRIBE', '/queue/open', { id: '1' }),
    ...[0, 1, 2].map((node) => ({ ...move, ...details, node })),
  ];
  const { findings } = await judge({ ...plainRun, nodes: 3, settings: { paris }, steps });
  t.same(findings, []);
});

t.test('a SEND to A::A reaches the readers of each of the two streams once', async (t) => {
  const steps = [
    ...['/queue/a', 'a::a'].map((name) => frame('bob', 'SUBSCRIBE', name, { id: name })),
    frame('bob', 'SUBSCRIBE', '/queue/>', { id: 'pattern' }),
    ...['a::a', 'a,a::a'].map((name) => frame('ann', 'SEND', name, { 'duplicate-id': name })),
    { kind: 'wait', ms: 2000 } as const,
  ];
  const paris = { users, destinations: [{ match: '/queue/>', stream: true }] };
  const { findings, stage } = await judge({ ...plainRun, settings: { paris }, steps });
  const messages = stage.peers[0]!.received.filter(({ command }) => command === 'MESSAGE');
  t.same(findings, []);
  t.same(messages.map(({ headers, body }) => `${headers['subscription']} ${body}`).toSorted(), [
    '/queue/a mark-3',
    '/queue/a mark-4',
    'a::a mark-3',
    'a::a mark-4',
  ]);
});

t.test('the readers of the stream A get what a link or a prefix brings to the stream A::A', async (t) => {
  const uri = `tcp://${nodeNames(plainRun, 'paris')[0]}:61613`;
  const link = { name: 'link', uri, login: linkUser, passcode: { secret: 'link' }, static: ['/queue/>'] };
  const paris = { users: [...users, userEntry(linkUser)], destinations: [{ match: '/queue/>', stream: true }] };
  const clients = { ...plainRun.clients, far: { ...clientOf('ann'), broker: 'rome' } } as const;
  const wait = { kind: 'wait', ms: 2000 } as const;
  const steps = [
    frame('bob', 'SUBSCRIBE', '/queue/a', { id: '1' }),
    wait,
    frame('far', 'SEND', 'a::a'),
    wait,
    frame('ann', 'SEND', '/queue/a::a'),
    frame('ann', 'SEND', 'a::a', { AMQ_SCHEDULED_DELAY: '100' }),
    wait,
    frame('ann', 'SEND', 'a,a::a', { AMQ_SCHEDULED_DELAY: '100' }),
    wait,
  ];
  const { findings, stage } = await judge({
    ...plainRun,
    clients,
    settings: { paris, rome: { users, links: [link] } },
    steps,
  });
  const bodies = stage.peers[0]!.received.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body] : []));
  t.same([findings, bodies], [[], ['mark-2', 'mark-4', 'mark-5', 'mark-7']]);
});

t.test('a message that keeps a queue from becoming a stream shuts nobody out', async (t) => {
  const steps: Step[] = [
    frame('bob', 'SEND', '/queue/a'),
    { kind: 'drop', client: null },
    { kind: 'wait', ms: 3000 },
    frame('ann', 'SEND', '/queue/a', { 'x-queue-type': 'stream', 'x-max-age': '1s' }),
    { kind: 'wait', ms: 1000 },
    frame('ann', 'SUBSCRIBE', '/queue/a', { id: '1', 'x-max-age': '1s' }),
  ];
  const { findings, stage } = await judge({ ...plainRun, settings: { paris: { users } }, steps });
  const refusals = stage.peers.flatMap(({ received }) => received.flatMap(({ headers }) => headers['message'] ?? []));
  t.same(findings, []);
  t.match(refusals, [/cannot become a stream/, /x-max-age:1s, but .* is a queue/]);
});

t.test('the same seed gives the same run', async (t) => {
  const first = await runLawSeed({ seed: 1 });
  t.same(await runLawSeed({ seed: 1 }), first);
  t.ok(first.receipts > 0, 'frames were accepted');
});

t.test('every entry of the tables is drawn', async (t) => {
  const missing = new Set([
    ...headerTable.flatMap(({ names, commands }) => names.map((name) => `header ${name} of ${commands.join()}`)),
    ...Object.keys(nameForms).map((name) => `form ${name}`),
    ...sections.flatMap((section) => [...keysOf(section).keys()].map((key) => `${section}.${key}`)),
    ...routeTable.map((route) => `route ${route}`),
  ]);
  for (let seed = 1; seed <= 2000 && missing.size > 0; seed++) {
    const drawn = new Set<string>();
    drawRun(seed, drawn);
    for (const entry of drawn) missing.delete(entry);
  }
  t.same([...missing], []);
  t.same(
    headerTable.filter(({ values }) => values.length === 0),
    [],
    'each header has a valid value',
  );
});

t.test('a failure shrinks to its cause', async (t) => {
  const destinations = [{ match: '/queue/a', retain: 1, stream: 'maybe' }, { match: '/queue/b' }];
  const waits = [{ kind: 'wait', ms: 1 } as const];
  const invalid = { seed: 1, nodes: 1, file: {}, clients: {}, settings: { paris: { destinations } }, steps: waits };
  const { steps, settings } = await shrink(invalid, (await judge(invalid)).findings[0]!);
  t.same(steps, []);
  t.same(settings, { paris: { destinations: [{ match: '/queue/a', stream: 'maybe' }] } });
});

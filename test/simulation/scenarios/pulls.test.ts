/** Pulls, kept messages and unseen messages, at slaves and through a change of master (ADR 0066). */
import { defaultPolicyOf } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import type { Frame } from '@lockstep/stomp-server/codec';
import t from 'tap';

import { featurePolicies } from '../features/policies.ts';
import { bodyText } from '../sim-client.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

type Headers = Readonly<Record<string, string>>;

const manual = { id: '0', ack: 'client-individual' };
const policies: Readonly<Record<string, Partial<DestinationPolicy>>> = {
  '/queue/rated': { rateLimit: 1, rateLimitPeriod: 2000 },
  '/queue/few': { maxUnacknowledged: 3 },
};

function start(): Promise<ScriptedCluster> {
  const policyOf = (name: string): DestinationPolicy => ({ ...defaultPolicyOf(name), ...policies[name] });
  return ScriptedCluster.start((plain) => ({ ...plain, destinations: { ...featurePolicies([]), policyOf } }));
}

/** The body of a message, or the answer of an empty pull. */
function labelOf(frame: Frame): string {
  return frame.header('lockstep-pull-reason') ?? frame.header('lockstep-pull') ?? bodyText(frame);
}

async function pull(sim: ScriptedCluster, client: ScriptedClient, headers: Headers, wait = '0'): Promise<string> {
  const before = client.messages.length;
  client.send('SUBSCRIBE', { ...manual, ...headers, 'lockstep-pull': wait });
  await sim.until('the answer to a pull', () => client.messages.length > before);
  return labelOf(client.messages[before]!);
}

async function fill(sim: ScriptedCluster, destination: string, bodies: string, headers: Headers = {}): Promise<void> {
  const producer = await sim.connect(sim.nodes[0]);
  for (const body of bodies) await sim.request(producer, 'SEND', { destination, ...headers }, body);
}

async function failOver(sim: ScriptedCluster): Promise<void> {
  const [master] = sim.nodes;
  sim.cluster.kill(master);
  await sim.until('the next master', () => ![undefined, master].includes(sim.cluster.leader));
}

function lastOf({ messages }: ScriptedClient): Headers {
  return { id: messages.at(-1)!.header('ack')! };
}

/** The headers of SUBSCRIBE, and the destination of SEND. */
const queueForms: readonly (readonly [Headers, string])[] = [
  [{ destination: '/queue/plain' }, '/queue/plain'],
  [{ destination: '/queue/p.>' }, '/queue/p.a'],
  [{ destination: '/queue/l,/queue/m' }, '/queue/m'],
  [{ destination: '/queue/s', selector: 'JMSPriority = 4' }, '/queue/s'],
  [{ destination: '/queue/e', 'activemq.exclusive': 'true' }, '/queue/e'],
  [{ destination: '/topic/d', durable: 'true', 'auto-delete': 'false' }, '/topic/d'],
  [{ destination: '/queue/x,/topic/x' }, '/queue/x'],
];
const topicForms: typeof queueForms = [
  [{ destination: '/topic/t' }, '/topic/t'],
  [{ destination: '/queue/y,/topic/y' }, '/topic/y'],
];

t.test('each pull gets one message or the empty answer, also under the next master', async (t) => {
  const sim = await start();
  const slave = sim.nodes[1];
  const cases = [];
  for (const [headers, destination] of [
    ...queueForms,
    ...topicForms,
    [{ destination: '/queue/a', ack: 'auto' }, '/queue/a'] as const,
  ]) {
    const client = await sim.connect(slave);
    const answers = [await pull(sim, client, headers)];
    await fill(sim, destination, 'abc');
    for (let i = 0; i < 3; i++) answers.push(await pull(sim, client, headers));
    // The SEND has no receipt yet.
    client.send('SEND', { destination }, 'd');
    answers.push(await pull(sim, client, headers), await pull(sim, client, headers, '200'));
    t.same(answers, ['empty', 'a', 'b', 'c', 'd', 'empty'], destination);
    await sim.request(client, 'SUBSCRIBE', { ...manual, ...headers, 'lockstep-pull': 'forever' });
    cases.push({ client, destination });
  }
  await failOver(sim);
  for (const { destination } of cases) await fill(sim, destination, 'ef');
  await sim.pass(3000);
  for (const { client, destination } of cases) t.same(client.messages.slice(6).map(labelOf), ['e'], destination);
});

t.test('a time limit ends when it is due, and a cancelled pull holds nothing', async (t) => {
  const sim = await start();
  const [client, other] = [await sim.connect(sim.nodes[1]), await sim.connect(sim.nodes[2])];
  const queue = { destination: '/queue/q' };
  await sim.request(client, 'SUBSCRIBE', { ...manual, ...queue, 'lockstep-pull': '500' });
  await sim.pass(450);
  t.equal(client.messages.length, 0);
  await sim.pass(100);
  t.same(client.messages.map(labelOf), ['empty']);
  // Some of these cancellations cross the delivery.
  const firsts = [];
  for (let delayMs = 0; delayMs < 5; delayMs += 0.1) {
    await sim.request(client, 'SUBSCRIBE', { ...manual, ...queue, 'lockstep-pull': 'forever' });
    const before = client.messages.length;
    other.send('SEND', queue, 'm');
    sim.clients.clock.setTimer(delayMs, () =>
      client.send('SUBSCRIBE', { ...manual, ...queue, 'lockstep-pull': 'none' }),
    );
    await sim.pass(50);
    const isAnswered = client.messages.length > before;
    if (!isAnswered) await pull(sim, other, queue);
    const { messages } = isAnswered ? client : other;
    firsts.push([labelOf(messages.at(-1)!), messages.at(-1)!.header('redelivered')].join());
  }
  t.same(new Set(firsts), new Set(['m,false']));
  t.equal(client.messages.length + other.messages.length, 1 + firsts.length);
  t.ok(client.messages.length > 1 && other.messages.length > 0, 'some pulls were answered, and some cancelled');
});

t.test('a pull finds a message behind many that its selector rejects, and waits for an absent node', async (t) => {
  const sim = await start();
  const [master, slave] = sim.nodes;
  const producer = await sim.connect(master);
  for (let i = 0; i < 6000; i++) producer.send('SEND', { destination: '/queue/long', kind: 'other' }, 'x');
  await sim.request(producer, 'SEND', { destination: '/queue/long', kind: 'wanted' }, 'w');
  const client = await sim.connect(slave);
  const selecting = { destination: '/queue/long', selector: "kind LIKE 'want%'" };
  t.same([await pull(sim, client, selecting), await pull(sim, client, selecting)], ['w', 'empty']);
  await sim.subscribe(master, '/queue/held');
  await fill(sim, '/queue/held', 'h');
  await sim.pass(50);
  sim.cluster.kill(master);
  t.equal(await pull(sim, client, { id: '1', destination: '/queue/held' }), 'h');
});

t.test('a pull obeys groups, priorities and limits, and names what holds it back', async (t) => {
  const sim = await start();
  const connect = (): Promise<ScriptedClient> => sim.connect(sim.nodes[1]);
  const [one, two] = [await connect(), await connect()];
  const grouped = { id: 'g', destination: '/queue/grouped' };
  await fill(sim, grouped.destination, 'ab', { JMSXGroupID: 'g' });
  await fill(sim, grouped.destination, 'u', { priority: '9' });
  const answers = [];
  for (const client of [one, one, two, one]) answers.push(await pull(sim, client, grouped));
  t.same(answers, ['u', 'a', 'empty', 'b']);
  const exclusive = { id: 'e', destination: '/queue/exclusive', 'activemq.exclusive': 'true' };
  await fill(sim, exclusive.destination, 'ab');
  t.same([await pull(sim, one, exclusive), await pull(sim, two, exclusive)], ['a', 'standby']);
  const rated = { id: 'r', destination: '/queue/rated' };
  await fill(sim, rated.destination, 'ab');
  t.same(
    [await pull(sim, one, rated), await pull(sim, one, rated), await pull(sim, one, rated, '3000')],
    ['a', 'rate-limit', 'b'],
  );
  const few = { id: 'f', destination: '/queue/few' };
  await fill(sim, few.destination, 'abcd');
  for (const body of ['a', 'b', 'c', 'max-unacknowledged']) t.equal(await pull(sim, one, few), body);
  const ranked = { id: 'p', destination: '/queue/ranked', 'lockstep-pull': 'forever' };
  await sim.request(one, 'SUBSCRIBE', { ...manual, ...ranked });
  await sim.request(two, 'SUBSCRIBE', { ...manual, ...ranked, 'activemq.priority': '5' });
  await fill(sim, ranked.destination, 'yz');
  await sim.pass(50);
  t.same([one.bodies.at(-1), two.bodies.at(-1)], ['z', 'y']);
});

t.test('a puller gets a group only with a message, and then up to its share', async (t) => {
  const sim = await start();
  const [worker, puller] = [await sim.connect(sim.nodes[1]), await sim.connect(sim.nodes[2])];
  const grouped = { ...manual, destination: '/queue/grouped' };
  const sendRound = async (): Promise<void> => {
    for (const group of 'wxyz') await fill(sim, grouped.destination, group, { JMSXGroupID: group });
  };
  const work = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      await sim.pass(50);
      await sim.request(worker, 'ACK', lastOf(worker));
    }
  };
  await sim.request(worker, 'SUBSCRIBE', { ...grouped, 'prefetch-count': '1' });
  await sendRound();
  await work(4);
  await sim.request(puller, 'SUBSCRIBE', { ...grouped, 'lockstep-pull': 'none' });
  await sendRound();
  await work(4);
  t.equal(worker.bodies.join(''), 'wxyzwxyz', 'a puller that asks for nothing takes nothing');
  await sendRound();
  const answers = [];
  for (let i = 0; i < 3; i++) answers.push(await pull(sim, puller, grouped));
  t.same(answers, ['x', 'y', 'empty']);
});

t.test('a waiting pull gets a group of a worker that always holds messages of all groups', async (t) => {
  const sim = await start();
  const [worker, puller] = [await sim.connect(sim.nodes[1]), await sim.connect(sim.nodes[2])];
  const grouped = { ...manual, destination: '/queue/grouped' };
  for (const group of 'xy'.repeat(10)) await fill(sim, grouped.destination, group, { JMSXGroupID: group });
  await sim.request(worker, 'SUBSCRIBE', { ...grouped, 'prefetch-count': '4' });
  await sim.request(puller, 'SUBSCRIBE', { ...grouped, 'lockstep-pull': 'forever' });
  await sim.pass(50);
  for (let i = 0; i < 4; i++) {
    t.same(puller.bodies, i < 3 ? [] : ['x'], 'the worker settles its messages of the group first');
    await sim.request(worker, 'ACK', { id: worker.messages[i]!.header('ack')! });
    await sim.pass(50);
  }
});

t.test('kept messages leave the window until they are settled, also under the next master', async (t) => {
  const sim = await start();
  const windows = [{ 'prefetch-count': '1' }, { 'consumer-window-size': '1', ack: 'client' }];
  const cases = [];
  for (const [i, [headers, destination]] of [...queueForms, ...topicForms].entries()) {
    const client = await sim.connect(sim.nodes[1]);
    await sim.request(client, 'SUBSCRIBE', { ...manual, ...headers, ...windows[i % 2] });
    await fill(sim, destination, 'abcdef');
    await sim.request(client, 'BEGIN', { transaction: 't' });
    for (let count = 1; count <= 2; count++) {
      await sim.until('the next message', () => client.messages.length === count);
      await sim.request(client, 'ACK', { ...lastOf(client), transaction: 't' });
      await sim.request(client, 'NACK', { ...lastOf(client), action: 'keep' });
    }
    await sim.until('the third message', () => client.messages.length === 3);
    cases.push({ client, destination });
  }
  await failOver(sim);
  for (const { client, destination } of cases) {
    await sim.request(client, 'NACK', { ...lastOf(client), action: 'keep' });
    await sim.until('the fourth message', () => client.messages.length === 4);
    await sim.request(client, 'COMMIT', { transaction: 't' });
    await sim.pass(200);
    t.equal(client.bodies.join(''), 'abcd', destination);
  }
});

t.test('kept messages count for maxUnacknowledged, and time out', async (t) => {
  const sim = await start();
  const keepAll = async (headers: Headers): Promise<ScriptedClient> => {
    const client = await sim.connect(sim.nodes[1]);
    await fill(sim, headers['destination']!, 'abcde');
    await sim.request(client, 'SUBSCRIBE', { ...manual, ...headers, 'prefetch-count': '1' });
    for (let i = 0; i < 5; i++) {
      await sim.pass(50);
      await sim.request(client, 'NACK', { ...lastOf(client), action: 'keep' });
    }
    return client;
  };
  t.equal((await keepAll({ destination: '/queue/few' })).bodies.join(''), 'abc');
  t.equal((await keepAll({ destination: '/queue/timed', 'ack-timeout': '1000' })).bodies.join(''), 'abcde');
  const successor = await sim.subscribe(sim.nodes[2], '/queue/timed');
  await sim.pass(1000);
  t.equal(successor.bodies.join(''), 'abcde');
});

t.test('while its node is short of memory, a subscription gets no more than 16 messages', async (t) => {
  const sim = await start();
  const slave = sim.nodes[1];
  const { edge } = slave.node!.broker;
  edge.setPressure({ freezesWindows: true, refusesConsumers: false });
  edge.setPressure = () => {};
  for (const destination of ['/queue/full', '/topic/full']) {
    const [keeper, puller] = [await sim.connect(slave), await sim.connect(slave)];
    await sim.request(keeper, 'SUBSCRIBE', { ...manual, destination, 'prefetch-count': '1' });
    await pull(sim, puller, { destination });
    await fill(sim, destination, 'm'.repeat(40));
    for (let i = 0; i < 17; i++) {
      await sim.request(keeper, 'NACK', { ...lastOf(keeper), action: 'keep' });
      await pull(sim, puller, { destination });
    }
    t.same([keeper.messages.length, puller.messages.slice(16).map(labelOf)], [16, ['m', 'memory']], destination);
  }
});

t.test('unseen messages return in order and unmarked, even to a consumer that has had later ones', async (t) => {
  const sim = await start();
  for (const [i, [headers, destination]] of queueForms.entries()) {
    const [leaving, staying] = [await sim.connect(sim.nodes[1]), await sim.connect(sim.nodes[2])];
    await sim.request(leaving, 'SUBSCRIBE', { ...manual, ...headers, 'prefetch-count': '4' });
    await fill(sim, destination, 'abcde');
    await sim.request(staying, 'SUBSCRIBE', { ...manual, ...headers });
    await sim.pass(50);
    const [first, second] = leaving.messages;
    // The last seen message is open or settled.
    await sim.request(leaving, 'ACK', { id: (i % 2 === 0 ? first : second)!.header('ack')! });
    const end = { id: '0', 'lockstep-last-seen': second!.header('message-id')! };
    if (i % 3 === 0) await sim.request(leaving, 'UNSUBSCRIBE', { ...end, drain: 'true' });
    await sim.request(leaving, 'UNSUBSCRIBE', i % 3 === 0 ? { id: '0' } : end);
    await sim.pass(100);
    const described = staying.messages.map(
      (one) => `${bodyText(one)} ${one.header('redelivered')} ${one.header('delivery-count')}`,
    );
    const seen = i % 2 === 0 ? 'b true 1' : 'a true 1';
    t.ok(described.includes(seen), `${destination}: the seen message is marked`);
    t.same(
      described.filter((one) => one !== seen && one !== 'e false 1'),
      ['c false 1', 'd false 1'],
      destination,
    );
  }
});

t.test('mistakes get an ERROR that names them', async (t) => {
  const sim = await start();
  const queue = { ...manual, destination: '/queue/q' };
  const mistakes: readonly (readonly [RegExp, ...(readonly ['SUBSCRIBE' | 'UNSUBSCRIBE', Headers])[]])[] = [
    [/bad lockstep-pull: "?soon/, ['SUBSCRIBE', { ...queue, 'lockstep-pull': 'soon' }]],
    [/already in use/, ['SUBSCRIBE', queue], ['SUBSCRIBE', { ...queue, 'lockstep-pull': '0' }]],
    [/retroactive/, ['SUBSCRIBE', { ...manual, destination: '/topic/t', retroactive: 'true', 'lockstep-pull': '0' }]],
    [/never given message-id/, ['SUBSCRIBE', queue], ['UNSUBSCRIBE', { id: '0', 'lockstep-last-seen': '77' }]],
    [
      /is draining/,
      ['SUBSCRIBE', { ...queue, 'lockstep-pull': 'none' }],
      ['UNSUBSCRIBE', { id: '0', drain: 'true' }],
      ['SUBSCRIBE', { ...queue, 'lockstep-pull': '0' }],
    ],
  ];
  for (const [expected, ...frames] of mistakes) {
    const client = await sim.connect(sim.nodes[1]);
    for (const [command, headers] of frames) client.send(command, headers);
    await sim.until('the ERROR', () => client.error !== undefined);
    t.match(client.error, expected);
  }
});

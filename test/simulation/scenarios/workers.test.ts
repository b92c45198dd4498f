/** Workers that drain or stall, at slaves and through a change of master. */
import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

type Headers = Readonly<Record<string, string>>;

function ackOf({ messages, bodies }: ScriptedClient, body: string): Headers {
  return { id: messages[bodies.indexOf(body)]!.header('ack')! };
}

/** The headers of SUBSCRIBE, the destination of SEND, and whether the draining worker keeps the whole queue. */
const variants: readonly (readonly [subscribe: Headers, destination: string, isExclusive?: boolean])[] = [
  [{ destination: '/queue/plain' }, '/queue/plain'],
  [{ destination: '/queue/p.>' }, '/queue/p.a'],
  [{ destination: '/queue/l,/queue/m' }, '/queue/l'],
  [{ destination: '/topic/d', durable: 'true', 'auto-delete': 'false' }, '/topic/d'],
  [{ destination: '/queue/exclusive', 'activemq.exclusive': 'true' }, '/queue/exclusive', true],
];

t.test('a worker that drains keeps its running job and its group, also under the next master', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, one, other] = sim.nodes;
  const producer = await sim.connect(other);
  const send = (destination: string, body: string): Promise<void> =>
    sim.request(producer, 'SEND', { destination, JMSXGroupID: body[0]! }, body);
  const cases = [];
  for (const [subscribe, destination, isExclusive = false] of variants) {
    const [worker, successor] = [await sim.connect(one), await sim.connect(other)];
    const headers = { id: '0', ack: 'client-individual', ...subscribe };
    await sim.request(worker, 'SUBSCRIBE', headers);
    for (const body of ['g1', 'g2', 'h1']) await send(destination, body);
    await sim.until('the jobs', () => worker.bodies.length === 3);
    await sim.request(successor, 'SUBSCRIBE', headers);
    await sim.request(worker, 'UNSUBSCRIBE', { id: '0', drain: 'true' });
    for (const body of ['g2', 'h1']) await sim.request(worker, 'NACK', { ...ackOf(worker, body), action: 'release' });
    cases.push({ worker, successor, destination, early: isExclusive ? [] : ['h1', 'h2'] });
  }
  await sim.pass(6000);
  sim.cluster.kill(master);
  await sim.until('the next master', () => ![undefined, master].includes(sim.cluster.leader));
  for (const { destination } of cases) for (const body of ['g3', 'h2']) await send(destination, body);
  await sim.pass(6000);
  for (const { worker, successor, destination, early } of cases) {
    t.same([worker.bodies, successor.bodies], [['g1', 'g2', 'h1'], early], destination);
    await sim.request(worker, 'ACK', ackOf(worker, 'g1'));
    await sim.request(worker, 'UNSUBSCRIBE', { id: '0' });
    await sim.until('the other jobs', () => successor.bodies.length === 4);
    t.same(successor.bodies, early.length > 0 ? [...early, 'g2', 'g3'] : ['g2', 'h1', 'g3', 'h2'], destination);
    t.same(new Set(successor.messages.map((frame) => frame.header('delivery-count'))), new Set(['1']));
  }
});

t.test('after one slow job, the jobs behind it and their copies count no delivery', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  const producer = await sim.connect(master);
  for (const ack of ['client', 'client-individual']) {
    const destination = `/queue/${ack}`;
    for (let number = 0; number < 30; number++) await sim.request(producer, 'SEND', { destination }, `${number}`);
    const worker = await sim.connect(slave);
    await sim.request(worker, 'SUBSCRIBE', { id: '0', destination, ack, 'ack-timeout': '500', 'prefetch-count': '10' });
    await sim.pass(600);
    for (const job of worker.frames) {
      await sim.pass(100);
      if (job.command === 'MESSAGE') worker.send('ACK', { id: job.header('ack')! });
    }
    const counted = worker.bodies.filter((_, i) => worker.messages[i]!.header('delivery-count') !== '1');
    t.same([counted, worker.bodies.length, new Set(worker.bodies).size], [['0'], 40, 30], ack);
  }
});

t.test('a worker that asks learns which messages it has lost, and which delivery is the last', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  for (const [subscribe, destination] of variants) {
    const worker = await sim.connect(slave);
    const limits = { 'ack-timeout': '1000', 'max-deliveries': '2' };
    const headers = { id: '0', ack: 'client-individual', ...subscribe, ...limits, 'lockstep-worker': 'true' };
    await sim.request(worker, 'SUBSCRIBE', headers);
    for (const body of ['a', 'b']) await sim.request(worker, 'SEND', { destination }, body);
    await sim.until('the jobs', () => worker.bodies.length === 2);
    const successor = await sim.connect(master);
    await sim.request(successor, 'SUBSCRIBE', headers);
    await sim.until('the notice', () => worker.bodies.length > 2 && successor.bodies.length > 0);
    const lost = ['a', 'b'].map((body) => ackOf(worker, body)['id']).join('\n');
    t.same([worker.messages[2]!.header('message-id'), worker.bodies[2]], ['revoked', lost], destination);
    const marks = [worker, successor].map(({ messages }) => messages[0]!.header('lockstep-last-delivery'));
    t.same(marks, [undefined, 'true'], destination);
  }
});

t.test(
  'a delivery can be the last in a queue and a topic, but not in a stream, where failures remove nothing',
  async (t) => {
    const sim = await ScriptedCluster.start();
    const cases: readonly (readonly [subscribe: Headers, destination: string, mark?: string])[] = [
      [{ destination: '/queue/a,/topic/a' }, '/queue/a', 'true'],
      [{ destination: '/queue/b,/topic/b' }, '/topic/b', 'true'],
      [{ destination: '/topic/c' }, '/topic/c', 'true'],
      [{ destination: '/queue/s', 'x-queue-type': 'stream' }, '/queue/s'],
    ];
    for (const [subscribe, destination, mark] of cases) {
      const reader = await sim.connect(sim.nodes[1]);
      const headers = { id: '0', ack: 'client-individual', 'max-deliveries': '1', 'lockstep-worker': 'true' };
      await sim.request(reader, 'SUBSCRIBE', { ...headers, ...subscribe });
      await sim.request(reader, 'SEND', { destination }, 'a');
      await sim.until('the message', () => reader.bodies.length > 0);
      t.equal(reader.messages[0]!.header('lockstep-last-delivery'), mark, destination);
    }
  },
);

t.test('an ACK in a transaction stops no timeout before its COMMIT', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  for (const hasRival of [false, true]) {
    const [destination, transaction] = [`/queue/${hasRival}`, 't'];
    const worker = await sim.connect(slave);
    await sim.request(worker, 'SUBSCRIBE', { id: '0', destination, ack: 'client', 'ack-timeout': '500' });
    for (const body of ['a', 'b', 'c']) await sim.request(worker, 'SEND', { destination }, body);
    await sim.until('the jobs', () => worker.bodies.length === 3);
    const rival = hasRival ? await sim.subscribe(master, destination) : null;
    worker.send('BEGIN', { transaction });
    worker.send('ACK', { ...ackOf(worker, 'b'), transaction });
    await sim.pass(700);
    worker.send('COMMIT', { transaction, receipt: 'commit' });
    await sim.until('an answer', () => worker.hasReceipt('commit') || worker.error !== undefined);
    const { depth } = master.node!.broker.status.describeQueue(destination);
    if (rival === null) t.same([worker.error, depth], [undefined, 1]);
    else t.match([worker.error, depth, rival.bodies], [/no longer holds/, 3, ['a', 'b', 'c']]);
  }
});

t.test('a busy worker loses the group of its overdue job, and nothing else, also under the next master', async (t) => {
  for (const [subscribe, destination] of variants.filter(([, , isExclusive]) => isExclusive !== true)) {
    const sim = await ScriptedCluster.start();
    const [master, one, other] = sim.nodes;
    const [worker, successor] = [await sim.connect(one), await sim.connect(other)];
    const headers = { id: '0', ack: 'client-individual', ...subscribe };
    await sim.request(worker, 'SUBSCRIBE', { ...headers, 'ack-timeout': '10000', 'lockstep-worker': 'true' });
    for (const body of ['g1', 'h1', 'g2', 'i1'])
      await sim.request(worker, 'SEND', { destination, JMSXGroupID: body[0]! }, body);
    await sim.until('the jobs', () => worker.bodies.length === 4);
    await sim.request(worker, 'ACK', ackOf(worker, 'i1'));
    await sim.request(successor, 'SUBSCRIBE', headers);
    await sim.pass(11_000);
    t.same(worker.bodies.slice(4), [['g1', 'g2'].map((body) => ackOf(worker, body)['id']).join('\n')], destination);
    sim.cluster.kill(master);
    await sim.until('the next master', () => ![undefined, master].includes(sim.cluster.leader));
    await sim.request(worker, 'ACK', ackOf(worker, 'h1'));
    await sim.request(worker, 'NACK', { ...ackOf(worker, 'g2'), action: 'release' });
    await sim.request(worker, 'SEND', { destination, JMSXGroupID: 'g' }, 'g3');
    await sim.pass(30_000);
    t.same([worker.bodies.length, successor.bodies], [5, ['g1', 'g2', 'g3']], destination);
  }
});

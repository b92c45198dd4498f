import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { operator } from '../laws/run.ts';
import { Site } from './site.ts';

const [full, healthy, waiting] = ['/queue/full', '/queue/healthy', '/queue/waiting'];
const policies = [
  { match: full, maxMessages: 1, whenFull: 'reject' },
  { match: waiting, maxMessages: 1, whenFull: 'wait' },
  { match: '/queue/collector', maxMessages: 1, whenFull: 'reject-publish', topics: ['/topic/full'] },
];
const manual = { ack: 'client-individual' };
const transaction = 't';

t.test('a refused frame gets its ERROR, and the frames behind it take effect', async (t) => {
  const site = await Site.start(3, policies);
  const client = await site.connect('continue');
  t.match(client.peer.received[0]!.headers, { 'on-refusal': 'continue', 'max-body-bytes': '16777216' });
  const receipts = [
    client.write('SEND', { destination: full, 'duplicate-id': 'first' }, 'first'),
    client.write('SEND', { destination: full, 'duplicate-id': 'second' }, 'second'),
    client.write('SEND', { destination: healthy }, 'a'),
    client.write('SEND', { destination: '/queue/forbidden' }),
    client.write('SEND', { destination: healthy, priority: 'high' }),
    client.write('SUBSCRIBE', { id: 's', destination: '/queue/forbidden' }),
    client.write('SEND', { destination: healthy, persistent: 'false' }, 'b'),
  ];
  t.same(await client.outcomesOf(receipts), ['ok', 'temporary', 'ok', 'permanent', 'permanent', 'permanent', 'ok']);
  t.same(await site.bodiesIn(healthy), ['a', 'b']);
  t.equal(await client.ask('SEND', { destination: full, 'duplicate-id': 'first' }), 'ok', 'a repetition is stored');
  await client.ask('SUBSCRIBE', { id: 's', destination: full, ...manual });
  await client.ask('ACK', { id: (await client.message(0)).headers['ack']! });
  t.equal(await client.ask('SEND', { destination: full, 'duplicate-id': 'second' }, 'second'), 'ok');
  t.equal((await client.message(1)).body, 'second', 'a refusal does not use up the id');

  // Without earlier requests in flight, topic messages bypass the node's sequence.
  const destinations = ['/topic/full', '/topic/full', '/topic/healthy', '/topic/full', '/topic/healthy', healthy];
  const published = destinations.map((destination) => client.write('SEND', { destination }));
  t.same(await client.outcomesOf(published), ['ok', 'temporary', 'ok', 'temporary', 'ok', 'ok']);

  client.peer.send('SEND', { destination: '/queue/forbidden' });
  t.equal(await client.ask('SEND', { destination: healthy }), 'closed', 'a frame without a receipt');
  t.equal(await (await site.connect('close')).ask('SEND', { destination: full }), 'closed', 'another client');
});

t.test('the first client of a new broker gets this feature', async (t) => {
  const site = new Site({ seed: 1, nodes: 1, file: {}, settings: { paris: {} }, clients: {}, steps: [] });
  await site.until(() => site.broker.nodes.length > 0);
  const client = await site.connect('continue', 0, operator);
  t.equal(client.peer.received[0]!.headers['on-refusal'], 'continue');
});

t.test('a refused transaction is aborted', async (t) => {
  const site = await Site.start(3, policies);
  const client = await site.connect('continue');
  await client.ask('SEND', { destination: full });
  for (const [i, destination] of ['/queue/one', '/queue/many.*'].entries()) {
    const queue = destination.replace('*', 'a');
    await client.ask('SEND', { destination: queue });
    await client.ask('SUBSCRIBE', { id: destination, destination, ...manual });
    const id = (await client.message(i)).headers['ack']!;
    const commit = (last: string): Promise<string> => {
      client.peer.send('BEGIN', { transaction });
      client.peer.send('SEND', { transaction, destination: healthy }, last);
      client.peer.send('SEND', { transaction, destination: last });
      client.peer.send('ACK', { transaction, id });
      return client.ask('COMMIT', { transaction });
    };
    t.equal(await commit('/queue/forbidden'), 'permanent');
    t.equal(await commit(full), 'temporary');
    t.equal((await site.browse(queue)).length, 1);
    t.equal(await commit('/queue/other'), 'ok');
    t.equal((await site.browse(queue)).length, 0, 'the client still held the message');
  }
  t.same(await site.bodiesIn(healthy), ['/queue/other', '/queue/other']);
});

t.test('a SUBSCRIBE that the master refuses leaves nothing behind', async (t) => {
  const site = await Site.start(3, policies);
  const [owner, client] = [await site.connect('close', site.master), await site.connect('continue')];
  const destination = '/queue/locked';
  await owner.ask('SUBSCRIBE', { id: 's', destination, exclusive: 'true' });
  t.equal(await client.ask('SUBSCRIBE', { id: 's', destination, exclusive: 'true' }), 'permanent');
  await owner.ask('DISCONNECT', {});
  await site.pass(3000);
  t.equal(await client.ask('SUBSCRIBE', { id: 's', destination }), 'ok', 'its id is free');
  const other = await site.connect('close');
  t.equal(await other.ask('SUBSCRIBE', { id: 's', destination }), 'ok', 'the queue is not exclusive');
});

t.test('a SEND that waits for room holds up only later ones for its queue', async (t) => {
  const site = await Site.start(1, policies, { limits: { sendWait: '5s' } });
  const client = await site.connect('continue');
  const receipts = ['a', 'b'].map((body) => client.write('SEND', { destination: waiting }, body));
  client.write('BEGIN', { transaction });
  client.write('SEND', { transaction, destination: waiting }, 'c');
  receipts.push(client.write('COMMIT', { transaction }), client.write('SEND', { destination: waiting }, 'd'));
  t.equal(await client.ask('SEND', { destination: healthy }), 'ok');
  t.equal(client.answerTo(receipts[1]!), undefined);
  await client.ask('SUBSCRIBE', { id: 's', destination: waiting, ...manual });
  for (let i = 0; i < 3; i++) {
    await site.pass(3000);
    await client.ask('ACK', { id: (await client.message(i)).headers['ack']! });
  }
  t.same(await client.outcomesOf(receipts), ['ok', 'ok', 'ok', 'ok'], 'a queue that moves refuses nothing');
  await client.message(3);
  t.same(client.bodies, ['a', 'b', 'c', 'd']);
  t.match(client.answerTo(receipts[1]!)!.headers['throttled'], 'the queue is full');

  const last = [client.write('SEND', { destination: waiting }), client.write('DISCONNECT', {})];
  t.same(await client.outcomesOf(last), ['temporary', 'ok'], 'DISCONNECT waits');
});

t.test('a connection waits when its waiting SENDs exceed their limit, and loses none', async (t) => {
  const site = await Site.start(1, policies, { limits: { parkedBytes: '64KiB' } });
  const client = await site.connect('continue');
  const bodies = Array.from({ length: 40 }, (_, i) => String(i).padEnd(4000));
  const receipts = bodies.map((body) => client.write('SEND', { destination: waiting }, body));
  const behind = client.write('SEND', { destination: healthy });
  await site.pass(10_000);
  t.equal(client.answerTo(behind), undefined);
  const consumer = await site.connect('close');
  await consumer.ask('SUBSCRIBE', { id: 's', destination: waiting });
  t.same(new Set(await client.outcomesOf([...receipts, behind])), new Set(['ok']));
  await consumer.message(39);
  t.same(consumer.bodies, bodies);
});

t.test('through a fail-over, exactly the confirmed messages arrive, in order', async (t) => {
  for (let seed = 1; seed <= (isShortRun ? 2 : 12); seed++) {
    const site = await Site.start(3, policies, {}, seed);
    const [client, consumer] = [await site.connect('continue'), await site.connect('close')];
    const targets = [full, healthy, '/topic/full', '/topic/healthy', waiting];
    const sources = [full, healthy, '/queue/collector', '/topic/healthy', waiting];
    for (const destination of sources) await consumer.ask('SUBSCRIBE', { id: destination, destination });
    const receipts: string[] = [];
    for (let i = 0; i < 150; i++) {
      const destination = targets[i % 5]!;
      if (i % 7 === 0) {
        client.write('BEGIN', { transaction: `t${i}` });
        client.write('SEND', { transaction: `t${i}`, destination }, String(i));
        receipts.push(client.write('COMMIT', { transaction: `t${i}` }));
      } else receipts.push(client.write('SEND', { destination, persistent: String(i % 3 > 0) }, String(i)));
      if (i % 15 === 14) await site.pass(1 + (seed % 7) * 3);
      if (i === 15 + ((seed * 37) % 120)) site.broker.restart(site.master, 'kill');
    }
    const outcomes = await client.outcomesOf(receipts);
    await site.pass(2000);
    const refused = outcomes.flatMap((outcome, i) => (outcome === 'ok' ? [] : `${targets[i % 5]} ${outcome}`));
    t.same([...new Set(refused)].toSorted(), [`${full} temporary`, '/topic/full temporary'], `seed ${seed}`);
    for (const [n, source] of sources.entries()) {
      const confirmed = outcomes.flatMap((outcome, i) => (outcome === 'ok' && i % 5 === n ? String(i) : []));
      const arrived = consumer.messages.filter(({ headers }) => headers['subscription'] === source);
      t.same(
        arrived.map(({ body }) => body),
        confirmed,
        source,
      );
    }
  }
});

import { defaultPolicy, nonPersistentAttributes } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { RunnerBench } from '../runner-bench.ts';

t.test('a session gets replies after their commands are applied, and flushes once per turn', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  bench.send('s', 2);
  await bench.turn();
  t.same(endpoint.effects, []);
  await bench.commit();
  t.same(
    endpoint.effects.map((effect) => effect.type === 'reply' && effect.token),
    [1, 2],
  );
  t.equal(endpoint.flushes, 1);
});

t.test('reading stops while too many bytes are in flight, and resumes after their commit', async (t) => {
  const bench = await RunnerBench.start(1000);
  const endpoint = bench.attach('s');
  t.ok(bench.runner.isAccepting);
  bench.send('s', 1, 2000);
  t.notOk(bench.runner.isAccepting);
  bench.runner.callWhenAccepting(endpoint);
  await bench.turn();
  t.equal(endpoint.resumes, 0);
  await bench.commit();
  t.equal(endpoint.resumes, 1);
  t.ok(bench.runner.isAccepting);
});

t.test('blocked producers take turns when there is capacity for one at a time', async (t) => {
  const bench = await RunnerBench.start(1000);
  const turns: string[] = [];
  for (const name of ['a', 'b', 'c']) {
    const endpoint = bench.attach(name);
    let token = 0;
    // Each session always has more to send than there is capacity for.
    endpoint.resume = () => {
      turns.push(name);
      bench.send(name, ++token, 2000);
      bench.runner.callWhenAccepting(endpoint);
    };
    bench.runner.callWhenAccepting(endpoint);
  }
  for (let i = 0; i < 6; i++) {
    await bench.turn();
    await bench.commit();
  }
  t.same(turns.slice(0, 6), ['a', 'b', 'c', 'a', 'b', 'c']);
});

t.test('a producer that waits for a full queue resumes only when the queue has capacity again', async (t) => {
  const policy = { ...defaultPolicy, maxMessages: 1 };
  const bench = await RunnerBench.start(1000, {}, { hasQueueLimits: () => true, policyOf: () => policy });
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  await bench.commit();
  t.equal(bench.runner.sendStatusOf('/queue/q')?.isFull, true);
  bench.runner.callWhenNotFull(endpoint, '/queue/q');
  await bench.turn();
  t.equal(endpoint.resumes, 0);
  bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commit();
  bench.ack('c', 2, [2]);
  await bench.commit();
  t.equal(endpoint.resumes, 1);
});

t.test('a smaller window blocks a producer, and the original window unblocks it at once', async (t) => {
  const bench = await RunnerBench.start(1000);
  const endpoint = bench.attach('s');
  bench.runner.limitWindow(100, '');
  await bench.turn();
  bench.send('s', 1, 200);
  t.notOk(bench.runner.isAccepting);
  bench.runner.callWhenAccepting(endpoint);
  await bench.turn();
  t.equal(endpoint.resumes, 0);
  bench.runner.limitWindow(1000, '');
  await bench.turn();
  t.equal(endpoint.resumes, 1, 'the producer resumes at once');
});

t.test('deliveries and reading stop without a majority and continue when it is back', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  const subscribe = {
    token: 1,
    subscription: 1,
    destination: '/queue/q',
    prefetchMessages: 10,
    prefetchBytes: 1000,
    attributes: null,
    options: null,
  };
  bench.runner.submit({ type: 'subscribe', session: 's' as SessionId, ...subscribe });
  await bench.commitAll();
  bench.send('s', 2);
  await bench.turn();
  bench.leading = false;
  bench.runner.callWhenAccepting(endpoint);
  await bench.commit();
  t.notOk(bench.runner.isAccepting);
  t.equal(bench.runner.blockedReason, 'no majority of the members has been heard');
  t.notOk(endpoint.effects.some(({ type }) => type === 'deliver'));
  bench.leading = true;
  await bench.soon();
  t.ok(endpoint.effects.some(({ type }) => type === 'deliver'));
  t.equal(endpoint.resumes, 1);
});

t.test('committed entries count as in flight until they are on the disk of this node', async (t) => {
  const bench = await RunnerBench.start(1000);
  const endpoint = bench.attach('s');
  bench.persistedIndex = 0;
  bench.send('s', 1, 2000);
  await bench.commit();
  t.ok(
    endpoint.effects.some(({ type }) => type === 'reply'),
    'the receipt does not wait for the disk of this node',
  );
  t.notOk(bench.runner.isAccepting);
  bench.runner.callWhenAccepting(endpoint);
  await bench.soon();
  t.equal(endpoint.resumes, 0);
  bench.persistedIndex = Infinity;
  await bench.soon();
  t.equal(endpoint.resumes, 1);
});

t.test('a settlement that the log refuses is proposed again later', async (t) => {
  const bench = await RunnerBench.start(1000);
  const endpoint = bench.attach('s');
  const subscribe = {
    token: 1,
    subscription: 1,
    destination: '/queue/q',
    prefetchMessages: 10,
    prefetchBytes: 1000,
    attributes: null,
    options: null,
  };
  bench.runner.submit({ type: 'subscribe', session: 's' as SessionId, ...subscribe });
  bench.send('s', 2);
  await bench.commitAll();
  const [delivery] = endpoint.effects.filter((effect) => effect.type === 'deliver');
  bench.leading = false;
  bench.refusing = true;
  const settlement = { subscription: 1, outcome: 'ack' as const, tags: [delivery!.tag] };
  bench.runner.submit({ type: 'settle', session: 's' as SessionId, token: 3, settlement });
  await bench.soon();
  t.equal(bench.proposed.length, 0);
  bench.refusing = false;
  await bench.soon();
  t.equal(bench.proposed.length, 1);
});

t.test('holding SENDs stops reading, but commands in flight still get their replies', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  bench.runner.masterService.pauseSends(true);
  await bench.turn();
  t.notOk(bench.runner.isAccepting);
  await bench.commit();
  t.equal(endpoint.effects.length, 1);
});

t.test('sessions survive the end of the mastership and get replies when their commands are applied', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  await bench.turn();
  await bench.follow();
  t.notOk(bench.runner.isAccepting);
  t.match(bench.runner.blockedReason, /master/);
  bench.send('s', 2);
  await bench.commit();
  t.same(endpoint.seen, ['r1']);
  t.equal(bench.proposed.length, 0);
  await bench.lead();
  t.same(endpoint.seen, ['r1', 'r2'], 'the second message goes to the next master');
  t.equal(endpoint.abandoned, 0);
});

t.test('clients are disconnected after 30 s without a master, and their messages are redelivered', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  bench.subscribe('s', 2);
  await bench.commitAll();
  t.same(endpoint.seen, ['r1', 'r2', 'd2']);
  await bench.follow();
  await bench.pass(29_000);
  t.equal(endpoint.abandoned, 0);
  await bench.pass(2_000);
  t.equal(endpoint.abandoned, 1);
  t.same(bench.warnings, ['no master for 30000 ms: closed the client connections']);
  await bench.lead();
  const next = bench.attach('n');
  bench.subscribe('n', 1);
  await bench.commitAll();
  t.same(next.seen, ['r1', 'd2']);
  t.match(next.effects.at(-1), { redelivered: true, deliveryCount: 1 });
});

t.test('a node that makes no progress for 30 s disconnects its clients until it does', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  await bench.pass(100_000);
  t.ok(bench.runner.isAccepting, 'a node without commands in flight is not stalled');
  bench.send('s', 1);
  await bench.pass(20_000);
  await bench.commit();
  bench.send('s', 2);
  await bench.pass(29_000);
  t.equal(endpoint.abandoned, 0, 'the node has made progress meanwhile');
  t.notOk(bench.runner.isStalled);
  await bench.pass(31_000);
  t.equal(endpoint.abandoned, 1);
  t.same(bench.warnings, [
    'this node is behind the master and makes no progress for 30000 ms: closed the client connections',
  ]);
  t.notOk(bench.runner.isAccepting);
  t.equal(bench.runner.blockedReason, 'this node is behind the master, and gets no further');
  const next = bench.attach('n');
  bench.runner.callWhenAccepting(next);
  await bench.pass(100_000);
  t.equal(next.resumes, 0);
  await bench.commit();
  t.equal(next.resumes, 1);
  t.ok(bench.runner.isAccepting);
});

t.test('a shutdown waits for replies and for the return of unacknowledged messages, up to a time limit', async (t) => {
  const bench = await RunnerBench.start();
  const endpoint = bench.attach('s');
  bench.send('s', 1);
  bench.subscribe('s', 2);
  await bench.commitAll();
  bench.send('s', 3);
  bench.runner.stopReading();
  t.notOk(bench.runner.isAccepting);
  const events: string[] = [];
  void bench.runner.waitUntilAnswered(5000).then(() => events.push('answered'));
  await bench.pass(1000);
  t.same(events, []);
  await bench.commit();
  t.same(events, ['answered']);
  t.same(endpoint.seen, ['r1', 'r2', 'd2', 'r3'], 'no message is delivered after the start of the stop');
  void bench.runner.closeSessions(1000).then(() => events.push('closed'));
  await bench.turn();
  t.equal(endpoint.abandoned, 1);
  t.same(events, ['answered']);
  await bench.commit();
  t.same(events, ['answered', 'closed']);
  t.match(bench.broker.status.queues(), [{ depth: 2, consumers: 0 }]);
  bench.attach('late');
  bench.send('late', 1);
  void bench.runner.waitUntilAnswered(1000).then(() => events.push('given up'));
  await bench.pass(900);
  t.equal(events.length, 2);
  await bench.pass(200);
  t.same(events, ['answered', 'closed', 'given up']);
});

t.test('a session gets no more effects after the broker has closed it', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const endpoint = bench.attach('s');
  const subscribe = {
    token: 1,
    subscription: 1,
    destination: '/topic/t',
    prefetchMessages: 1,
    prefetchBytes: 1,
    attributes: null,
    options: null,
  };
  bench.runner.submit({ type: 'subscribe', session: 's' as SessionId, ...subscribe });
  bench.attach('p');
  await bench.turn();
  for (let token = 1; token <= 20; token++) bench.send('p', token, 1024 * 1024, '/topic/t');
  await bench.turn();
  t.equal(endpoint.effects.at(-1)?.type, 'closeSession');
  const count = endpoint.effects.length;
  bench.send('p', 99, 10, '/topic/t');
  await bench.turn();
  t.equal(endpoint.effects.length, count);
});

t.test('masterOutage tells how long clients have waited for a master and when they are disconnected', async (t) => {
  const bench = await RunnerBench.start();
  bench.attach('s');
  t.equal(bench.runner.masterOutage, null);
  await bench.follow();
  const { forMs: before } = bench.runner.masterOutage!;
  await bench.pass(12_000);
  t.same(bench.runner.masterOutage, { forMs: before + 12_000, closedInMs: 18_000 - before });
  await bench.pass(18_000);
  t.same(bench.runner.masterOutage, { forMs: before + 30_000, closedInMs: null }, 'the clients have been disconnected');
  await bench.lead();
  t.equal(bench.runner.masterOutage, null);
  await bench.follow();
  t.ok(bench.runner.masterOutage!.forMs < 100, 'a new outage starts at zero');
});

t.test('a session is described by its client address and its unsent bytes', async (t) => {
  const bench = await RunnerBench.start();
  bench.attach('s').unsentBytes = 7;
  t.same(bench.runner.sessions.client('s' as SessionId), { address: '127.0.0.1:5000', unsentBytes: 7 });
  t.equal(bench.runner.sessions.client('gone' as SessionId), null);
});

t.test('syncs leave the event loop while a non-persistent producer is ahead of the log', async (t) => {
  const bench = await RunnerBench.start();
  const session = 's' as SessionId;
  bench.attach(session);
  const message = {
    envelope: 2,
    headerBlock: new Uint8Array(),
    body: new Uint8Array(1),
    attributes: nonPersistentAttributes,
  };
  const send = async (token: number): Promise<void> => {
    bench.runner.submit({ type: 'send', session, token, destination: '/queue/q', message });
    await bench.turn();
  };
  for (let token = 1; token <= 4; token++) {
    await send(token);
    await bench.commit();
  }
  t.equal(bench.blockingHints, 0);
  for (let token = 5; token <= 7; token++) await send(token);
  t.equal(bench.blockingHints, 2);
});

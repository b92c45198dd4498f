import { defaultPolicy, persistentAttributes } from '@lockstep/core';
import type { NodeId, SessionId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import t from 'tap';

import { Explainer } from '../../src/explain/explainer.ts';
import type { ExplainerPorts } from '../../src/explain/explainer.ts';
import { RunnerBench } from '../runner-bench.ts';
import { codes, subscription, view } from './bench.ts';
import { outputPoolOptions } from '../../src/memory/output-pool.ts';
import type { OutputPoolOptions } from '../../src/memory/output-pool.ts';
import { RequestNetwork } from '../requests/request-network.ts';

const [a, b, c, d] = ['a', 'b', 'c', 'd'] as [NodeId, NodeId, NodeId, NodeId];

function member(id: NodeId, more: Partial<LogMemberStatus> = {}): LogMemberStatus {
  const known = { address: null, part: 'voter', reachable: true, alive: true, standing: 'voter' } as const;
  return { id, ...known, matchIndex: 1, lag: 0, ...more };
}

interface Set {
  readonly bench: RunnerBench;
  readonly network: RequestNetwork;
  readonly explainer: Explainer;
}

async function start(more: Partial<ExplainerPorts> = {}, pool: Partial<OutputPoolOptions> = {}): Promise<Set> {
  const bench = await RunnerBench.start(1e9, pool);
  const network = new RequestNetwork();
  const { clock } = bench.world.host('explainer').start();
  const explainer = new Explainer({
    node: a,
    clock,
    broker: bench.broker,
    trendOf: () => ({}),
    requests: network.join(a, () => [
      member(a),
      member(b),
      member(c, { alive: false }),
      member(d, { part: 'witness' }),
    ]),
    topicDrops: () => [],
    topicBacklogBytes: 1000,
    readRecords: (positions) => {
      const read = bench.readPayloads(positions);
      bench.reads.pop()!.answer();
      return read;
    },
    policyOf: () => defaultPolicy,
    master: () => network.master as NodeId | null,
    whyNoMaster: () => ({ text: 'no master is known', details: { needed: 2 } }),
    clients: () => 1,
    waiting: () => null,
    isStalled: () => false,
    memoryWait: () => null,
    client: (session) => bench.runner.sessions.client(session),
    leaseLeftMs: () => null,
    links: { details: [], remoteDemand: () => [], lostDemand: () => [], locate: async () => null },
    intake: () => ({
      storeBytes: 0,
      storeBytesMax: Infinity,
      indexBytes: 0,
      indexBytesMax: Infinity,
      disk: { pressure: 'none', reason: null },
      quotasFor: () => [],
    }),
    ...more,
  });
  return { bench, network, explainer };
}

t.test('a consumer whose message waits for the output pool is not blamed for holding it', async (t) => {
  const { bench, explainer } = await start({}, outputPoolOptions(100_000));
  const deaf = Object.assign(bench.attach('deaf'), { stalled: true, hasConsumedQueue: true });
  bench.attach('s');
  bench.subscribe('deaf', 1, 1, '/topic/large');
  bench.subscribe('s', 1, 1, '/queue/jobs');
  await bench.commitAll();
  bench.send('p', 1, 200_000, '/topic/large');
  await bench.commitAll();
  for (const token of [2, 3]) bench.send('p', token, 50_000, '/queue/jobs');
  await bench.commitAll();
  await bench.pass(3000);
  const [held, ready] = [...bench.live];
  for (const subject of ['/queue/jobs', `${held}`, `${ready}`]) {
    const { reasons } = (await explainer.explain(subject))!;
    t.same(codes(reasons), ['output-full'], subject);
    t.match(reasons[0], { node: 'a', session: 's', count: 1, text: /has waited for 3(\.0)? s in the node/ });
  }
  deaf.unsentBytes = 0;
  bench.runner.notifyOutputDrained('deaf' as SessionId);
  await bench.turn();
  t.same(codes((await explainer.explain('/queue/jobs'))!.reasons), ['windows-full']);
});

t.test('the master asks all reachable nodes for their clients', async (t) => {
  const { bench, network, explainer } = await start();
  bench.attach('s');
  bench.subscribe('s', 1, 1);
  await bench.commitAll();
  bench.send('s', 2);
  bench.send('s', 3);
  await bench.commitAll();
  const explanation = await explainer.explain('q');
  t.match(explanation, {
    subject: '/queue/q',
    kind: 'queue',
    by: a,
    confirmed: true,
    summary: '2 messages (20 bytes), 1 ready, 1 unacknowledged or being settled; 1 consumer',
    reasons: [{ code: 'windows-full', consumers: [{ node: a, session: 's', client: '127.0.0.1:5000' }] }],
  });
  const views = network.sent.filter(([, json]) => json.includes('view'));
  t.same(views, [[b, '{"view":"/queue/q"}']], 'the master does not ask dead nodes, witnesses and itself');
});

t.test('scheduled messages are reported for each destination that they will be sent to', async (t) => {
  const { bench, explainer } = await start();
  bench.attach('s');
  const message = { envelope: 2, headerBlock: new Uint8Array(0), body: new Uint8Array(1) };
  for (const [token, destination, periodMs] of [
    [1, '/queue/q,/topic/t', 5000],
    [2, '/queue/q', 3000],
  ] as const) {
    const schedule = { delayMs: periodMs, periodMs, repeat: 2, cron: '' };
    const attributes = { ...persistentAttributes, schedule };
    bench.runner.submit({
      type: 'send',
      session: 's' as SessionId,
      token,
      destination,
      message: { ...message, attributes },
    });
  }
  await bench.commitAll();
  const job = await explainer.explain(String(bench.broker.replica.listSchedules()[0]!.position));
  t.notMatch([job!.summary, ...job!.reasons.map(({ text }) => text)].join(), '/scheduled/', 'a job is in no queue');
  t.match(await explainer.explain('q'), { reasons: { length: 1, 0: { code: 'scheduled', count: 2 } } });
  t.match(await explainer.explain('/topic/t'), {
    reasons: [{ code: 'no-subscriber' }, { code: 'scheduled', count: 1 }],
  });
  t.match(await explainer.explain('other'), { reasons: [{ code: 'unknown-destination' }] });
});

t.test('a message is reported as held, as waiting like its queue, as unknown, or as never stored', async (t) => {
  const { bench, network, explainer } = await start();
  const endpoint = bench.attach('s');
  bench.subscribe('s', 1, 1);
  await bench.commitAll();
  bench.send('s', 2);
  bench.send('s', 3);
  await bench.commitAll();
  const [held, ready] = [...bench.live];
  t.match(await explainer.explain(`${held}`), {
    subject: `${held}`,
    kind: 'message',
    confirmed: true,
    reasons: [{ code: 'held', consumer: { session: 's' } }],
  });
  t.match(await explainer.explain(`${ready}`), { reasons: [{ code: 'windows-full' }] });
  endpoint.unsentBytes = 1 << 20;
  t.match(await explainer.explain(`${held}`), {
    reasons: [{ code: 'held' }, { code: 'slow-socket', session: 's', unsentBytes: 1 << 20 }],
  });
  bench.attach('u').unsentBytes = 1 << 20;
  bench.subscribe('u', 1, 1);
  await bench.commitAll();
  network.replyWith(b, view({ waiting: { clients: 1, forMs: 1, closedInMs: null } }));
  const others = await explainer.explain(`${held}`);
  t.same(codes(others!.reasons), ['held', 'slow-socket'], 'problems of other clients and nodes are left out');
  bench.ack('s', 4, [2]);
  await bench.commitAll();
  t.match(await explainer.explain(`${held}`), { summary: 'not there', reasons: [{ code: 'unknown-message' }] });
  t.match(await explainer.explain('v1-1'), { reasons: [{ code: 'not-stored' }] });
});

t.test('a topic is reported with the slow subscribers of other nodes', async (t) => {
  const { network, explainer } = await start();
  const behind = subscription({ consumer: null, waitingMessages: 3, waitingBytes: 300 });
  network.replyWith(b, view({ subscriptions: [behind] }));
  t.match(await explainer.explain('/topic/t'), {
    kind: 'topic',
    summary: '1 subscriber, 3 messages waiting',
    reasons: [{ code: 'subscriber-behind', node: b, backlogBytesMax: 1000 }],
  });
});

t.test('the nearest queue name is suggested for an unknown name, unless it is hidden from the user', async (t) => {
  const { bench, explainer } = await start();
  bench.attach('s');
  bench.send('s', 1, 10, '/queue/orders');
  await bench.commitAll();
  t.match(await explainer.explain('order'), { reasons: [{ code: 'unknown-destination', nearest: '/queue/orders' }] });
  t.equal(await explainer.explain('/queue/'), null);
  const hidden = await explainer.explain('order', (queue) => queue !== '/queue/orders');
  t.match(hidden?.reasons, [{ code: 'unknown-destination', nearest: null, text: /; check the name$/ }]);
  t.notMatch(JSON.stringify(hidden), /orders/);
});

t.test('a slave passes on the explanation of the master unchanged', async (t) => {
  const { network, explainer } = await start();
  network.master = b;
  const explanation = {
    subject: '/queue/q',
    by: b,
    confirmed: true,
    summary: 'x',
    reasons: [{ code: 'later', text: 'new' }],
  };
  network.replyWith(b, explanation);
  t.same(await explainer.explain('q'), explanation, 'a reason that this version does not know is kept');
});

t.test('a node explains a queue by itself if the master is missing, silent or sends an invalid answer', async (t) => {
  const { bench, network, explainer } = await start();
  bench.attach('s');
  bench.send('s', 1);
  await bench.commitAll();
  await bench.follow();
  network.master = null;
  t.match(await explainer.explain('q'), {
    by: a,
    confirmed: false,
    summary: '1 message (10 bytes)',
    reasons: [{ code: 'no-master', text: 'no master is known', needed: 2 }],
  });
  network.master = b;
  const answers = [null, 5, 'x', [], {}, { summary: 'x', reasons: 1 }, { summary: 'x', reasons: [null] }];
  for (const answer of answers) {
    network.replyWith(b, answer);
    const explanation = await explainer.explain('q');
    t.match(explanation, { by: a, confirmed: false, reasons: [{ code: 'master-silent', master: b }] });
    t.equal(explanation?.reasons.length, 1);
  }
});

t.test('a node without a master reports its own subscribers', async (t) => {
  const { bench, network, explainer } = await start();
  bench.attach('s');
  bench.subscribe('s', 1, 1, '/topic/t');
  await bench.commitAll();
  network.master = null;
  const explanation = await explainer.explain('/topic/t');
  t.match(explanation, { summary: '1 subscriber on this node, 0 messages waiting' });
  t.same(codes(explanation!.reasons), ['no-master']);
});

t.test('nodes whose clients wait for a master are the first reason of an explanation', async (t) => {
  const waiting = { clients: 2, forMs: 1000, closedInMs: 19_000 };
  const { network, explainer } = await start();
  network.replyWith(b, view({ waiting }));
  t.match(await explainer.explain('q'), {
    reasons: [{ code: 'node-waits', node: b }, { code: 'unknown-destination' }],
  });
});

t.test('valid questions of other members are answered, and invalid ones get null', async (t) => {
  const { bench, network } = await start({ waiting: () => ({ clients: 1, forMs: 5, closedInMs: null }) });
  bench.attach('s');
  bench.subscribe('s', 1);
  await bench.commitAll();
  t.match(await network.nodes.get(a)!({ view: '/queue/q' }, false), {
    node: a,
    clients: 1,
    waiting: { forMs: 5 },
    heldUpBy: null,
    applied: bench.broker.replica.applied,
    waitsForApply: false,
    standsStill: false,
    subscriptions: [{ session: 's', client: '127.0.0.1:5000', consumer: 1, unsettled: 0, unsentBytes: 0 }],
  });
  t.match(await network.nodes.get(a)!({ explain: '/queue/q' }, true), { by: a, confirmed: true });
  for (const question of [null, 1, 'x', {}, { view: 1 }, { explain: 1 }, { explain: '/queue/' }]) {
    t.equal(await network.nodes.get(a)!(question, true), null, JSON.stringify(question));
  }
  t.equal(
    await network.nodes.get(a)!({ explain: '/queue/q' }, false),
    null,
    'a node that is not asked as the master does not explain a queue',
  );
});

import t from 'tap';

import type { BrokerOptions, MessageAttributes } from '../src/index.ts';
import { confirmIntervalMs, confirmWaitMs } from '../src/master/topics/topic-distribution.ts';
import { newMessage } from './support/test-bench.ts';
import { names, topic, TopicBench } from './support/topic-bench.ts';

t.test('a message that all nodes confirm does not use the log', async (t) => {
  const cluster = new TopicBench();
  const entries = cluster.log.commands.length;
  t.equal(cluster.answerTo(cluster.send('b', '1')), 'RECEIPT');
  for (const name of names) t.equal(cluster.received(name), '1');
  t.equal(cluster.log.commands.length, entries);
});

t.test('the nodes are asked at intervals, unless a client waits', async (t) => {
  const cluster = new TopicBench();
  const sendWithoutReceipt = (body: string): number => {
    const token = cluster.ask('b', 'p', { type: 'send', destination: topic, message: newMessage(body), canWait: true });
    cluster.run();
    return token;
  };
  cluster.send('b', '1');
  const second = sendWithoutReceipt('2');
  t.equal(cluster.received('c'), '1 2');
  t.equal(cluster.answerTo(second), undefined);
  cluster.pass(confirmIntervalMs);
  t.equal(cluster.answerTo(second), 'RECEIPT');
  const third = sendWithoutReceipt('3');
  cluster.ask('b', 'p', { type: 'send', destination: '/queue/q', message: newMessage('4') });
  cluster.run();
  t.equal(cluster.answerTo(third), 'RECEIPT', 'a later request of the session waits for it');
});

t.test('a message that its node repeats to a new master does not go to other brokers again', async (t) => {
  // Without links, a message for another broker counts as missed.
  const missed: string[] = [];
  const cluster = new TopicBench({ onTopicDrop: (_topic, _cause, broker) => void missed.push(broker) });
  cluster.silence('c');
  cluster.send('b', '1', { duplicateId: 'x' });
  cluster.nodes.a.resign();
  cluster.lead('b', []);
  const master = cluster.nodes.b.broker.master!;
  cluster.run();
  master.links!.identify('here');
  cluster.run();
  const wanted = { destination: topic, broker: 'there' };
  const since = [1, 1, 1] as const;
  master.links!.propose({
    type: 'interests',
    changes: [{ ...wanted, interest: { ...wanted, since, durable: false } }],
  });
  cluster.run();
  for (const name of names) cluster.attach(name, 'b');
  t.same(missed, []);
  for (const name of names) t.equal(cluster.received(name), '1');
});

t.test('a silent node gets its messages from the log, and delays producers only once', async (t) => {
  const cluster = new TopicBench({ topicBacklogBytesMax: 1 });
  cluster.silence('c');
  const first = cluster.send('b', '1');
  t.equal(cluster.answerTo(first), undefined);
  t.ok(cluster.nodes.a.broker.nextTimerMs <= confirmWaitMs);
  cluster.pass(confirmWaitMs);
  t.equal(cluster.answerTo(first), 'RECEIPT');
  t.equal(cluster.answerTo(cluster.send('b', '2')), 'RECEIPT');
  cluster.nodes.a.broker.master!.handleNodeDetached('c');
  cluster.nodes.a.broker.master!.expireLease('c', true);
  cluster.pass(60_000);
  t.equal(cluster.answerTo(cluster.send('a', '3')), 'RECEIPT');
  cluster.attach('c', 'a');
  const entries = cluster.log.commands.length;
  cluster.send('b', '4');
  for (const name of names) t.equal(cluster.received(name), '1 2 3 4');
  t.equal(cluster.idsOf('1'), 1, 'both ways give a message the same id');
  t.equal(cluster.log.commands.length, entries, 'the log is no longer needed');
});

t.test('a node that attaches again gets the messages that its old channel has lost', async (t) => {
  const cluster = new TopicBench();
  cluster.silence('c');
  cluster.send('b', '1');
  cluster.attach('c', 'a');
  cluster.send('b', '2');
  t.equal(cluster.received('c'), '1 2');
});

t.test('a stored message does not overtake a forwarded one', async (t) => {
  const cluster = new TopicBench();
  cluster.nodes.c.isReachable = false;
  cluster.send('b', '1');
  cluster.send('b', '2', { duplicateId: 'x' });
  t.equal(cluster.received('c'), '1 2');
});

t.test('a forwarded message does not overtake a stored one, even if the channel closes', async (t) => {
  const cluster = new TopicBench();
  cluster.nodes.c.appliesLog = false;
  cluster.send('b', '1', { duplicateId: 'x' });
  cluster.send('b', '2');
  t.equal(cluster.received('a'), '1 2');
  cluster.attach('c', 'a');
  t.equal(cluster.received('c'), '1 2');
});

t.test('a master that was replaced confirms nothing, even if it knows no subscriber elsewhere', async (t) => {
  const cluster = new TopicBench();
  for (const session of ['b', 'c'] as const) cluster.ask(session, session, { type: 'unsubscribe', subscription: 1 });
  cluster.run();
  cluster.nodes.a.appliesLog = false;
  cluster.lead('b', ['b', 'c']);
  cluster.subscribe('c', 'late');
  cluster.log.refusing = true;
  const token = cluster.send('a', '1');
  cluster.pass(10 * confirmWaitMs);
  t.equal(cluster.answerTo(token), undefined);
  cluster.log.refusing = false;
  cluster.nodes.a.resign();
  cluster.attach('a', 'b');
  t.equal(cluster.answerTo(token), 'RECEIPT');
  for (const session of ['a', 'late']) t.equal(cluster.received(session), '1');
});

t.test('a master without a majority forwards nothing', async (t) => {
  const cluster = new TopicBench();
  cluster.hasMajority = false;
  t.equal(cluster.answerTo(cluster.send('a', '1')), undefined);
  t.equal(cluster.received('a'), '');
});

t.test('a duplicate gets its RECEIPT only after its original', async (t) => {
  const cluster = new TopicBench();
  for (const name of names) cluster.nodes[name].appliesLog = false;
  cluster.send('b', '1', { duplicateId: 'x' });
  t.equal(cluster.answerTo(cluster.send('c', '1', { duplicateId: 'x' })), undefined);
});

t.test('the RECEIPT of a transaction waits for its topic messages', async (t) => {
  const cluster = new TopicBench();
  cluster.silence('c');
  const token = cluster.commit('b', '1');
  cluster.run();
  t.equal(cluster.answerTo(token), undefined);
  cluster.pass(confirmWaitMs);
  t.equal(cluster.answerTo(token), 'RECEIPT');
  cluster.silence('b');
  cluster.attach('c', 'a');
  t.equal(cluster.received('c'), '1');
});

t.test('a duplicate replaces a committed message whose node has failed before it published it', async (t) => {
  const cluster = new TopicBench();
  cluster.subscribe('a', 'durable', { durableName: 'd' });
  cluster.commit('b', '1', { duplicateId: 'x' });
  while (cluster.exchange());
  cluster.silence('b');
  cluster.nodes.a.broker.master!.handleNodeDetached('b');
  cluster.run();
  for (let i = 0; i < 2; i++) t.equal(cluster.answerTo(cluster.send('c', '1', { duplicateId: 'x' })), 'RECEIPT');
  t.equal(cluster.received('a'), '1');
});

/** Node b has not applied its client's transaction, whose topic message a durable subscription has stored. */
function commitAtLateNode(options: Partial<BrokerOptions> = {}): TopicBench {
  const cluster = new TopicBench(options);
  cluster.subscribe('a', 'durable', { durableName: 'd' });
  cluster.nodes.b.appliesLog = false;
  cluster.commit('b', '1', { duplicateId: 'x' });
  cluster.run();
  return cluster;
}

t.test('a duplicate replaces a committed message that its node has skipped with a snapshot', async (t) => {
  const cluster = commitAtLateNode();
  cluster.catchUpBySnapshot('b');
  cluster.run();
  t.match(cluster.received('producer'), /^closed: .* with a snapshot$/);
  t.equal(cluster.received('c'), '');
  t.equal(cluster.answerTo(cluster.send('c', '1', { duplicateId: 'x' }, 'again')), 'RECEIPT');
  for (const name of ['a', 'c']) t.equal(cluster.received(name), '1');
});

for (const way of ['forwarded', 'relayed'] as const) {
  t.test(`a master that does not know the original of a duplicate lets the nodes decide: ${way}`, async (t) => {
    const cluster = commitAtLateNode();
    cluster.send('a', '2', { duplicateId: 'y' }, 'other');
    cluster.pass(confirmWaitMs);
    cluster.catchUpBySnapshot('b');
    cluster.nodes.a.resign();
    cluster.lead('b', way === 'forwarded' ? names : ['b', 'c']);
    for (const [body, duplicateId] of ['1x', '2y', '1x'])
      t.equal(cluster.answerTo(cluster.send('c', body!, { duplicateId: duplicateId! }, 'again')), 'RECEIPT');
    for (const name of ['a', 'c']) t.equal(cluster.received(name), '2 1');
    t.equal(cluster.idsOf('1'), 1);
  });
}

t.test('the duplicate of a message does not replace an older transaction with the same id', async (t) => {
  const cluster = commitAtLateNode({ duplicateAgeMs: 1000 });
  cluster.catchUpBySnapshot('b');
  cluster.pass(2000);
  for (let i = 0; i < 2; i++) cluster.send('c', 'new', { duplicateId: 'x' }, 'again');
  t.equal(cluster.received('c'), 'new');
});

t.test('a duplicate that overtakes a committed message is delivered by its RECEIPT, and only once', async (t) => {
  const cluster = commitAtLateNode();
  const token = cluster.send('c', '1', { duplicateId: 'x' }, 'again');
  cluster.pass(confirmWaitMs);
  t.equal(cluster.answerTo(token), 'RECEIPT');
  t.equal(cluster.received('a'), '1', 'node b could fail now');
  cluster.nodes.b.appliesLog = true;
  cluster.run();
  cluster.pass(confirmWaitMs);
  for (const name of names) t.equal(cluster.received(name), '1');
});

t.test('the duplicate of a published transaction is not delivered, also after a change of master', async (t) => {
  const cluster = commitAtLateNode();
  cluster.nodes.b.appliesLog = true;
  cluster.ask('c', 'c', { type: 'unsubscribe', subscription: 1 });
  while (cluster.exchange());
  cluster.run();
  cluster.subscribe('c', 'late');
  t.equal(cluster.answerTo(cluster.send('c', '1', { duplicateId: 'x' }, 'again')), 'RECEIPT');
  t.equal(cluster.received('late'), '');
  cluster.nodes.a.resign();
  cluster.lead('c', names);
  t.equal(cluster.answerTo(cluster.send('c', '1', { duplicateId: 'x' }, 'again')), 'RECEIPT');
  for (const name of ['a', 'b']) t.equal(cluster.received(name), '1');
});

t.test('no topic message of a connection follows those that its node has skipped with a snapshot', async (t) => {
  const cluster = commitAtLateNode();
  cluster.send('b', '2');
  cluster.nodes.a.appliesLog = false;
  cluster.commit('b', '3', { duplicateId: 'z' });
  cluster.run();
  cluster.catchUpBySnapshot('b');
  cluster.nodes.a.appliesLog = true;
  cluster.run();
  t.equal(cluster.received('c'), '');
  cluster.send('c', '1', { duplicateId: 'x' }, 'again');
  cluster.send('c', '2', null, 'again');
  cluster.send('c', '3', { duplicateId: 'z' }, 'again');
  t.equal(cluster.received('c'), '1 2 3', 'the client repeats them in their order');
});

t.test('a full store does not refuse messages that only pass through the log', async (t) => {
  const cluster = new TopicBench({ storeBytesMax: 0 });
  cluster.nodes.a.broker.master!.handleNodeDetached('c');
  t.equal(cluster.answerTo(cluster.send('b', '1')), 'RECEIPT');
});

t.test('a transaction whose topic message is refused after the commit has no answer', async (t) => {
  let reason: string | null = null;
  const cluster = new TopicBench({ sendsRefused: () => reason });
  const token = cluster.commit('b', '1', { duplicateId: 'x' });
  while (cluster.exchange());
  reason = 'the disk is full';
  cluster.run();
  t.equal(cluster.answerTo(token), undefined);
  t.match(
    cluster.received('producer'),
    /^closed: its transaction is committed without a topic message: .*disk is full/,
  );
});

t.test('a transaction of topic messages is refused only if none of them has gone out', async (t) => {
  // A full disk refuses only the message with a duplicate id, because the others need no log.
  const commitAtFullDisk = (ids: readonly string[]): readonly (string | undefined)[] => {
    const cluster = new TopicBench({ sendsRefused: () => 'the disk is full' });
    const sends = ids.map((id, i) => ({ destination: topic, message: newMessage(`${i}`, { duplicateId: id }) }));
    const token = cluster.ask('b', 'producer', { type: 'commit', sends, settlements: [] });
    cluster.run();
    return [cluster.answerTo(token), cluster.received('c'), cluster.received('producer').split(':')[0]];
  };
  t.strictSame(commitAtFullDisk(['', '']), ['RECEIPT', '0 1', '']);
  t.strictSame(commitAtFullDisk(['x', '']), ['behind-refused', '', '']);
  t.strictSame(commitAtFullDisk(['', 'x']), [undefined, '0', 'closed']);
  t.strictSame(commitAtFullDisk(['', 'x', '']), [undefined, '0', 'closed']);
});

t.test('no-local excludes own messages that come from the log', async (t) => {
  const cluster = new TopicBench();
  cluster.subscribe('b', 'producer', { noLocal: true });
  cluster.nodes.b.appliesLog = false;
  cluster.send('b', '1', { duplicateId: 'x' });
  cluster.pass(confirmWaitMs);
  cluster.nodes.b.appliesLog = true;
  cluster.run();
  t.equal(cluster.received('b'), '1');
  t.equal(cluster.received('producer'), '');
});

t.test('a snapshot ends the subscriptions with an ERROR', async (t) => {
  const cluster = new TopicBench();
  cluster.catchUpBySnapshot('c');
  cluster.run();
  t.match(cluster.received('c'), /^ERROR: the subscription to \/topic\/t may have missed messages: .* snapshot$/);
});

t.test('other brokers send for an absent node until its lease expires, which ends its subscriptions', async (t) => {
  const cluster = new TopicBench();
  const { a, b } = cluster.nodes;
  a.broker.master!.links!.identify('here');
  for (const session of ['a', 'b'] as const) cluster.ask(session, session, { type: 'unsubscribe', subscription: 1 });
  cluster.run();
  cluster.silence('c');
  a.broker.master!.handleNodeDetached('c');
  t.not(a.broker.master!.links!.demand.demandFor(topic), null);
  a.resign();
  cluster.lead('b', ['b', 'a']);
  t.equal(b.broker.master!.links!.demand.isComplete, false, 'a new master does not know the topics of the node');
  b.broker.master!.expireLease('c', false);
  cluster.run();
  t.equal(b.broker.master!.links!.demand.isComplete, true);
  cluster.attach('c', 'b');
  t.match(cluster.received('c'), /^ERROR: .* may have missed messages: the lease of this node has expired/);
  cluster.subscribe('c', 'second');
  b.broker.master!.handleNodeDetached('c');
  b.broker.master!.expireLease('c', false);
  cluster.run();
  t.equal(b.broker.master!.links!.demand.demandFor(topic), null);
});

/**
 * The master refuses a message of node b, which hears nothing from the master. Then the master has room for a message
 * of another session at node b.
 */
function refuseUnheard(later: Partial<MessageAttributes> | null): { cluster: TopicBench; tokens: number[] } {
  let reason: string | null = 'the disk is full';
  const cluster = new TopicBench({ sendsRefused: () => reason });
  cluster.nodes.b.isDeaf = true;
  const tokens = [cluster.send('b', '1', { duplicateId: 'x' })];
  reason = null;
  tokens.push(cluster.send('b', '2', later, 'other'));
  cluster.pass(confirmWaitMs);
  cluster.nodes.b.isDeaf = false;
  return { cluster, tokens };
}

for (const [kind, later] of [
  ['stored', { duplicateId: 'y' }],
  ['forwarded', null],
] as const) {
  t.test(`a ${kind} message does not hide a refused one from the next master`, async (t) => {
    const { cluster, tokens } = refuseUnheard(later);
    cluster.nodes.a.resign();
    cluster.lead('c', ['c', 'a', 'b']);
    for (const token of tokens) t.equal(cluster.answerTo(token), 'RECEIPT');
    for (const name of names) t.equal(cluster.received(name), '1 2');
  });

  t.test(`a ${kind} message does not hide a refused one after the lease has expired`, async (t) => {
    const { cluster, tokens } = refuseUnheard(later);
    cluster.nodes.a.broker.master!.handleNodeDetached('b');
    cluster.nodes.a.broker.master!.expireLease('b', false);
    cluster.run();
    cluster.attach('b', 'a');
    for (const token of tokens) t.equal(cluster.answerTo(token), 'RECEIPT');
    for (const name of names) t.equal(cluster.received(name), '1 2');
  });
}

t.test('a node that attaches again hears the refusal, and its later messages go on', async (t) => {
  const { cluster, tokens } = refuseUnheard({ duplicateId: 'y' });
  cluster.attach('b', 'a');
  t.same(
    tokens.map((token) => cluster.answerTo(token)),
    ['store-full', 'RECEIPT'],
  );
  for (const name of names) t.equal(cluster.received(name), '2');
});

t.test('a full broker answers each of many messages at once', async (t) => {
  const cluster = new TopicBench({ sendsRefused: () => 'the disk is full' });
  const message = newMessage('1', { duplicateId: 'x' });
  const sessions = [...Array.from({ length: 1100 }, () => 'first'), 'second'];
  const tokens = sessions.map((session) => cluster.ask('b', session, { type: 'send', destination: topic, message }));
  t.equal(cluster.answerTo(cluster.send('b', '2')), 'RECEIPT');
  for (const token of [tokens[0]!, tokens.at(-1)!]) t.equal(cluster.answerTo(token), 'store-full');
  t.ok(cluster.sentTypes.has('confirmRefusals'));
});

/** A cluster with a durable subscription, whose disk is full for as many messages as `disk.refusals` says. */
function withFullDisk(): { readonly cluster: TopicBench; readonly disk: { refusals: number } } {
  const disk = { refusals: 0 };
  const cluster = new TopicBench({
    sendsRefused: () => (disk.refusals-- > 0 ? 'the disk is full' : null),
  });
  cluster.subscribe('a', 'durable', { durableName: 'd' });
  return { cluster, disk };
}

const sendLater = (cluster: TopicBench, destination: string, body: string, session = 'producer'): number =>
  cluster.ask('b', session, { type: 'send', destination, message: newMessage(body) });

const storedOrder = ({ log }: TopicBench): readonly string[] => [
  ...new Set(log.commands.flatMap(({ bytes }) => /first|second/.exec(Buffer.from(bytes).toString()) ?? [])),
];

/** After the SEND to a queue, the second topic message goes through the node's proposal sequence. */
const sendMixed = (cluster: TopicBench): readonly number[] => [
  sendLater(cluster, topic, 'first'),
  sendLater(cluster, '/queue/q', 'x'),
  sendLater(cluster, topic, 'second'),
];

t.test('no message of a session enters the log after its refused topic message', async (t) => {
  const { cluster, disk } = withFullDisk();
  disk.refusals = 1;
  const tokens = [...sendMixed(cluster), sendLater(cluster, '/queue/q', 'y', 'other')];
  cluster.run();
  t.same(
    tokens.map((token) => cluster.answerTo(token)),
    ['store-full', 'behind-refused', 'behind-refused', 'RECEIPT'],
  );
  t.equal(cluster.received('c'), '');
});

t.test('no message of a session overtakes its topic message that waits at the master', async (t) => {
  const { cluster, disk } = withFullDisk();
  disk.refusals = 1;
  // The master decides on no further message of node b until the node has confirmed this refusal.
  sendLater(cluster, topic, 'refused', 'other');
  const tokens = sendMixed(cluster);
  cluster.run();
  for (const token of tokens) t.equal(cluster.answerTo(token), 'RECEIPT');
  t.same(storedOrder(cluster), ['first', 'second'], 'the durable subscription has them in their order');
  t.equal(cluster.received('c'), 'first second');
});

t.test('the next master accepts nothing after a refused topic message either', async (t) => {
  const { cluster, disk } = withFullDisk();
  disk.refusals = 1;
  const first = sendLater(cluster, topic, '1');
  cluster.exchange();
  const later = [sendLater(cluster, topic, '2'), sendLater(cluster, '/queue/q', 'x')];
  cluster.nodes.b.broker.edge.takeMessages();
  cluster.run();
  t.equal(cluster.answerTo(first), 'store-full');
  cluster.nodes.a.resign();
  cluster.lead('c', names);
  for (const token of later) t.equal(cluster.answerTo(token), 'behind-refused');
  t.equal(cluster.received('c'), '');
});

t.test('no topic message of a later transaction follows one that was refused after its commit', async (t) => {
  const { cluster, disk } = withFullDisk();
  const unstored = { destination: '/topic/other', message: newMessage('1', { duplicateId: 'x' }) };
  const sends = [{ destination: '/queue/q', message: newMessage('1') }, unstored];
  cluster.ask('b', 'producer', { type: 'commit', sends, settlements: [] });
  cluster.commit('b', '2', { duplicateId: 'y' });
  while (cluster.exchange());
  disk.refusals = 1;
  cluster.run();
  t.equal(cluster.received('c'), '');
  t.equal(cluster.answerTo(cluster.send('c', '2', { duplicateId: 'y' }, 'again')), 'RECEIPT');
  t.equal(cluster.received('c'), '2', 'the repetition takes its place');
});

for (const command of ['SEND', 'COMMIT']) {
  t.test(`a ${command} waits behind its session's topic message, and its node's confirmations do not`, async (t) => {
    const { cluster, disk } = withFullDisk();
    disk.refusals = 1;
    // Node b learns of the refusal only after it has confirmed this message.
    sendLater(cluster, '/topic/other', 'forwarded', 'other');
    sendLater(cluster, topic, 'refused', 'other');
    sendLater(cluster, topic, 'first');
    const token = command === 'SEND' ? sendLater(cluster, '/queue/q', 'second') : cluster.commit('b', 'second');
    cluster.run();
    // The node's `expedite` waits behind the command. So the master asks for confirmations at its usual interval, long
    // before it would distribute the message through the log.
    cluster.pass(confirmIntervalMs);
    t.equal(cluster.answerTo(token), 'RECEIPT');
    t.same(storedOrder(cluster), ['first', 'second']);
  });
}

t.test('a node names a refused session to the next master', async (t) => {
  const { cluster, disk } = withFullDisk();
  const { broker, effects } = cluster.nodes.b;
  disk.refusals = 1;
  sendLater(cluster, topic, '1');
  cluster.exchange();
  sendLater(cluster, '/queue/q', '2');
  broker.edge.takeMessages();
  cluster.run();
  broker.edge.attach(effects);
  t.equal(broker.edge.takeMessages().filter(({ type }) => type === 'refusedSession').length, 1);
});

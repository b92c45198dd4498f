import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { ByteWriter } from '../src/model/commands/byte-writer.ts';
import { DestinationNames } from '../src/model/commands/destination-names.ts';
import { writeSettleHead, writeSettlementGroup } from '../src/model/commands/encoder.ts';
import { Broker } from '../src/index.ts';
import type { BrokerEffect, Request, StoredDelivery } from '../src/index.ts';
import {
  Bench,
  TestLog,
  deliveries,
  end,
  newMessage,
  noRecords,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  turn,
  unsubscribe,
  everywhere,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

/** Makes the request. Returns its first delivery of a stored message, whose record is not read yet. */
function firstStoredDelivery(bench: Bench, request: UnsentRequest): StoredDelivery | undefined {
  const effects: BrokerEffect[] = [];
  bench.broker.edge.handle({ token: 0, ...request } as Request, effects);
  turn(bench.broker, bench.options.node, effects, true);
  return effects.find((effect) => effect.type === 'deliverStored');
}

t.test('a message is delivered, and its SEND confirmed, only after its command is applied', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'));
  t.same(bench.ask(send('p', '/queue/q', 'one')), []);
  const effects = bench.apply();
  t.same(replies(effects), ['p']);
  t.same(deliveries(effects), ['c/1 one']);
});

t.test('messages are dispatched in order, in turn to the consumers with room', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 2), subscribe('b', 1, '/queue/q', 3));
  const effects = bench.do(...['1', '2', '3', '4', '5', '6'].map((body) => send('p', '/queue/q', body)));
  t.same(deliveries(effects), ['a/1 1', 'b/1 2', 'a/1 3', 'b/1 4', 'b/1 5']);
  t.same(deliveries(bench.do(settle('a', 1, 'ack', tags(effects).slice(0, 1)))), ['a/1 6']);
});

t.test('an ACK makes room in the prefetch window before it is applied', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 1));
  const [tag] = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2')));
  t.same(deliveries(bench.ask(settle('a', 1, 'ack', [tag!]))), ['a/1 2']);
});

t.test('the prefetch window limits bytes, but always admits one message of any size', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 100, 10));
  const effects = bench.do(
    send('p', '/queue/q', 'x'.repeat(50)),
    send('p', '/queue/q', '2'),
    send('p', '/queue/q', '3'),
  );
  t.same(deliveries(effects), [`a/1 ${'x'.repeat(50)}`]);
  t.same(deliveries(bench.do(settle('a', 1, 'ack', tags(effects)))), ['a/1 2', 'a/1 3']);
});

t.test('UNSUBSCRIBE returns unacknowledged messages to their old places as redelivered', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 2));
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
  bench.do(unsubscribe('a', 1));
  t.same(deliveries(bench.do(subscribe('b', 1, '/queue/q'))), ['b/1 1 again', 'b/1 2 again', 'b/1 3']);
});

t.test('messages of a lost connection go to other consumers, and only the oldest counts a delivery', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 3));
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
  bench.do(subscribe('b', 1, '/queue/q', 10));
  t.same(deliveries(bench.ask(end('a', 'lost'))), [], 'the return of the messages is not applied yet');
  t.same(deliveries(bench.apply()), ['b/1 1 again #2', 'b/1 2 again', 'b/1 3 again']);
});

t.test('a clean disconnect counts no delivery for unacknowledged messages', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 3));
  bench.do(send('p', '/queue/q', '1'));
  bench.do(end('a', 'clean'));
  t.same(deliveries(bench.do(subscribe('b', 1, '/queue/q'))), ['b/1 1 again']);
});

t.test('a message with an ACK in flight is not redelivered when its connection is lost', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q'), subscribe('b', 1, '/queue/q', 1));
  const effects = bench.do(send('p', '/queue/q', '1'));
  bench.ask(settle('a', 1, 'ack', tags(effects)));
  t.same(deliveries(bench.ask(end('a', 'lost'))), []);
  t.same(deliveries(bench.apply()), []);
  t.same(bench.broker.status.queues(), [
    {
      name: '/queue/q',
      depth: 0,
      bytes: 0,
      consumers: 1,
      unsettled: 0,
      paused: false,
      topic: null,
      account: bench.broker.status.totalAccount,
      inPerSecond: 0.2,
      outPerSecond: 0.2,
      consumedPerSecond: 0.2,
      destroyedPerSecond: 0,
    },
  ]);
});

t.test('a message becomes a dead letter after exactly maxDeliveries counted deliveries', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 3 }));
  bench.do(subscribe('a', 1, '/queue/q'), subscribe('d', 1, '/queue/ActiveMQ.DLQ'));
  let effects = bench.do(send('p', '/queue/q', '1'));
  for (const expected of ['a/1 1 again #2', 'a/1 1 again #3', 'd/1 1 again #4']) {
    effects = bench.do(settle('a', 1, 'requeue', tags(effects)));
    t.same(deliveries(effects), [expected]);
  }
  t.match(effects.at(-1), { message: { deadLetter: { reason: 'max-deliveries', originalDestination: '/queue/q' } } });
  for (let i = 0; i < 5; i++)
    effects =
      i % 2 === 0
        ? bench.do(settle('d', 1, 'requeue', tags(effects)))
        : [...bench.do(settle('d', 1, 'dead-letter', tags(effects))), ...bench.pass(60_000)];
  t.same(deliveries(effects), ['d/1 1 again #9'], 'a rejected or requeued dead letter stays in its queue');
});

t.test('a NACK can dead-letter or discard its message', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q'), subscribe('d', 1, '/queue/ActiveMQ.DLQ'));
  const [one, two] = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2')));
  t.same(deliveries(bench.do(settle('a', 1, 'discard', [one!]))), []);
  const effects = bench.do(settle('a', 1, 'dead-letter', [two!]));
  t.match(effects.at(-1), { message: { deadLetter: { reason: 'rejected' } }, tag: two });
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => [name, depth]),
    [
      ['/queue/q', 0],
      ['/queue/ActiveMQ.DLQ', 1],
    ],
  );
});

t.test('a replica with another policy stays equal, because the log contains the policy', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  const replica = new Broker({
    ...bench.options,
    ...everywhere({ maxDeliveries: 9, deadLetterQueue: '/queue/other' }),
  });
  bench.do(subscribe('a', 1, '/queue/q'));
  bench.do(settle('a', 1, 'requeue', tags(bench.do(send('p', '/queue/q', '1')))));
  for (const { position, bytes } of bench.log.commands) replica.apply(position as LogPosition, bytes, noRecords, []);
  t.equal(replica.replica.digest(), bench.broker.replica.digest());
  t.same(
    replica.status.queues().map(({ name }) => name),
    ['/queue/ActiveMQ.DLQ'],
  );
});

t.test('a new master marks only delivered messages as redelivered', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 1));
  bench.do(send('p', '/queue/q', 'given'), send('p', '/queue/q', 'waits'));
  bench.changeMaster();
  bench.do(send('p', '/queue/q', 'new'));
  bench.do(end('a', 'clean'));
  t.same(deliveries(bench.do(subscribe('b', 1, '/queue/q'))), ['b/1 given again', 'b/1 waits', 'b/1 new']);
});

t.test('messages delivered under an earlier master can be acknowledged', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 2));
  const delivered = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'), send('p', '/queue/q', '3')));
  t.same(deliveries(bench.changeMaster()), [], 'the prefetch window is still full');
  bench.rest();
  t.same(replies(bench.do(settle('a', 1, 'ack', [-1, 0.5, 1e300, NaN]))), ['a']);
  t.equal(bench.broker.status.queues()[0]?.depth, 3);
  const effects = bench.do(settle('a', 1, 'ack', [delivered[1]!, -1, NaN]));
  t.same([replies(effects), deliveries(effects)], [['a'], ['a/1 3']]);
  t.equal(bench.broker.status.queues()[0]?.depth, 2);
});

t.test('a master steps down without a reply when it applies the start of another mastership', async (t) => {
  const bench = new Bench();
  const log = new TestLog();
  const other = new Broker({ ...bench.options, wallMs: () => 5_000 });
  log.next = bench.log.next;
  other.startMastership(log);
  other.master!.handleNodeMessage('other', { type: 'open', run: 'x' });
  bench.ask(send('p', '/queue/q', 'ours'));
  const effects: BrokerEffect[] = [];
  // The other master's commands are at the positions that this master expects for its own commands.
  for (const { position, bytes } of log.commands)
    bench.broker.apply(position as LogPosition, bytes, noRecords, effects);
  t.equal(bench.broker.replica.applied, log.next - 1);
  t.same(effects, []);
  t.notOk(bench.broker.isMaster);
});

t.test('no message stays unacknowledged after the last consumer has left', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q'));
  const [one] = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2')));
  bench.ask(settle('a', 1, 'requeue', [one!]), end('a', 'clean'));
  t.same(deliveries(bench.do(subscribe('b', 1, '/queue/q', 1))), ['b/1 1 again #2']);
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q', 1))), ['c/1 2 again']);
  bench.do(end('b', 'clean'), end('c', 'clean'));
  t.match(bench.broker.status.queues(), [{ depth: 2, consumers: 0, unsettled: 0 }]);
});

t.test('a full store refuses messages, but not settlements', async (t) => {
  const bench = new Bench({ storeBytesMax: 410 });
  bench.do(subscribe('a', 1, '/queue/q'));
  const asked = ['1', '2', '3', '4', '5', '6', '7'].map((body) => send('p', '/queue/q', body));
  bench.ask(...asked);
  const effects = bench.do();
  const outcomes = ['p', 'p', 'p', 'p', 'p', 'p store-full', 'p behind-refused'];
  t.same(replies(effects), outcomes, 'messages in flight count');
  t.same(replies(bench.do(settle('a', 1, 'requeue', tags(effects).slice(0, 1)))), ['a']);
  const commit = {
    type: 'commit' as const,
    session: session('a'),
    sends: [{ destination: '/queue/q', message: newMessage('8') }],
  };
  t.same(replies(bench.do({ ...commit, settlements: [] })), ['a store-full']);
  bench.do(settle('a', 1, 'ack', tags(effects)));
  t.same(replies(bench.do(send('q', '/queue/q', '9'))), ['q'], 'the ACKs made room');
});

t.test('a full journal refuses only requests that store messages', async (t) => {
  let full: string | null = null;
  const bench = new Bench({ sendsRefused: () => full });
  const [one] = tags(
    bench.do(subscribe('a', 1, '/queue/q'), subscribe('b', 1, '/topic/t'), send('p', '/queue/q', '1')),
  );
  full = 'the journal has passed journal.hardLimitBytes (123456789012345)';
  const effects = bench.do(send('p', `/queue/${'q'.repeat(100)}`, '2'));
  t.same(replies(effects), ['p store-full']);
  const [refused] = effects;
  const message = refused?.type === 'reply' ? refused.refusal!.message : '';
  t.match(message, /^\/queue\/q+\.\.\.: the journal has passed journal\.hardLimitBytes \(\d+\); try again later$/);
  t.ok(message.length <= 150, `${message.length} bytes`);
  t.same(replies(bench.do(send('q', '/topic/t', '3'))), ['q'], 'the topic message is not stored');
  const settlement = { sends: [], settlements: [] };
  t.same(replies(bench.do({ type: 'commit', session: session('a'), ...settlement })), ['a']);
  t.same(replies(bench.do(settle('a', 1, 'ack', [one!]))), ['a']);
  full = null;
  t.same(replies(bench.do(send('q', '/queue/q', '4'))), ['q'], 'the journal is no longer full');
});

t.test('a full message index refuses messages until an ACK makes room', async (t) => {
  const bench = new Bench({ indexBytesMax: 2 * 1536 + 3 * 32 });
  bench.do(subscribe('a', 1, '/queue/q'));
  const asked = ['/queue/q', '/queue/q', '/queue/r', '/queue/r'].map((queue) => send('p', queue, 'x'));
  const effects = asked.flatMap((send) => bench.do(send));
  t.same(replies(effects), ['p', 'p', 'p', 'p store-full']);
  bench.do(settle('a', 1, 'ack', tags(effects).slice(0, 1)));
  t.same(replies(bench.do(send('q', '/queue/r', 'x'))), ['q'], 'the ACK made room');
  t.equal(bench.broker.replica.indexBytes, 2 * 1536 + 3 * 32);
  bench.do(settle('a', 1, 'ack', tags(effects)));
  t.equal(bench.broker.replica.indexBytes, 1536 + 2 * 32);
});

t.test('an unreadable message is tried again, after pauses that double', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('full', 1, '/queue/q', 1), send('p', '/queue/q', 'held'), send('p', '/queue/q', '1'));
  bench.broker.edge.handleUndeliverable(firstStoredDelivery(bench, subscribe('a', 1, '/queue/q'))!);
  bench.do(end('a', 'clean'));
  bench.pass(10_100);
  const second = firstStoredDelivery(bench, subscribe('b', 1, '/queue/q'));
  t.ok(second !== undefined && bench.broker.edge.handleUndeliverable(second), 'the second attempt fails, too');
  t.same(deliveries([...bench.do(), ...bench.pass(19_000)]), []);
  t.match(deliveries(bench.pass(1100)), [/^b.1 1/]);
});

t.test('an unreadable message is set aside, and a new master tries it at once', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 1));
  const [one] = tags(bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body))));
  const two = one! + 1;
  const delivered = firstStoredDelivery(bench, subscribe('b', 1, '/queue/q', 1));
  t.equal(delivered?.position, two, 'the second message was dispatched to b');
  t.ok(bench.broker.edge.handleUndeliverable(delivered!), 'the message is live');
  t.ok(bench.broker.edge.handleUndeliverable(delivered!), 'a repeated report changes nothing');
  t.same(deliveries(bench.do()), ['b/1 3'], 'b has room and gets the next message');
  t.same(
    replies(bench.do(settle('b', 1, 'ack', [two]))),
    ['b'],
    'the ACK does not settle the message that is set aside',
  );
  bench.do(end('a', 'lost'), end('b', 'lost'), subscribe('c', 1, '/queue/q'));
  bench.do(...[1, 2, 3].map(() => settle('c', 1, 'ack', [one!, two + 1])));
  t.match(bench.broker.status.queues(), [{ name: '/queue/q', depth: 1 }]);
  t.same(
    deliveries([...bench.changeMaster(), ...bench.rest()]),
    ['c/1 2 again'],
    'the message is marked as redelivered, since later ones were delivered before it',
  );
});

t.test('a failed delivery of a settled message only makes room in the prefetch window', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 1), send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const delivered = firstStoredDelivery(bench, subscribe('b', 1, '/queue/q', 1));
  const names = new DestinationNames();
  const out = new ByteWriter(64);
  writeSettleHead(out);
  writeSettlementGroup(out, names.bytesOf('/queue/q'), 0, [delivered!.position], 0, 1);
  bench.log.propose([out.view(0, out.length)]);
  bench.apply();
  t.notOk(bench.broker.edge.handleUndeliverable(delivered!));
  t.same(deliveries(bench.do(send('p', '/queue/q', '3'))), ['b/1 3']);
});

t.test('a refusal names the destination and has at most 150 bytes', async (t) => {
  const bench = new Bench({ messageBytesMax: 10 });
  const name = `/queue/${'é'.repeat(400)}`;
  const effects = bench.do(
    send('p', name, 'too long a body'),
    send('p', '/queue/', 'x'),
    send('p', `/queue/${'n'.repeat(1100)}`, 'x'),
    send('p', '/other/x', 'x'),
  );
  t.same(replies(effects), ['p too-large', 'p bad-destination', 'p bad-destination', 'p bad-destination']);
  for (const effect of effects) if (effect.type === 'reply') t.ok(Buffer.byteLength(effect.refusal!.message) <= 150);
  t.match(effects[0], { refusal: { message: /^\/queue\// } });
});

t.test('settlements of several clients in one turn are written as one command', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q', 2), subscribe('b', 1, '/queue/q', 2), subscribe('b', 2, '/queue/r'));
  const [one, two, three, four] = tags(bench.do(...['1', '2', '3', '4'].map((body) => send('p', '/queue/q', body))));
  const before = bench.log.commands.length;
  bench.ask(
    settle('a', 1, 'ack', [one!]),
    settle('b', 1, 'requeue', [two!]),
    settle('a', 1, 'ack', [three!]),
    settle('b', 1, 'ack', [four!]),
  );
  t.equal(bench.log.commands.length, before + 1);
  t.same(replies(bench.apply()), ['a', 'b', 'a', 'b']);
});

t.test('requests that the log does not accept are proposed later, in order', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/queue/q'));
  const delivered = tags(bench.do(send('p', '/queue/q', '1')));
  bench.log.refusing = true;
  t.same(bench.ask(settle('a', 1, 'ack', delivered), send('a', '/queue/r', 'x')), []);
  bench.log.refusing = false;
  t.same(replies(bench.do()), ['a', 'a']);
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => [name, depth]),
    [
      ['/queue/q', 0],
      ['/queue/r', 1],
    ],
  );
});

t.test('a SEND without a master waits for the next master', async (t) => {
  const bench = new Bench();
  bench.broker.resign();
  bench.broker.edge.detach([]);
  t.same(bench.do(send('p', '/queue/q', '1')), []);
  bench.changeMaster();
  t.same(replies(bench.rest()), ['p']);
  t.equal(bench.broker.status.queues()[0]?.depth, 1);
});

t.test('a new master proposes nothing before the command that starts its mastership', async (t) => {
  const bench = new Bench();
  bench.log.refusing = true;
  bench.changeMaster();
  const before = bench.log.commands.length;
  t.same(bench.ask(send('p', '/queue/q', '1')), []);
  t.equal(bench.log.commands.length, before);
  bench.log.refusing = false;
  t.same(replies(bench.do(send('p', '/queue/q', '2'))), ['p', 'p']);
  t.equal(bench.log.commands[before]!.bytes[1], 1);
});

t.test('an UNSUBSCRIBE is answered when its messages are ready again', async (t) => {
  for (const destination of ['/queue/q', '/queue/q,/queue/other']) {
    const bench = new Bench();
    bench.do(subscribe('c', 1, destination), send('p', '/queue/q', '1'));
    t.same(replies(bench.ask(unsubscribe('c', 1))), []);
    t.same(replies(bench.rest()), ['c']);
    t.match(bench.broker.status.queues(), [{ name: '/queue/q', depth: 1, unsettled: 0 }]);
  }
});

// Messages that meet another message of the same SEND in one queue: as dead letters, or moved by an operator.
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker } from '../src/index.ts';
import type { BrokerOptions } from '../src/index.ts';
import { Bench, deliveries, end, RecordSet, send, settle, subscribe, tags, withOptions } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const dead = '/queue/ActiveMQ.DLQ';
const names = ['a', 'b', 'c'];

function durable(name: string): UnsentRequest {
  return withOptions(subscribe(name, 1, '/topic/t'), { durableName: name });
}

/** Three durable subscriptions reject one message. The broker has applied only the command with their settlements. */
function rejected(options: Partial<BrokerOptions> = {}): Bench {
  const bench = new Bench(options);
  bench.do(...names.map(durable));
  const [tag] = tags(bench.do(send('p', '/topic/t', 'm', { priority: 7 })));
  bench.ask(...names.map((name) => settle(name, 1, 'dead-letter', [tag!])));
  bench.apply(1);
  return bench;
}

const deadLetters = (bench: Bench): readonly number[] =>
  bench.broker.master!.queueAdmin!.browse(dead, 0, 9).map(({ position }) => position);

/** Returns the dead letters to their subscriptions, which acknowledge them. */
function retry(bench: Bench): string[] {
  bench.broker.master!.queueAdmin!.move(dead, deadLetters(bench), null);
  const effects = bench.rest().filter((effect) => effect.type === 'deliver');
  for (const { session, tag, message } of effects) {
    t.match(message, { destination: '/topic/t', attributes: { priority: 7 }, deadLetter: null });
    bench.do(settle(session, 1, 'ack', [tag]));
  }
  return deliveries(effects).toSorted();
}

const all = names.map((name) => `${name}/1 m again`);

t.test('each subscription that rejects a message has its own dead letter, and gets it back', async (t) => {
  const bench = rejected();
  t.equal(bench.broker.status.describeQueue(dead).depth, 3, 'they are counted at once');
  bench.rest();
  t.equal(new Set(deadLetters(bench)).size, 3);
  t.same(retry(bench), all);
  t.same([bench.records.positions.size, bench.broker.replica.storeBytes], [0, 0]);
});

t.test('dead letters that wait for their copy are in exports and snapshots, and survive the master', async (t) => {
  const bench = rejected();
  const origins = [...bench.broker.replica.messages()].map(({ deadLetter }) => deadLetter!.originalDestination);
  t.same(origins.toSorted(), ['/dsub/a', '/dsub/b', '/dsub/c']);
  const [restored, records] = [new Broker(bench.options), new RecordSet()];
  const restore = restored.restore((position) => records.retain(position));
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  bench.changeMaster();
  bench.rest();
  t.same(retry(bench), all);
  for (const { position, bytes } of bench.log.commands)
    if (position > restored.replica.applied) restored.apply(position as LogPosition, bytes, records, []);
  t.same([restored.replica.digest(), records.positions.size], [bench.broker.replica.digest(), 0]);
});

t.test('the record is read from the disk, and kept although the first dead letter is consumed', async (t) => {
  const asked: LogPosition[] = [];
  const bench = rejected({ records: { payload: () => null, read: (positions) => void asked.push(...positions) } });
  const reader = (): UnsentRequest => subscribe('reader', 1, dead);
  bench.do(settle('reader', 1, 'ack', tags(bench.do(reader()))));
  t.equal(asked.length, 1);
  bench.broker.master!.recordsRead(asked, [bench.log.record(asked[0]!)!]);
  t.same(deliveries(bench.rest()), ['reader/1 m again #2', 'reader/1 m again #2']);
});

t.test('a full store gets copies only for an empty queue', async (t) => {
  let refusal: string | null = null;
  const bench = new Bench({ sendsRefused: () => refusal });
  bench.do(send('p', '/queue/a,/queue/b', 'm'));
  refusal = 'the disk is full';
  const admin = bench.broker.master!.queueAdmin!;
  const [{ position } = { position: 0 }] = admin.browse('/queue/a', 0, 1);
  admin.move('/queue/a', [position], '/queue/b');
  bench.rest();
  t.equal(admin.browse('/queue/b', 0, 9).length, 1);
  const first = tags(bench.do(subscribe('c', 1, '/queue/b')));
  t.same(deliveries(bench.do(settle('c', 1, 'ack', first))), ['c/1 m']);
});

t.test('a message that expires in two subscriptions becomes two dead letters', async (t) => {
  const bench = new Bench();
  bench.do(durable('a'), durable('b'));
  bench.do(end('a', 'clean'), end('b', 'clean'), send('p', '/topic/t', 'm', { ttlMs: 10, persistence: 'yes' }));
  bench.pass(3000);
  t.equal(deadLetters(bench).length, 2);
});

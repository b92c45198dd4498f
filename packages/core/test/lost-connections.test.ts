import t from 'tap';
import { Broker } from '../src/index.ts';
import { Bench, deliveries, end, everywhere, send, settle, subscribe, tags } from './support/test-bench.ts';

const queue = '/queue/q';
let sessions = 0;

/** A client subscribes and loses its connection. Returns its deliveries. */
function loseConnections(bench: Bench, count: number): string[] {
  let last: string[] = [];
  for (let i = 0; i < count; i++) {
    const name = `c${++sessions}`;
    last = deliveries(bench.do(subscribe(name, 1, queue))).map((line) => line.replace(/^\S+ /, ''));
    bench.do(end(name, 'lost'));
  }
  return last;
}

const depthOf = ({ broker }: Bench, name = queue): number => broker.status.describeQueue(name).depth;

t.test('lost connections make a dead letter, and the state remembers them', async (t) => {
  const bench = new Bench();
  bench.do(send('p', queue, 'm'));
  loseConnections(bench, 6);
  const copy = new Broker(bench.options);
  const restore = copy.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  const counts = [{ reason: 'max-deliveries', originalDestination: queue, messages: 1, afterLostConnections: 1 }];
  t.same(copy.status.deadLetters('/queue/ActiveMQ.DLQ').counts, counts);
  const admin = bench.broker.master!.queueAdmin!;
  const { position } = admin.browse('/queue/ActiveMQ.DLQ', 0, 1)[0]!;
  t.match(copy.status.describeMessage(position), { count: 6, lostConnections: 6 });
  admin.move('/queue/ActiveMQ.DLQ', [position], null);
  bench.rest();
  t.match(bench.broker.status.describeMessage(position), { destination: queue, count: 0, lostConnections: 0 });
});

for (const [name, policy, attributes] of [
  ['a non-persistent message', {}, { persistence: 'no' }],
  ['a message of a queue without dead letters', { deadLetterQueue: null }, null],
] as const) {
  t.test(`lost connections do not destroy ${name}, and do not count towards that`, async (t) => {
    const bench = new Bench(everywhere(policy));
    bench.do(send('p', queue, 'm', attributes));
    t.same(loseConnections(bench, 20), ['m again #20']);
    let held = tags(bench.do(subscribe('n', 1, queue)));
    for (let i = 0; i < 5; i++) held = tags(bench.do(settle('n', 1, 'requeue', held)));
    t.equal(depthOf(bench), 1, 'five NACKs leave it');
    bench.do(settle('n', 1, 'requeue', held));
    t.match(bench.broker.status.describeQueue(queue), { depth: 0, account: { left: { dropped: 1 } } });
  });
}

t.test('without deadLetterOnLoss, they count, and the message returns at once', async (t) => {
  const bench = new Bench(everywhere({ deadLetterOnLoss: false, maxDeliveries: 1, redeliveryDelay: 1000 }));
  bench.do(send('p', queue, 'm'));
  t.same(loseConnections(bench, 20), ['m again #20']);
  bench.do(settle('n', 1, 'requeue', tags(bench.do(subscribe('n', 1, queue)))));
  t.equal(depthOf(bench, '/queue/ActiveMQ.DLQ'), 1, 'a NACK still ends it');
});

t.test('a policy turns the counting off', async (t) => {
  const bench = new Bench(everywhere({ countLostConnections: false }));
  bench.do(send('p', queue, 'm'));
  t.same(loseConnections(bench, 20), ['m again']);
  t.equal(depthOf(bench), 1);
});

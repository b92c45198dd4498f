import t from 'tap';
import { deliveriesTo, MasterBench, attachedConsumer } from '../../support/master-bench.ts';
import { filterOf, selecting } from '../../support/selecting.ts';
import { Bench, deliveries, end, send, settle, subscribe, tags, unsubscribe } from '../../support/test-bench.ts';
import type { UnsentRequest } from '../../support/test-bench.ts';

const queue = '/queue/q';

/** The letter of a body such as `a1` is its group. A final `-` closes the group. A body without a letter has no group. */
function sends(...bodies: string[]): UnsentRequest[] {
  return bodies.map((body) => {
    const group = /^[a-z]?/.exec(body)![0];
    return send('p', queue, body, group === '' ? null : { group, groupSequence: body.endsWith('-') ? -1 : 0 });
  });
}

function benchWithTwoConsumers(prefetch = 1000): Bench {
  const bench = new Bench({ filterOf });
  bench.do(subscribe('x', 1, queue, prefetch), subscribe('y', 1, queue, prefetch));
  return bench;
}

t.test('all messages of a group go to one consumer', async (t) => {
  const bench = benchWithTwoConsumers();
  const lines = deliveries(bench.do(...sends('a1', 'b1', 'a2', 'a3', '4', 'b2', '5')));
  t.same(
    lines.filter((line) => line.includes('a')),
    ['x/1 a1', 'x/1 a2', 'x/1 a3'],
  );
  t.same(
    lines.filter((line) => line.includes('b')),
    ['y/1 b1', 'y/1 b2'],
  );
  t.equal(lines.length, 7);
});

t.test('a group waits in order while its owner has no room, and other messages are delivered', async (t) => {
  const bench = benchWithTwoConsumers(2);
  const first = bench.do(...sends('a1', 'a2', 'a3', 'a4', 'b1', '6'));
  t.same(deliveries(first).toSorted(), ['x/1 a1', 'x/1 a2', 'y/1 6', 'y/1 b1']);
  const [a1, a2] = deliveries(first).flatMap((line, i) => (line.includes(' a') ? [tags(first)[i]!] : []));
  const third = bench.do(settle('x', 1, 'ack', [a1!]));
  t.same(deliveries(third), ['x/1 a3']);
  t.same(
    deliveries(bench.ask(settle('x', 1, 'requeue', [a2!]))),
    [],
    'later messages of the group wait for the returned one',
  );
  t.same(deliveries(bench.rest()), ['x/1 a2 again #2']);
  t.same(deliveries(bench.do(settle('x', 1, 'ack', tags(third)))), ['x/1 a4']);
});

t.test(
  'a group that waits for a consumer with messages of other queues goes on when that consumer leaves',
  async (t) => {
    const bench = new Bench();
    const first = bench.do(subscribe('x', 1, `${queue},/queue/r`, 1), ...sends('a1'), send('p', '/queue/r', '2'));
    t.same(deliveries(first), ['x/1 a1']);
    t.same(deliveries(bench.do(settle('x', 1, 'requeue', tags(first)))), ['x/1 2']);
    t.same(deliveries(bench.do(subscribe('y', 1, queue))), []);
    t.same(deliveries(bench.do(unsubscribe('x', 1))), ['y/1 a1 again #2']);
  },
);

t.test('a consumer on standby gets no groups', async (t) => {
  const bench = new Bench();
  const exclusive = { exclusive: true };
  const held = bench.do(subscribe('x', 1, queue, 2, 1e6, exclusive), ...sends('a1', 'b1', 'a2', 'b2'));
  t.same(deliveries(held), ['x/1 a1', 'x/1 b1']);
  bench.do(subscribe('y', 1, queue, 2, 1e6, exclusive));
  t.same(deliveries(bench.do(settle('x', 1, 'ack', tags(held)))), ['x/1 a2', 'x/1 b2']);
});

t.test('another consumer gets the group when its owner leaves', async (t) => {
  for (const how of ['unsubscribe', 'clean', 'lost'] as const) {
    const bench = benchWithTwoConsumers(3);
    bench.do(...sends('a1', 'a2', 'a3', 'a4'));
    const leaving = how === 'unsubscribe' ? unsubscribe('x', 1) : end('x', how);
    t.same(deliveries(bench.ask(leaving)), [], 'the group waits until all its messages are returned');
    const bodies = deliveries(bench.rest()).map((line) => line.replace(/ again.*/, ''));
    t.same(bodies, ['y/1 a1', 'y/1 a2', 'y/1 a3']);
  }
});

t.test('a closed group moves when none of its messages is open', async (t) => {
  const bench = benchWithTwoConsumers();
  const open = bench.do(...sends('a1', 'a2-', 'a3'));
  t.same(deliveries(open), ['x/1 a1', 'x/1 a2-', 'x/1 a3']);
  t.same(deliveries(bench.do(settle('x', 1, 'requeue', tags(open).slice(0, 1)))), ['x/1 a1 again #2']);
  bench.do(settle('x', 1, 'ack', tags(open)));
  t.same(deliveries(bench.do(...sends('a4', 'a5'))), ['y/1 a4', 'y/1 a5']);
});

t.test('a new consumer gets its share of the groups, each after its messages are settled', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('x', 1, queue));
  const delivered = bench.do(...sends('a1', 'b1', 'c1', 'd1'));
  bench.do(settle('x', 1, 'ack', tags(delivered).slice(1)));
  bench.do(subscribe('y', 1, queue));
  const more = deliveries(bench.do(...sends('a2', 'b2', 'c2', 'd2')));
  t.ok(more.includes('x/1 a2'), 'x has not acknowledged a1');
  t.equal(
    more.filter((line) => line.startsWith('y')).length,
    1,
    'one of the two groups for y has no unacknowledged messages',
  );
  const again = deliveries(bench.do(...sends('a3', 'b3', 'c3', 'd3')));
  t.same(again.map((line) => line.replace('3', '2')).toSorted(), more.toSorted(), 'the groups keep their consumers');
});

t.test('a group with a backlog moves to a new consumer without losing its order', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('x', 1, queue, 2));
  let effects = bench.do(...sends('a1', 'b1', 'a2', 'b2', 'a3', 'b3', 'a4', 'b4'));
  bench.do(subscribe('y', 1, queue, 2));
  const lines: string[] = [];
  for (const held = { x: [] as number[], y: [] as number[] }; effects.length > 0;) {
    for (const effect of effects) if (effect.type === 'deliver') held[effect.session as 'x' | 'y'].push(effect.tag);
    lines.push(...deliveries(effects));
    const who = held.x.length > 0 ? 'x' : 'y';
    effects = held[who].length === 0 ? [] : bench.do(settle(who, 1, 'ack', [held[who].shift()!]));
  }
  t.equal(lines.length, 8);
  t.ok(
    lines.some((line) => line.startsWith('y')),
    lines.join(),
  );
  for (const group of ['a', 'b']) {
    const bodies = lines.map((line) => line.slice(4)).filter((body) => body.startsWith(group));
    t.same(
      bodies,
      [1, 2, 3, 4].map((n) => `${group}${n}`),
    );
  }
});

t.test('a message that its group’s owner does not select goes to another consumer', async (t) => {
  const bench = new Bench({ filterOf });
  bench.do(selecting('odd', queue, 'a[13]'), selecting('even', queue, 'a[24]'));
  const first = bench.do(...sends('a1', 'a2', 'a3'));
  t.same(deliveries(first), ['odd/1 a1', 'odd/1 a3']);
  t.same(deliveries(bench.do(settle('odd', 1, 'ack', tags(first).slice(0, 1)))), []);
  t.same(deliveries(bench.do(settle('odd', 1, 'ack', tags(first).slice(1)))), ['even/1 a2']);
});

t.test('an exclusive consumer takes over all groups until it leaves', async (t) => {
  const bench = benchWithTwoConsumers();
  const first = bench.do(...sends('a1', 'b1'));
  bench.do(subscribe('one', 1, queue, 1000, 1e6, { exclusive: true }));
  t.same(deliveries(bench.do(...sends('a2', 'b2', '3'))), ['one/1 3']);
  t.same(deliveries(bench.do(settle('x', 1, 'ack', tags(first).slice(0, 1)))), ['one/1 a2']);
  t.same(deliveries(bench.do(settle('y', 1, 'requeue', tags(first).slice(1)))), ['one/1 b1 again #2', 'one/1 b2']);
  t.equal(deliveries(bench.do(unsubscribe('one', 1))).length, 4);
});

t.test('a new master finds the owners of groups by their unacknowledged messages', async (t) => {
  const bench = benchWithTwoConsumers();
  const first = bench.do(...sends('a1', 'b1', 'a2-', 'a3'));
  const owners = new Map(deliveries(first).map((line) => [line.slice(4), line[0]]));
  bench.changeMaster();
  const after = new Map(deliveries(bench.do(...sends('a4', 'b2'))).map((line) => [line.slice(4), line[0]]));
  t.equal(after.get('a4'), owners.get('a3'), 'the consumer with the latest message of the group owns it');
  t.equal(after.get('b2'), owners.get('b1'));
});

t.test('a detached node keeps a group while it has unacknowledged messages of it', async (t) => {
  const bench = new MasterBench();
  const [a, b] = [bench.node('a'), bench.node('b')];
  a.subscribe(1, queue);
  bench.rest();
  b.attributes = { group: 'g' };
  b.send(queue, 'first', 'second');
  const held = deliveriesTo(bench.rest(), 'a').map((line) => Number(line.slice(2)));
  t.equal(held.length, 2);
  b.subscribe(1, queue);
  bench.mastership.handleNodeDetached('a');
  b.send(queue, 'third');
  t.same(deliveriesTo(bench.rest(), 'b'), []);
  a.attach([attachedConsumer(1, queue, held)]);
  t.equal(
    deliveriesTo(bench.rest(), 'a').length,
    1,
    'the third message goes to the owner of its group, which is attached again',
  );
  a.settle(1, queue, 'ack', held);
  bench.rest();
  bench.mastership.handleNodeDetached('a');
  bench.mastership.expireLease('a', true);
  t.equal(deliveriesTo(bench.rest(), 'b').length, 1, 'the lease of node a has expired');
});

t.test('describeMessage returns the consumer that a message of a group waits for', async (t) => {
  const bench = benchWithTwoConsumers(1);
  const [first] = tags(bench.do(...sends('a1', 'a2', 'a3', 'b1')));
  const waiting = bench.broker.status.describeMessage(first! + 1);
  t.match(waiting, { group: 'a', holder: { state: 'ready', consumer: { consumer: 1, isFull: true, reserved: 2 } } });
  bench.do(selecting('z', queue, 'z'));
  const { consumers } = bench.broker.status.describeQueue(queue).dispatch!;
  t.match(consumers, [{ reserved: 2 }, { reserved: 0 }, { selector: 'z', selectsNone: true }]);
});

t.test('messages of more groups than a queue remembers are all delivered', async (t) => {
  const bench = benchWithTwoConsumers(20_000);
  const names = Array.from({ length: 17_000 }, (_, i) => `g${i}`);
  for (let i = 0; i < 2; i++) {
    const effects = bench.do(...names.map((group) => send('p', queue, group, { group })));
    t.equal(deliveries(effects).length, 17_000);
    for (const who of ['x', 'y']) {
      const held = effects.flatMap((one) => (one.type === 'deliver' && one.session === who ? [one.tag] : []));
      bench.do(settle(who, 1, 'ack', held));
    }
  }
});

t.test('a long backlog of one group does not block other consumers', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('x', 1, queue, 1));
  const [first] = tags(bench.do(...sends('a0')));
  bench.do(
    ...Array.from({ length: 20_000 }, (_, i) => send('p', queue, `a${i + 1}`, { group: 'a' })),
    ...sends('free'),
  );
  t.same(deliveries(bench.do(subscribe('y', 1, queue))), []);
  t.ok(bench.broker.nextTimerMs < 10, 'a timer continues the search');
  t.same(deliveries(bench.do(settle('x', 1, 'ack', [first!]))), ['x/1 a1']);
  const delivered: string[] = [];
  for (let round = 0; round < 20; round++) {
    bench.now += 10;
    delivered.push(...deliveries(bench.rest()));
  }
  t.same(delivered, ['y/1 free']);
});

t.test('a long backlog for an owner with a selector does not block other consumers', async (t) => {
  const bench = new Bench({ filterOf });
  bench.do(selecting('x', queue, 'a', 1));
  const backlog = Array.from({ length: 1000 }, (_, i) => `a${i}`);
  t.same(deliveries(bench.do(...sends(...backlog))), ['x/1 a0']);
  t.same(deliveries(bench.do(subscribe('y', 1, queue), ...sends('1'))), ['y/1 1']);
});

t.test('an acknowledgement timeout moves the message and its group to another consumer', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('stuck', 1, queue, 10, 1e6, { ackTimeoutMs: 1000 }), ...sends('a1', 'a2'));
  bench.do(subscribe('other', 1, queue));
  t.same(deliveries(bench.pass(1000)), ['other/1 a1 again #2', 'other/1 a2 again']);
  t.same(deliveries(bench.do(...sends('a3'))), ['other/1 a3']);
});

t.test('a new master keeps the owner of a group that was closed and started again', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('x', 1, queue, 2), ...sends('a1-', 'a2'));
  bench.changeMaster();
  bench.do(subscribe('y', 1, queue));
  t.same(deliveries(bench.do(...sends('a3'))), []);
});

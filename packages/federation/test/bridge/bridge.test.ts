import type { ForwardedMessage } from '@lockstep/core';
import t from 'tap';

import type { BridgeAction } from '../../src/bridge/bridge-types.ts';
import type { Mail } from '../link/bench-store.ts';
import { activeMq } from '../../src/bridge/dialects/activemq.ts';
import type { Dialect } from '../../src/bridge/dialects/dialect.ts';
import { rabbitMq } from '../../src/bridge/dialects/rabbitmq.ts';
import { BridgeBench, mail } from './bridge-bench.ts';

const wanted = { credit: 10, durable: false, selectors: null };

t.test('the bridge sends messages without local demand, and deletes them after their receipts', (t) => {
  const bench = new BridgeBench();
  bench.connect();
  bench.runUntilIdle();
  t.same(bench.remote.subscribed, []);
  bench.near.bind('a', 'b');
  bench.turn();
  t.same(bench.near.stored, ['a', 'b'], 'the messages stay here until they are confirmed');
  bench.runUntilIdle();
  t.same([bench.near.stored, bench.remote.stored('/queue/q')], [[], ['a', 'b']]);
  t.match(bench.near.link.details, { state: 'open', peer: 'stomp:far', handedOver: 2, bound: 0 });
  t.end();
});

t.test('the bridge fetches the messages of a queue with local demand, up to the available credit', (t) => {
  const bench = new BridgeBench();
  for (const id of ['a', 'b', 'c']) bench.remote.put(mail(id, '/queue/q'));
  bench.near.free = () => 2 - bench.near.stored.length;
  bench.near.demand.own.setDemand('/queue/q', wanted);
  bench.connect();
  bench.runUntilIdle();
  t.same(bench.remote.subscribed, ['/queue/q 5']);
  t.same([bench.near.stored, bench.remote.stored('/queue/q')], [['a', 'b'], ['c']]);
  t.same(
    [...bench.near.state.queues.get('/queue/q')!.values()][0]!.mail.path,
    ['stomp:far'],
    'the path contains the remote broker',
  );
  t.notOk(bench.near.demand.routesFor('/queue/q').length, 'there is no route to the remote broker');

  bench.consume();
  bench.near.free = () => 0;
  bench.near.demand.own.setDemand('/queue/q', null);
  bench.runUntilIdle();
  t.same(bench.remote.subscribed, []);
  t.same(bench.remote.stored('/queue/q'), ['c'], 'the message without credit returns to the remote broker');
  t.equal(bench.near.demand.routesFor('/queue/q').length, 1, 'there is a route to the remote broker again');
  t.end();
});

t.test('the bridge fetches nothing for a paused queue', (t) => {
  const bench = new BridgeBench();
  bench.near.demand.own.setDemand('/queue/q', wanted);
  bench.connect();
  bench.runUntilIdle();
  bench.near.demand.own.setDemand('/queue/q', { ...wanted, credit: 0 });
  bench.runUntilIdle();
  t.same(bench.remote.subscribed, []);
  t.end();
});

t.test('the bridge does not store a message again that ActiveMQ redelivers because an ACK was lost', (t) => {
  const bench = new BridgeBench({ dialect: activeMq });
  bench.near.demand.own.setDemand('/queue/q', wanted);
  bench.connect();
  bench.runUntilIdle();
  bench.remote.put(mail('a', '/queue/q'));
  bench.deliverEvent();
  t.same(bench.near.stored, ['a']);
  bench.cut();
  t.same(bench.remote.stored('/queue/q'), ['a']);
  bench.connect();
  bench.runUntilIdle();
  t.same([bench.near.stored, bench.remote.stored('/queue/q')], [['a'], []]);
  t.end();
});

t.test('the bridge fetches each message of a topic once, and ignores those that its own broker has sent', (t) => {
  const bench = new BridgeBench({ listed: ['/topic/t'] });
  const came: unknown[] = [];
  bench.near.demand.own.setDemand('/topic/t', wanted);
  bench.connect();
  bench.runUntilIdle();
  const step = bench.near.step.bind(bench.near);
  bench.near.step = (input) => {
    if (input.type === 'received' && input.message.type === 'handOver') came.push(input.message.message);
    step(input);
  };
  bench.remote.put(mail('own', '/topic/t', ['paris']));
  bench.remote.put(mail('other', '/topic/t', ['lyon']));
  bench.runUntilIdle();
  t.match(came, [{ id: 'other', path: ['lyon', 'stomp:far'], origin: 'stomp:far/1', to: [['paris', Number]] }]);
  t.equal(came.length, 1);
  t.end();
});

t.test('RabbitMQ gets the messages of an ended subscription back in order, and the link stays up', (t) => {
  const bench = new BridgeBench();
  for (const id of ['a', 'b', 'c', 'd', 'e', 'f', 'g']) bench.remote.put(mail(id, '/queue/q'));
  bench.near.free = () => 2 - bench.near.stored.length;
  bench.near.demand.own.setDemand('/queue/q', wanted);
  bench.connect();
  bench.runUntilIdle();
  bench.near.demand.own.setDemand('/queue/q', null);
  bench.runUntilIdle();
  t.same([bench.remote.subscribed, bench.remote.stored('/queue/q')], [[], ['c', 'd', 'e', 'f', 'g', 'a', 'b']]);
  t.match(bench.near.link.details, { state: 'open', lastError: null });
  t.end();
});

t.test('consumers that come and go do not use up the delivery limit of messages that wait for credit', (t) => {
  const bench = new BridgeBench();
  bench.remote.deliveryLimit = 1;
  for (const id of ['a', 'b', 'c']) bench.remote.put(mail(id, '/queue/q'));
  bench.near.free = () => 0;
  bench.connect();
  for (let times = 0; times < 30; times++) {
    bench.near.demand.own.setDemand('/queue/q', times % 2 === 0 ? wanted : null);
    bench.runUntilIdle();
  }
  t.same(bench.remote.stored('/queue/q'), ['a', 'b', 'c']);
  t.end();
});

t.test('a message belongs to the queue that was subscribed to, whatever destination it names', (t) => {
  const bench = new BridgeBench({ drains: ['/queue/q'], listed: [] });
  bench.connect();
  bench.runUntilIdle();
  bench.remote.put(mail('a', '/queue/q'));
  bench.remote.outbox = bench.remote.outbox.map((event) =>
    event.type === 'message' ? { ...event, delivery: { ...event.delivery, message: mail('a', '/topic/key') } } : event,
  );
  bench.runUntilIdle();
  t.same(bench.stored(), ['a']);
  t.end();
});

t.test('the bridge sends a selector to the remote broker only if that broker supports it', (t) => {
  for (const [selector, told] of [
    ["colour = 'r.d' AND size > 1.5", " (colour = 'r.d' AND size > 1.5)"],
    ["order.region = 'eu'", ''],
    [`"content-type" = 'text/plain'`, ''],
    ['priority > 4', ''],
  ] as const) {
    const bench = new BridgeBench({ dialect: activeMq });
    bench.near.demand.own.setDemand('/queue/q', { ...wanted, selectors: [selector] });
    bench.connect();
    bench.runUntilIdle();
    t.same(bench.remote.subscribed, [`/queue/q 5${told}`]);
  }
  t.end();
});

t.test('a message of a topic pattern with an unknown destination is dropped, and reported for a minute', (t) => {
  const bench = new BridgeBench({ dialect: activeMq, reportsConsumers: true, listed: [] });
  bench.near.demand.own.setDemand('/topic/trips.>.late', { credit: null, durable: false, selectors: null });
  bench.connect();
  bench.runUntilIdle();
  const actionsFor = (destination: string): readonly string[] => {
    const message = mail('m', destination);
    const delivery = {
      subscription: 'fetch-1',
      ack: 'm',
      id: 'm',
      contentDigest: '',
      digest: '',
      isCounted: false,
      message,
      bytes: 1,
    };
    const actions: BridgeAction<Mail>[] = [];
    bench.bridge!.handleRemoteEvent({ type: 'message', delivery }, bench.near.nowMs, actions);
    return actions.map(({ type }) => type);
  };
  t.same([actionsFor('/topic/trips.a'), bench.obstacles], [[], []], 'ActiveMQ ignores levels after `>`');
  t.same([actionsFor('Paris'), bench.obstacles], [[], ['unknown-destination /topic/trips.>.late']]);
  bench.wait(60_000);
  t.same(bench.obstacles, []);
  t.end();
});

t.test('only a message whose id ActiveMQ has assigned gets a `fetchedId`', (t) => {
  const fetchedIds = (dialect: Dialect, id: string): readonly unknown[] => {
    const bench = new BridgeBench({ dialect, listed: [], drains: ['/queue/q'] });
    bench.connect();
    bench.runUntilIdle();
    const digests = { contentDigest: '', digest: 'hash' };
    const message = mail('m', '/queue/q');
    const delivery = { subscription: 'fetch-1', ack: 'm', id, ...digests, isCounted: false, message, bytes: 1 };
    const actions: BridgeAction<Mail & Pick<ForwardedMessage, 'fetchedId'>>[] = [];
    bench.bridge!.handleRemoteEvent({ type: 'message', delivery }, bench.near.nowMs, actions);
    bench.bridge!.flush(bench.near.nowMs, actions);
    return actions.flatMap((action) =>
      action.type === 'toLink' && action.message.type === 'handOver' ? [action.message.message.fetchedId] : [],
    );
  };
  const id = 'ID:mq-46861-1799415919489-6:11:-1:1:2';
  t.strictSame(fetchedIds(activeMq, id), ['hash']);
  t.strictSame(fetchedIds(activeMq, 'order'), [undefined], 'a JMS property has replaced the id');
  t.strictSame(fetchedIds(rabbitMq, id), [undefined]);
  t.end();
});

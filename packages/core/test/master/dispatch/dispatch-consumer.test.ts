import t from 'tap';
import { withoutNodes } from '../../support/master-bench.ts';
import { Dispatcher } from '../../../src/master/dispatch/dispatcher.ts';
import { nextHolderId } from '../../../src/master/dispatch/message-holder.ts';
import { defaultBrokerOptions } from '../../../src/model/options.ts';
import { ReplicatedState } from '../../../src/state/replicated-state.ts';
import { Timers } from '../../../src/time/timers.ts';

const queue = '/queue/q';

/** A queue with these messages, and a consumer whose window holds two. */
function startDispatcher(positions: readonly number[] = []) {
  const state = new ReplicatedState();
  for (const position of positions) state.messages.add(state.messages.queue(queue), 4, position, 100, 0, null);
  const advisories = { hasSubscribers: false, publishEvent: () => {}, publishConsumerEvent: () => {} };
  const ports = {
    timers: new Timers(() => 0),
    ...withoutNodes,
    now: () => 0,
    onAckTimeout: () => {},
    advisories,
  };
  const options = { ...defaultBrokerOptions, ...ports };
  const dispatcher = new Dispatcher(state, options);
  const delivered: number[] = [];
  const request = {
    consumer: 7,
    destination: queue,
    prefetchMessages: 2,
    prefetchBytes: 1000,
    window: 0,
    attributes: null,
    declaration: null,
  };
  const receiver = {
    node: 'a',
    isAttached: true,
    deliver: (_consumer: number, position: number): unknown => delivered.push(position),
  };
  const consumer = dispatcher.subscribe(receiver, request);
  consumer.dispatch.line.start(consumer);
  return { state, dispatcher, consumer, delivered };
}

t.test('a cancelled settlement leaves the message with its consumer', async (t) => {
  const { state, dispatcher, consumer, delivered } = startDispatcher([1, 2, 3]);
  dispatcher.dispatch();
  t.same(delivered, [1, 2]);
  for (let i = 0; i < 1000; i++) {
    t.ok(dispatcher.startSettlement(consumer, queue, 1));
    t.notOk(dispatcher.startSettlement(consumer, queue, 1), 'a settlement is in flight');
    dispatcher.cancelSettlement(queue, 1);
  }
  t.same(consumer.unacknowledged(state.messages.queue(queue).list), [2, 1]);
  t.notOk(consumer.window.hasCapacity);
  dispatcher.unsubscribe(consumer);
  t.equal(dispatcher.countConsumers(queue).inFlight, 0);
});

t.test('deliveries keep their order when billions of others lie between them', async (t) => {
  const { state, dispatcher, consumer } = startDispatcher();
  const { list } = state.messages.queue(queue);
  dispatcher.lastDelivery = 7;
  consumer.lastReported = 7;
  for (const [position, others] of [
    [1, 2 ** 31],
    [2, 2 ** 32],
  ] as const) {
    dispatcher.lastDelivery += others;
    const expected = dispatcher.lastDelivery + 1;
    state.messages.add(state.messages.queue(queue), 4, position, 100, 0, null);
    dispatcher.dispatch();
    t.ok(list.find(position));
    t.equal(list.deliveryNumber, expected);
    t.notOk(consumer.wasReported(list.deliveryNumber), 'it is later than the report');
  }
  t.same(new Set(consumer.unacknowledged(list)), new Set([1, 2]));
});

t.test('holder ids are unique, and start over after the highest number of 32 bits', async (t) => {
  const taken = new Map([[6, 'a consumer that stays']]);
  const last = 0xffff_fffe;
  t.equal(nextHolderId(last - 2, taken), last);
  const first = nextHolderId(last, taken);
  t.equal(first, nextHolderId(0, taken));
  t.equal(nextHolderId(first, taken), 8);
});

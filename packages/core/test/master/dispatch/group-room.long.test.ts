import t from 'tap';
import { withoutNodes } from '../../support/master-bench.ts';

import { Dispatcher } from '../../../src/master/dispatch/dispatcher.ts';
import { groupsHeapShare } from '../../../src/master/dispatch/group-room.ts';
import { stateHeapShare } from '../../../src/state/limits/costs.ts';
import { defaultBrokerOptions } from '../../../src/model/options.ts';
import { noTraits } from '../../../src/state/messages/message-traits.ts';
import { ReplicatedState } from '../../../src/state/replicated-state.ts';
import { Timers } from '../../../src/time/timers.ts';

t.test('the groups of all queues together level off, and a queue with few groups keeps them', async (t) => {
  // Room for 16,384 groups.
  const heapBytesMax = (16_384 * 440 * stateHeapShare) / groupsHeapShare;
  const state = new ReplicatedState();
  const advisories = { hasSubscribers: false, publishEvent: () => {}, publishConsumerEvent: () => {} };
  const ports = { timers: new Timers(() => 0), ...withoutNodes, now: () => 0, onAckTimeout: () => {} };
  const dispatcher = new Dispatcher(state, { ...defaultBrokerOptions, ...ports, advisories, heapBytesMax });
  const receiver = { node: 'a', isAttached: true, deliver: () => {} };
  let position = 0;
  const queues = [10, 12_000, 12_000, 12_000].map((groups, key) => {
    const destination = `/queue/${key}`;
    const window = { prefetchMessages: 1, prefetchBytes: 1000, window: 0 };
    const request = { consumer: key, destination, ...window, attributes: null, declaration: null };
    const consumer = dispatcher.subscribe(receiver, request);
    consumer.dispatch.line.start(consumer);
    const queue = state.messages.queue(destination);
    const add = (n: number): void => state.messages.add(queue, 4, ++position, 1, 0, { ...noTraits, group: 2 * n });
    for (let n = 1; n <= groups; n++) {
      add(n);
      dispatcher.turnBudget.renew();
      dispatcher.dispatch();
      dispatcher.startSettlement(consumer, destination, position);
      queue.list.find(position);
      state.messages.removeFound(queue, 'acknowledged');
    }
    return { groups, add, destination, queue };
  });
  const remembered = queues.map(({ groups, add, destination, queue }) => {
    let count = 0;
    for (let n = 1; n <= groups; n++) {
      add(n);
      queue.list.find(position);
      if (dispatcher.describeHolder(destination, queue.list).consumer !== null) count++;
    }
    return count;
  });
  const total = remembered.reduce((sum, count) => sum + count);
  t.equal(remembered[0], 10);
  t.ok(total >= 16_384 && total < 17_000, `${total} groups`);
});

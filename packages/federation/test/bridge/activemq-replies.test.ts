import type { ForwardedMessage } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import type { RemoteEvent } from '../../src/bridge/bridge-types.ts';
import { ActiveMqReplies } from '../../src/bridge/dialects/activemq-replies.ts';

type Event = RemoteEvent<ForwardedMessage>;

/** The replies of the link `old`. `connections` has the function that reports the events of each open connection. */
function createBench(): { replies: ActiveMqReplies; connections: Set<(event: Event) => void>; reported: Event[] } {
  const connections = new Set<(event: Event) => void>();
  const reported: Event[] = [];
  const replies = new ActiveMqReplies({
    peer: 'activemq:old',
    clock: { monotonicMs: () => 0 } as Clock,
    receives: true,
    converts: true,
    connect: (report) => {
      connections.add(report);
      return { perform() {}, end: () => void connections.delete(report) };
    },
    report: (event) => void reported.push(event),
  });
  return { replies, connections, reported };
}

t.test('a made-up reply address cannot lead to another destination of ActiveMQ', async (t) => {
  const { replies } = createBench();
  const local = replies.localReplyTo('/remote-temp-queue/ID:host.example-1:2:3');
  t.equal(replies.remoteNameOf(local), '/remote-temp-queue/ID:host.example-1:2:3');
  t.equal(replies.remoteNameOf(local.replace('_3a3', '_3a3_2corders')), '/remote-temp-queue/ID:nobody:0');
  t.equal(replies.remoteNameOf(local.replace('activemq:old', 'activemq:other')), null);
});

t.test('a request goes without a reply address if ActiveMQ refuses temporary destinations', async (t) => {
  const { replies, connections, reported } = createBench();
  let isReady = false;
  t.notOk(replies.prepare('/remote-temp-queue/1.a', () => (isReady = true)));
  for (const report of connections) report({ type: 'refused', subscription: 'reply-1', reason: 'not authorized' });
  t.ok(isReady);
  t.ok(replies.prepare('/remote-temp-queue/1.a', () => {}));
  t.equal(replies.addressOf('/remote-temp-queue/1.a'), null);
  t.same(reported, [{ type: 'noReplyAddress', reason: 'not authorized' }]);
});

t.test('requesters that use each temporary queue once leave a bounded number of them at ActiveMQ', async (t) => {
  const { replies, connections } = createBench();
  for (let i = 0; i < 6000; i++) replies.prepare(`/remote-temp-queue/${i}.a`, () => {});
  t.equal(connections.size, 10);
});

import t from 'tap';
import type { AttachedNode } from '../../src/master/nodes/attached-node.ts';
import { EdgeConnections } from '../../src/master/nodes/edge-connection.ts';
import { TimeBroadcast } from '../../src/master/time/time-broadcast.ts';
import { Timers } from '../../src/time/timers.ts';

t.test('the master sends the time to each attached node every second', async (t) => {
  let nowMs = 5000;
  const timers = new Timers(() => nowMs);
  const connections = new EdgeConnections();
  const [own, other] = [connections.of('a'), connections.of('b')];
  const attachedNode = { isAttached: true, collectMessages() {} } as unknown as AttachedNode;
  own.lastAttachedNode = attachedNode;
  other.lastAttachedNode = attachedNode;
  const broadcast = new TimeBroadcast({ options: { node: 'a' }, connections, timers, now: () => nowMs } as never);
  t.equal(broadcast.addNode(own), 5000);
  t.equal(timers.nextInMs, Infinity, 'the master’s own node needs no messages');
  t.equal(broadcast.addNode(other), 5000);
  for (const expected of [6000, 7000]) {
    nowMs += timers.nextInMs;
    timers.run();
    t.same([own.takeMessages(0), other.takeMessages(0)], [[], [{ type: 'time', timeMs: expected }]]);
  }
  other.lastAttachedNode = null;
  nowMs += timers.nextInMs;
  timers.run();
  t.same([other.takeMessages(0), timers.nextInMs], [[], Infinity]);
});

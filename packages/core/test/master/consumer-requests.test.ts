import t from 'tap';
import type { AttachedNode } from '../../src/master/nodes/attached-node.ts';
import { ConsumerRequests } from '../../src/master/declarations/consumer-requests.ts';
import { EdgeConnection } from '../../src/master/nodes/edge-connection.ts';
import { Scheduler } from '../../src/master/scheduler.ts';
import { defaultPolicy } from '../../src/model/destination-policy.ts';
import type { ConsumerRequest } from '../../src/protocol/messages.ts';
import { Timers } from '../../src/time/timers.ts';

/** The queue has a consumer at node a. Returns the answers to a second SUBSCRIBE from `node`: at once, after `waitMs`, and after the first consumer has left. */
function answers(queue: string, node: string, waitMs: number): readonly (string | undefined)[] {
  let nowMs = 0;
  let consumers = 1;
  const timers = new Timers(() => nowMs);
  const connection = new EdgeConnection(node);
  connection.lastAttachedNode = { isAttached: true, collectMessages() {} } as unknown as AttachedNode;
  const declaration = { kind: 'binding', queue, topic: '/topic/a', selector: '', notFrom: '' };
  const context = {
    state: { declarations: new Map([[queue, { ...declaration, usedMs: 0 }]]) },
    options: { policyOf: () => defaultPolicy },
    changes: { isInFlight: () => false },
    dispatcher: { countConsumers: () => ({ consumers }), consumersOf: () => [{ receiver: { node: 'a' } }] },
    consumers: { subscribe: () => {} },
    timers,
    scheduler: new Scheduler(timers, false),
  };
  const requests = new ConsumerRequests(context as never, { isDeclared: () => false } as never);
  const request = { consumer: 7, destination: queue, declaration } as unknown as ConsumerRequest;
  const answer = (): string | undefined => {
    requests.flush();
    const [message] = connection.takeMessages(0);
    return message?.type === 'subscribed' ? (message.refusal?.code ?? 'accepted') : undefined;
  };
  requests.subscribe(connection, connection.lastAttachedNode, request);
  const first = answer();
  nowMs += waitMs;
  timers.run();
  const second = answer();
  consumers = 0;
  return [first, second, answer()];
}

t.test('a second subscriber of a durable subscription is refused if the first one stays', async (t) => {
  const [first, second] = answers('/dsub/client.name', 'a', 500);
  t.equal(first, undefined, 'an earlier connection may be about to leave');
  t.type(second, 'string');
  t.not(second, 'accepted');
});

t.test('a client at another node waits up to 10 seconds for its earlier connection to end', async (t) => {
  t.same(answers('/dsub/client.name', 'b', 9_000), [undefined, undefined, 'accepted']);
  const [, late] = answers('/dsub/client.name', 'b', 10_000);
  t.type(late, 'string', 'a consumer that stays belongs to another client');
  t.not(late, 'accepted');
});

import t from 'tap';

import { deadLetterReasons, diedReasons } from '../../src/explain/queue-reasons.ts';
import { queue } from './bench.ts';

t.test('dead letters are reported with their causes, original queues and the command that returns them', (t) => {
  const counts = [
    { reason: 'max-deliveries', originalDestination: '/queue/orders', messages: 3, afterLostConnections: 0 },
    { reason: 'rejected', originalDestination: '/queue/bills', messages: 1, afterLostConnections: 0 },
  ];
  const [reason] = deadLetterReasons(queue(4, null), { looked: { messages: 4, isAll: true }, counts });
  t.match(reason, { code: 'dead-letters', messages: 4, causes: counts });
  t.equal(
    reason?.text,
    '4 dead letters are here: 3 of /queue/orders, returned as often as maxDeliveries allows; 1 of /queue/bills, rejected by a consumer. When the cause is fixed, Retry (`lockstep retry /queue/q`) returns them to their original queues',
  );
  const some = deadLetterReasons(queue(40_000, null), { looked: { messages: 10_000, isAll: false }, counts });
  t.match(some, [{ text: /^4 dead letters are here among the oldest 10000 messages: / }]);
  t.same(deadLetterReasons(queue(1, null), { looked: { messages: 1, isAll: true }, counts: [] }), []);
  t.end();
});

t.test('a queue reports its messages that are dead letters elsewhere', (t) => {
  const counts = [
    { reason: 'rejected', originalDestination: '/queue/orders', messages: 3, afterLostConnections: 0 },
    { reason: 'expired', originalDestination: '/queue/orders', messages: 1, afterLostConnections: 0 },
    { reason: 'rejected', originalDestination: '/queue/bills', messages: 1, afterLostConnections: 0 },
  ];
  const looked = { messages: 5, isAll: true };
  t.match(diedReasons('/queue/orders', '/queue/DLQ', { looked, counts }), [
    {
      code: 'died',
      text: '4 messages of /queue/orders are dead letters in /queue/DLQ: 3 rejected by a consumer; 1 expired before a consumer took them. When the cause is fixed, Retry (`lockstep retry /queue/orders`) returns them',
      messages: 4,
      queue: '/queue/DLQ',
      causes: counts.slice(0, 2),
    },
  ]);
  const some = { looked: { messages: 5, isAll: false }, counts };
  t.match(diedReasons('/queue/bills', '/queue/DLQ', some), [{ text: /^at least 1 message of .* is a dead letter in/ }]);
  t.same(diedReasons('/queue/other', '/queue/DLQ', { looked, counts }), []);
  t.end();
});

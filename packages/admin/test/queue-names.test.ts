import t from 'tap';

import { parseQueueName, parseTargetQueue } from '../src/queue-names.ts';

t.test('an operator names one queue, never several', (t) => {
  t.equal(parseQueueName('orders'), '/queue/orders');
  for (const pattern of ['orders.*', '/queue/>', '/queue/Consumer.*.orders', '/topic/a']) {
    t.equal(parseQueueName(pattern), null, pattern);
  }
  // Queues with such names exist, so it must be possible to purge and delete them.
  for (const queue of ['/queue/Consumer.A.VirtualTopic.>', '/queue/Consumer.*.VirtualTopic.T']) {
    t.equal(parseQueueName(queue), queue);
    t.equal(parseTargetQueue(queue), null, 'no client could subscribe to it alone');
  }
  t.end();
});

t.test('messages move only to a name that a SUBSCRIBE takes as it is', (t) => {
  for (const name of ['x?consumer.prefetchSize=1', 'x ', 'x\u00A0', 'x.#.y', '#.y']) {
    t.equal(parseTargetQueue(name), null, name);
    t.equal(parseQueueName(name), `/queue/${name}`, 'an operator can empty such a queue');
  }
  for (const name of ['x?y=1', 'x y', 'x#.y', 'x.#']) t.equal(parseTargetQueue(name), `/queue/${name}`);
  t.end();
});

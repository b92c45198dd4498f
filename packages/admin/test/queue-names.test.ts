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

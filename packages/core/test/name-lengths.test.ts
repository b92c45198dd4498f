import t from 'tap';
import { individualDeadLetterQueue } from '@lockstep/kernel';
import { Bench, deliveries, everywhere, send, settle, subscribe, tags } from './support/test-bench.ts';

const longest = `/queue/${'q'.repeat(1024)}`;

t.test('the dead letters of a queue with the longest name can be consumed', async (t) => {
  const deadLetterQueue = individualDeadLetterQueue(longest);
  const bench = new Bench(everywhere({ deadLetterQueue, maxDeliveries: 1 }));
  const held = tags(bench.do(send('p', longest, 'x'), subscribe('c', 1, longest)));
  bench.do(settle('c', 1, 'requeue', held));
  t.same(deliveries(bench.do(subscribe('d', 1, deadLetterQueue))), ['d/1 x again #2']);
});

t.test('a message from a link is refused if nobody could subscribe to its queue', async (t) => {
  const { admission } = new Bench().broker.master!.links!;
  t.equal(admission.findLimit({ destination: longest, size: 1 }), null);
  t.match(admission.findLimit({ destination: `${longest}q`, size: 1 }), { code: 'too-large' });
});

/** What a client can make the node or other clients do beyond the size of its frames. */
import { deflateSync } from 'node:zlib';

import t from 'tap';

import { listProperties } from '../src/messages/jms-properties.ts';
import { TranslationBench } from './bench.ts';
import { firstConsumer, jmsMessage, ordersQueue } from './commands.ts';

const mebibyte = 1024 * 1024;
const text = Buffer.alloc(4 + mebibyte, 'x');
text.writeInt32BE(mebibyte);
const compressed = jmsMessage({ content: deflateSync(text), isCompressed: true, responseRequired: true });

t.test('a compressed body needs room in the budget, and is closed to restricted users', async (t) => {
  for (const [options, frames, answers] of [
    [{}, ['SEND'], []],
    [{ budgetBytes: mebibyte / 2 }, [], ['ExceptionResponse javax.jms.ResourceAllocationException']],
    [{ isRestricted: true }, [], ['ExceptionResponse java.lang.SecurityException']],
  ] as const) {
    const bench = await TranslationBench.loggedIn({}, options);
    bench.client(compressed);
    t.same([await bench.frames(), bench.answers()], [frames, answers]);
  }
});

t.test('a restricted consumer stays connected when it may keep no more messages', async (t) => {
  const bench = await TranslationBench.loggedIn({}, { isRestricted: true, windowBytes: 100 });
  bench.client({ kind: 'ConsumerInfo', consumerId: firstConsumer, destination: ordersQueue, prefetch: 1000 });
  await bench.frames();
  bench.deliver(['1'], {}, 'x'.repeat(100));
  t.match(await bench.frames('action', 'receipt'), [/^NACK keep \w+$/]);
  bench.answer('limit-reached', 'temporary');
  t.same([await bench.frames(), bench.answers(), bench.hasInputEnded], [[], [], false]);
});

t.test('an escaped header does not become a property that the broker obeys', async (t) => {
  const headers = new Map([
    ['jms.AMQ_SCHEDULED_CRON', '* * * * *'],
    ['jms.priority', 'high'],
  ]);
  t.same(listProperties(headers), [{ name: 'priority', header: 'jms.priority' }]);
});

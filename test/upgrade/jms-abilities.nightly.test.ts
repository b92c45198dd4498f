/** Version 0.9.0 knows neither named temporary destinations nor typed selectors. */
import t from 'tap';

import { Network } from '../federation/network.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const old = { build: await buildReleased('0.9.0') };
const name = '/named-temp-queue/ID-host.example-40123-1';
const claim = { 'lockstep-temporary': 'claim' };
/** An untyped selector of this text would match none of the messages. */
const typed = { selector: "priority = 'high' AND size <> 10", 'lockstep-typed-selector': true };
const matching = { 'jms.priority': 'high', size: 10 };
const notMatching = { ...matching, 'jms-types': 'size=int' };

t.test('replies and the messages of a typed selector pass a broker of 0.9.0', async (t) => {
  const network = await Network.start([
    { name: 'hub', launch: old },
    { name: 'paris', links: ['hub'] },
    { name: 'rome', links: ['hub'] },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const paris = await ReceiptClient.accepted(network.port('paris'));
  await paris.confirm('SEND', { destination: name, ...claim });
  await paris.confirm('SUBSCRIBE', { id: 'replies', destination: name });
  await paris.confirm('SUBSCRIBE', { id: 'topic', destination: '/topic/news', ...typed });
  await paris.confirm('SUBSCRIBE', { id: 'queue', destination: '/queue/work', ...typed });

  for (const broker of ['hub', 'rome']) {
    const client = await ReceiptClient.accepted(network.port(broker));
    await client.subscribe(`/queue/ask-${broker}`);
    await paris.send(`/queue/ask-${broker}`, 'request', { 'reply-to': name });
    await client.send((await client.message('request')).headers['reply-to']!, `reply of ${broker}`);
    await paris.message(`reply of ${broker}`);

    await client.send('/queue/work', `other work of ${broker}`, notMatching);
    await client.send('/queue/work', `work of ${broker}`, matching);
    await paris.message(`work of ${broker}`);
    await until('the news', async () => {
      await client.send('/topic/news', 'other news', notMatching);
      await client.send('/topic/news', `news of ${broker}`, matching);
      return paris.bodies.includes(`news of ${broker}`);
    });
  }
  t.notMatch(paris.bodies.join(), /other/);
  const worker = await ReceiptClient.accepted(network.port('hub'));
  await worker.subscribe('/queue/work');
  await until('the work that the selector has left', () => worker.bodies.length === 2);
});

// What a subscription keeps while its program stands still, and an acknowledgement timeout refills its window.
import t from 'tap';

import type { SubscribeOptions } from '../src/api/receiving.ts';
import { ClientBench, LOCKSTEP } from './support.ts';

/** Delivers one message of `/queue/calm` and then 100 of `destination`. Returns the ids that the loop gets. */
async function readAfterStanding(
  options: SubscribeOptions,
  destination: string,
  connected = LOCKSTEP,
  bytes = 100_000,
) {
  const bench = new ClientBench();
  const broker = await bench.broker('one');
  broker.connectedHeaders = connected;
  const client = await bench.connect('tcp://one:61613');
  const messages = await bench.run(() => client.subscribe(`/queue/calm,${destination}`, options));
  const subscription = broker.frames.at(-1)!.header('id')!;
  broker.session.deliver(subscription, 'calm', '', { destination: '/queue/calm' });
  const body = 'x'.repeat(bytes);
  for (let id = 1; id <= 100; id++) broker.session.deliver(subscription, String(id), body, { destination });
  await bench.pass(5000);
  const ids: string[] = [];
  await bench.run(async () => {
    for await (const { id } of messages) if (ids.push(id) && id === '100') break;
  });
  return ids;
}

t.test('only the deliveries that are more than two windows old in their own queue are dropped', async (t) => {
  const ids = await readAfterStanding({ prefetch: 3 }, '/queue/a');
  t.ok(ids.length <= 14, `${ids.length} messages`);
  t.same([ids[0], ...ids.slice(-6)], ['calm', '95', '96', '97', '98', '99', '100']);
});

t.test('without a number of messages, the bytes of a window set the bound', async (t) => {
  const { length } = await readAfterStanding({ prefetch: null }, '/queue/a', LOCKSTEP, 1024 * 1024);
  t.ok(length > 32 && length < 80, `${length} messages`);
});

t.test('nothing is dropped that no timeout can have taken back', async (t) => {
  t.equal((await readAfterStanding({ prefetch: 3 }, '/topic/a')).length, 101, 'a plain topic');
  t.equal((await readAfterStanding({ prefetch: 3 }, '/queue/a', {})).length, 101, 'another broker');
  t.equal((await readAfterStanding({ ack: 'auto', prefetch: 3 }, '/queue/a')).length, 101, 'acknowledged messages');
  t.equal((await readAfterStanding({ prefetch: 3, headers: { prefetchSize: 200 } }, '/queue/a')).length, 101);
});

import * as lockstep from 'lockstep';
import * as client from 'lockstep/client';
import { expect, test, vi } from 'vitest';

import { useEverything } from './use-everything.js';

test('with fake timers', async () => {
  vi.useFakeTimers({ now: 0 });
  await useEverything(lockstep, client);
  expect(vi.getTimerCount()).toBe(0);
});

test('with a constant in place of random ids, the broker stores the messages of all clients', async () => {
  vi.spyOn(crypto, 'randomUUID').mockReturnValue('00000000-0000-4000-8000-000000000000');
  const broker = await lockstep.createBroker();
  for (const body of ['one', 'two']) {
    const producer = await client.connect(broker.url);
    await producer.send('/queue/orders', body);
    await producer.close();
  }
  expect((await broker.queue('orders')).messages).toBe(2);
  await broker.close();
});

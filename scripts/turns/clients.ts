import { RawClient } from '@lockstep/test/harness';

import { frame, LoadClient } from '../growth/load-client.ts';

/** Connections that are opened at the same time. */
const batch = 100;
const attemptsMax = 20;

export async function inBatches<T>(count: number, open: (number: number) => Promise<T>): Promise<T[]> {
  const all: T[] = [];
  while (all.length < count) {
    const from = all.length;
    const more = Array.from({ length: Math.min(batch, count - from) }, (_, i) => from + i);
    all.push(...(await Promise.all(more.map(open))));
  }
  return all;
}

/** Connects and subscribes, and tries again if a busy broker refuses. `subscribe`: header lines of the SUBSCRIBE; `login`: those of the CONNECT. */
export async function subscriber(
  port: number,
  clientId: string,
  subscribe: string,
  login: string = '',
): Promise<LoadClient> {
  const headers = login.split('\n').filter((line) => line !== '');
  if (clientId !== '') headers.push(`client-id:${clientId}`);
  for (let attempt = 1; ; attempt++) {
    const client = new LoadClient(port, headers);
    try {
      await client.request(frame('SUBSCRIBE', 'id:0', subscribe));
      return client;
    } catch (cause) {
      client.drop();
      if (attempt === attemptsMax) throw new Error(`a subscriber was refused: ${subscribe}`, { cause });
    }
  }
}

/** Sends `count` messages; resolves when the last one has its receipt. */
export async function send(
  port: number,
  count: number,
  headersOf: (number: number) => string,
  login: string = '',
): Promise<void> {
  const producer = await RawClient.open(port);
  producer.say(`CONNECT\naccept-version:1.2\nhost:h\n${login}\n\0`);
  const everyReceipt = 1000;
  for (let from = 0; from < count; from += everyReceipt) {
    const to = Math.min(count, from + everyReceipt);
    let text = '';
    for (let i = from; i < to; i++) text += `SEND\n${headersOf(i)}\n${i === to - 1 ? `receipt:${i}\n` : ''}\nx\0`;
    await producer.pour(text);
    if (from >= 10 * everyReceipt) await producer.receipt(String(from - 10 * everyReceipt + everyReceipt - 1));
  }
  await producer.receipt(String(count - 1));
  producer.drop();
}

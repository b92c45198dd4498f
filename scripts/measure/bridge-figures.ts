import { once } from 'node:events';

import { startActiveMq } from '@lockstep/test/compatibility';
import type { Server } from '@lockstep/test/compatibility';
import { Collector, remoteClient, linkTo } from '@lockstep/test/federation';
import { Network, RawClient, until } from '@lockstep/test/harness';

import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';

const { runs, messages } = measurement(
  'bridge-figures',
  "Messages go one at a time, from SEND here to MESSAGE there, and as a backlog that a consumer there drains. The link sends waiting messages in transactions. ActiveMQ waits for its disk. Installs Debian's ActiveMQ.",
)
  .option('--runs <n>', 'backlogs, of which the median counts', wholeNumber, 5)
  .option('--messages <n>', 'messages of a backlog', wholeNumber, 5000)
  .parse()
  .opts();
const singles = 200;
const body = 'x'.repeat(256);

function send(sender: RawClient, queue: string): void {
  sender.say(`SEND\ndestination:${queue}\nreceipt:r\n\n${body}\0`);
}

/** Milliseconds of each message, sent one after the other. */
async function delays(far: Server, sender: RawClient, queue: string): Promise<readonly number[]> {
  const consumer = await remoteClient(far);
  await Collector.of(consumer, queue);
  const all: number[] = [];
  for (let i = 0; i < singles; i++) {
    const came = once(consumer.socket, 'data');
    const sentMs = performance.now();
    send(sender, queue);
    await came;
    all.push(performance.now() - sentMs);
  }
  consumer.drop();
  return all;
}

/** Messages a second. */
async function rate(far: Server, sender: RawClient, queue: string): Promise<number> {
  const before = sender.count('RECEIPT');
  for (let i = 0; i < messages; i++) send(sender, queue);
  await until('all receipts', () => sender.count('RECEIPT') >= before + messages);
  const consumer = await remoteClient(far);
  const startedMs = performance.now();
  const there = await Collector.of(consumer, queue);
  await until('all messages', () => there.messages.length >= messages);
  const tookMs = performance.now() - startedMs;
  consumer.drop();
  return (messages / tookMs) * 1000;
}

const far = await startActiveMq({ advisories: true, syncs: true });
try {
  for (const duplex of [true, false]) {
    const network = await Network.start([{ name: 'near', links: [{ ...linkTo(far, []), duplex }] }]);
    const sender = await RawClient.connected(network.port('near'));
    const alone = median(await delays(far, sender, `/queue/alone-${duplex}`));
    const rates: number[] = [];
    for (let run = 0; run < runs; run++) rates.push(await rate(far, sender, `/queue/many-${duplex}-${run}`));
    const name = duplex ? 'both ways' : 'one way';
    print(`${name}: alone ${alone.toFixed(1)} ms; ${Math.round(median(rates))} messages/s of ${messages}`);
    await network.stop();
  }
} finally {
  await far.stop();
}

// Writes invoices into the folder `invoices`, adds them up, and answers questions for prices. Start as many workers as you like.
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';

import { connect, UnrecoverableError } from 'lockstep/client';
import type { QueueJob } from 'lockstep/client';
import type { z } from 'zod';

import { BROKER, queuesOf } from './queues.ts';
import type { Invoice, Statement } from './queues.ts';

const prices = new Map([
  ['tea', 3],
  ['cake', 4],
]);

function priceOf(item: string): number {
  const price = prices.get(item);
  if (price === undefined) throw Object.assign(new Error(`we do not sell ${item}`), { code: 'unknown-item' });
  return price;
}

// A job can run again after a crash. This one then writes the same file again.
async function writeInvoice({ data: { number, items } }: QueueJob<z.infer<typeof Invoice>>): Promise<void> {
  const total = items.reduce((sum, item) => sum + priceOf(item), 0);
  await writeFile(`invoices/${number}.txt`, `${items.join(', ')}: ${total} €\n`);
}

async function readTotal(number: number): Promise<string | undefined> {
  const text = await readFile(`invoices/${number}.txt`, 'utf8').catch(() => '');
  return /(\d+) €\n$/.exec(text)?.[1];
}

// A statement waits for a missing invoice in its queue, because it would take the place of other jobs in the worker.
// The pauses grow with its age, and it fails after an hour.
function waitForInvoice(job: QueueJob, number: number) {
  const ageMs = Date.now() - Number(job.headers.get('timestamp'));
  if (ageMs > 3_600_000) throw new UnrecoverableError(`there is no invoice ${number}`);
  return job.postpone(1000 + ageMs / 10);
}

// A long job: it reports its progress, and stops when it is cancelled.
async function makeStatement(job: QueueJob<z.infer<typeof Statement>>) {
  const { numbers } = job.data;
  console.log(`statement of ${numbers.join(', ')}`);
  let euros = 0;
  for (const [index, number] of numbers.entries()) {
    job.progress({ found: index, of: numbers.length });
    const total = await readTotal(number);
    job.signal.throwIfAborted();
    if (total === undefined) return waitForInvoice(job, number);
    euros += Number(total);
  }
  return { euros };
}

await mkdir('invoices', { recursive: true });
const client = await connect(BROKER, { onConnected: (node) => console.log(`connected to ${node}`) });
const { invoices, statements, counts } = queuesOf(client);

// Every worker does this at each start, and there is still one schedule. With a key, its runs do not pile up without a worker.
const periodMs = Number(process.env.COUNT_MS ?? 60_000);
await counts.schedule('count', {}, { periodMs, key: 'count' });

await invoices.work(writeInvoice, {
  concurrency: 10,
  attempts: 3,
  retryDelayMs: 200,
  // An error in `onError` ends the process, so it must not rely on the job being JSON.
  onError: (error, job) => console.log(`invoice ${job.text()}, attempt ${job.attempt}: ${error.message}`),
});
await statements.work(makeStatement, {
  concurrency: 10,
  timeoutMs: 600_000,
  onError: (error) => console.log(`statement stopped: ${error.message}`),
});
await client.respond<{ item: string }>('/queue/prices', (request) => ({ euros: priceOf(request.json().item) }));
await counts.work(async () => console.log(`count: ${(await readdir('invoices')).length} invoices`));

// `close` gives the running jobs two seconds, and leaves the unfinished ones to other workers.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void client.close({ timeoutMs: 2000 }));

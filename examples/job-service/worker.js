// Writes invoices into the folder `invoices`, and answers questions for prices. Start as many workers as you like.
import { mkdir, writeFile } from 'node:fs/promises';

import { connect } from 'lockstep/client';

const { BROKER = 'failover:(tcp://127.0.0.1:61613,tcp://127.0.0.1:61623,tcp://127.0.0.1:61633)' } = process.env;
const prices = new Map([
  ['tea', 3],
  ['cake', 4],
]);

function priceOf(item) {
  if (!prices.has(item)) throw Object.assign(new Error(`we do not sell ${item}`), { code: 'unknown-item' });
  return prices.get(item);
}

// A job can run again after a crash. This one then writes the same file again.
async function writeInvoice(job) {
  const { number, items } = job.json();
  const total = items.reduce((sum, item) => sum + priceOf(item), 0);
  await writeFile(`invoices/${number}.txt`, `${items.join(', ')}: ${total} €\n`);
}

await mkdir('invoices', { recursive: true });
const client = await connect(BROKER, { onConnected: (node) => console.log(`connected to ${node}`) });

await client.work('/queue/invoices', writeInvoice, {
  concurrency: 10,
  attempts: 3,
  retryDelayMs: 200,
  onError: (error, job) => console.log(`invoice ${job.json().number}, attempt ${job.attempt}: ${error.message}`),
});
await client.respond('/queue/prices', (request) => ({ euros: priceOf(request.json().item) }));

// `close` lets the running jobs finish.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close());

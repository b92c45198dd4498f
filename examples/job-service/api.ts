// curl -X PUT -d '["tea","cake"]' http://127.0.0.1:3000/invoices/1
// curl http://127.0.0.1:3000/prices/tea
// curl -d '[1,2]' http://127.0.0.1:3000/statements
// curl http://127.0.0.1:3000/statements/ID (with -X DELETE, it cancels the job)
// curl http://127.0.0.1:3000/failed-invoices (with -X POST, it retries them)
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

import { connect, HandlerError } from 'lockstep/client';

import { BROKER, InvoiceNumbers, Items, queuesOf } from './queues.ts';

type Answer = readonly [status: number, body: unknown];

// Longer than the 20 s in which the client notices a silent node, and shorter than the 30 s that Kubernetes allows for a stop.
const limitMs = Number(process.env.LIMIT_MS ?? 25_000);
const client = await connect(BROKER, {
  onConnected: (node) => console.log(`connected to ${node}`),
  // A client that has given up, as after a change of its passcode, refuses every call. Only a restart helps.
  onClosed: (error) => {
    if (error === null) return;
    console.log(`stopped: ${error.message}`);
    process.exit(1);
  },
});
const { invoices, statements } = queuesOf(client);

async function addStatement(request: IncomingMessage, signal: AbortSignal): Promise<Answer> {
  const { data: numbers } = InvoiceNumbers.safeParse(await json(request).catch(() => null));
  if (numbers === undefined) return [400, { error: 'the body must be a list of invoice numbers in JSON' }];
  // A job can be stored although its caller gets a 503. With a key, a retry gets the id of that job while it waits or runs.
  // A later retry makes the statement again, which is harmless, because a statement only reads.
  const key = createHash('sha256').update(numbers.join()).digest('hex');
  const { id } = await statements.submit({ numbers }, { key, signal });
  return [202, { id }];
}

// The id is all that it needs, so any instance of this service can answer.
async function showStatement(id: string, cancels: boolean): Promise<Answer> {
  const job = statements.job(id);
  if ((await job.status()).state === 'unknown') return [404, { error: 'there is no such statement' }];
  if (cancels) await job.cancel();
  return [200, await job.status()];
}

async function listFailedInvoices(signal: AbortSignal): Promise<Answer> {
  const failures = [];
  for await (const { data, error } of invoices.failed({ signal })) if (failures.push({ data, error }) === 100) break;
  return [200, failures];
}

async function answer(request: IncomingMessage, signal: AbortSignal): Promise<Answer> {
  if (request.url === '/failed-invoices')
    return request.method === 'POST' ? [200, await invoices.retryFailed({ signal })] : listFailedInvoices(signal);
  if (request.method === 'POST' && request.url === '/statements') return addStatement(request, signal);
  const [, id] = /^(?:GET|DELETE) \/statements\/(.+)$/.exec(`${request.method} ${request.url}`) ?? [];
  if (id !== undefined) return showStatement(id, request.method === 'DELETE');
  const [, number] = /^PUT \/invoices\/(\d+)$/.exec(`${request.method} ${request.url}`) ?? [];
  if (number !== undefined) {
    const { data: items } = Items.safeParse(await json(request).catch(() => null));
    if (items === undefined) return [400, { error: 'the body must be a list of items in JSON' }];
    // The last PUT counts: its job replaces an earlier one that waits, and follows one that runs.
    await invoices.send(
      { number, items },
      { key: number, ifExists: 'replace', headers: { JMSXGroupID: number }, signal },
    );
    return [202, { number }];
  }
  const [, item] = /^GET \/prices\/(\w+)$/.exec(`${request.method} ${request.url}`) ?? [];
  if (item === undefined) return [404, { error: 'use PUT /invoices/NUMBER, GET /prices/ITEM or POST /statements' }];
  const reply = await client.request('/queue/prices', { item }, { timeoutMs: limitMs });
  return [200, reply.json()];
}

const server = createServer((request, response) => {
  // Without a broker, the client's calls wait. The signal withdraws a job that is not sent yet.
  const signal = AbortSignal.timeout(limitMs);
  const tooLate = once(signal, 'abort').then((): Answer => [503, { error: 'no answer in time, try again' }]);
  void Promise.race([answer(request, signal), tooLate])
    .catch((error: Error): Answer => [error instanceof HandlerError ? 404 : 503, { error: error.message }])
    .then(([status, body]) => {
      // `server.close` waits for connections that are in use, and a proxy would go on using this one.
      if (!server.listening) response.setHeader('connection', 'close');
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    });
});
server.listen(Number(process.env.PORT ?? 3000), '127.0.0.1', () => {
  console.log(`listening at http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => server.close(() => void client.close()));

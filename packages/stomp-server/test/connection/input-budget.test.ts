import t from 'tap';
import { ConnectionBench } from './support.ts';
import { errorOf } from '../session/support.ts';
import type { SimRawClient } from './support.ts';

const mebibyte = 1024 * 1024;
const BODY = Buffer.alloc(mebibyte, 'x');
const REFUSED =
  /^SEND: this node holds \d+ bytes of half-sent frames and open transactions, limits.halfSentBytes allows/;

/** A body with content-length, a body without it, and a transaction, none of them complete. */
const INCOMPLETE_INPUTS: readonly ((client: SimRawClient) => void)[] = [
  (client) => {
    client.send(`SEND\ndestination:/queue/a\nreceipt:done\ncontent-length:${BODY.length}\n\n`);
    client.send(BODY.subarray(100));
  },
  (client) => {
    client.send('SEND\ndestination:/queue/a\nreceipt:done\n\n');
    client.send(BODY.subarray(100));
  },
  (client) => {
    client.send('BEGIN\ntransaction:t\n\n\0');
    for (let i = 0; i < 10; i++) {
      client.send('SEND\ndestination:/queue/a\ntransaction:t\n\n');
      client.send(BODY.subarray(0, BODY.length / 10));
      client.send('\0');
    }
  },
];
const INPUT_NAMES: readonly string[] = ['a body with content-length', 'a body without content-length', 'a transaction'];
const REMAINDERS: readonly string[] = [
  `${'x'.repeat(100)}\0`,
  `${'x'.repeat(100)}\0`,
  'COMMIT\ntransaction:t\nreceipt:done\n\n\0',
];

t.test('only the clients whose incomplete input exceeds the input budget get an ERROR', async (t) => {
  const bench = await ConnectionBench.start({ budgetMax: 8 * mebibyte, limits: { sendWaitMs: 20 } });
  const clients: { readonly client: SimRawClient; readonly kind: number }[] = [];
  for (let i = 0; i < 30; i++) {
    const client = await bench.connected();
    INCOMPLETE_INPUTS[i % 3]!(client);
    await bench.pass(100);
    t.ok(bench.budget.used <= 8 * mebibyte);
    clients.push({ client, kind: i % 3 });
  }
  const refused = clients.filter(({ client }) => client.ended);
  const others = clients.filter(({ client }) => !client.ended);
  t.ok(others.length >= 4 && others.length <= 8, `${others.length} clients fit into the budget`);
  for (const { client } of refused) {
    const frames = client.frames.slice(1);
    t.match(errorOf(frames), REFUSED);
    t.equal(frames.length, 1);
  }
  t.ok(bench.budget.used >= others.length * 0.9 * mebibyte, 'the input of the remaining clients is counted');

  const [gone, ...staying] = others;
  gone!.client.connection.destroy();
  for (const { client, kind } of staying) client.send(REMAINDERS[kind]!);
  await bench.until(() => staying.every(({ client }) => client.frames.length > 1));
  for (const { client } of staying) t.equal(client.frames.at(-1), 'RECEIPT\nreceipt-id:done');
  await bench.pass(100);
  t.equal(bench.budget.used, 0, 'the budget is released when all input is complete or lost');

  for (const [kind, begin] of INCOMPLETE_INPUTS.entries()) {
    const late = await bench.connected();
    begin(late);
    late.send(REMAINDERS[kind]!);
    await bench.until(() => late.frames.length > 1);
    t.equal(late.frames.at(-1), 'RECEIPT\nreceipt-id:done', 'new clients can use the released budget');
  }
  t.equal(bench.budget.used, 0);
});

const headOf = (bytes: number): string => `SEND\ndestination:/queue/a\nreceipt:done\ncontent-length:${bytes}\n\n`;
const isConfirmed = ({ frames }: SimRawClient): boolean => frames.at(-1)?.startsWith('RECEIPT') === true;

/** Connects a client that sends the first 100 KB of a SEND. Its `finish` sends the rest. */
async function beginSend(bench: ConnectionBench, bytes: number): Promise<SimRawClient & { finish(): void }> {
  const client = await bench.connected();
  client.send(headOf(bytes) + 'x'.repeat(100_000));
  await bench.pass(20);
  return Object.assign(client, { finish: () => client.send(`${'x'.repeat(bytes - 100_000)}\0`) });
}

t.test('large SENDs that arrive together wait for each other, and hold up no others', async (t) => {
  const bench = await ConnectionBench.start({ budgetMax: 8 * mebibyte });
  const senders = [];
  for (let i = 0; i < 20; i++) senders.push(await beginSend(bench, 1_000_000));
  t.ok(bench.budget.used <= 6 * mebibyte);
  const small = await beginSend(bench, 120_000);
  small.finish();
  const transacting = await bench.connected();
  transacting.send('BEGIN\ntransaction:t\n\n\0ABORT\ntransaction:t\nreceipt:done\n\n\0');
  await bench.pass(200);
  t.same([isConfirmed(small), isConfirmed(transacting), bench.producers.connections], [true, true, 14]);
  for (const sender of senders) sender.finish();
  await bench.pass(4000);
  t.equal(senders.filter(isConfirmed).length, 20);
  t.match(senders.at(-1)!.frames.at(-1), /throttled:.*halfSentBytes/);
  t.same([bench.budget.used, bench.budget.refused, bench.producers.connections], [0, 0, 0]);
});

t.test('a SEND that stalls loses its reservation, and a head alone gets none', async (t) => {
  const bench = await ConnectionBench.start({ budgetMax: 8 * mebibyte });
  (await bench.connected()).send(headOf(5 * mebibyte));
  await bench.pass(100);
  t.equal(bench.budget.used, 0);
  const stalled = await beginSend(bench, 5 * mebibyte);
  const waiting = await beginSend(bench, 5 * mebibyte);
  waiting.finish();
  await bench.pass(4000);
  t.notOk(isConfirmed(waiting));
  await bench.pass(4000);
  t.ok(isConfirmed(waiting));
  stalled.finish();
  t.ok(await bench.until(() => isConfirmed(stalled)));
});

t.test('a SEND waits up to sendWait, and not at all if its connection holds some of the budget', async (t) => {
  const bench = await ConnectionBench.start({ budgetMax: 2 * mebibyte, limits: { sendWaitMs: 10_000 } });
  const [holder, other] = [await bench.connected(), await bench.connected()];
  holder.send(`BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/a\ntransaction:t\n\n${'x'.repeat(700_000)}\0`);
  await bench.pass(100);
  const [waiting, gone] = [await beginSend(bench, 1_500_000), await beginSend(bench, 1_500_000)];
  waiting.finish();
  gone.connection.destroy();
  const fitting = await beginSend(bench, 500_000);
  fitting.finish();
  other.send(`BEGIN\ntransaction:t\n\n\0${headOf(1_500_000)}${'x'.repeat(1_500_000)}\0`);
  await bench.pass(9000);
  t.match(errorOf(other.frames.slice(1)), REFUSED);
  t.same([waiting.frames.length, isConfirmed(fitting)], [1, true]);
  await bench.pass(2000);
  t.match(errorOf(waiting.frames.slice(1)), REFUSED);
  t.match(waiting.frames.at(-1), /receipt-id:done/);
  holder.connection.destroy();
  await bench.pass(1000);
  t.same([bench.budget.used, bench.producers.connections], [0, 0]);
});

/** Events that end a connection with incomplete input. */
const CONNECTION_ENDS: readonly (readonly [
  name: string,
  go: (client: SimRawClient, bench: ConnectionBench) => void,
])[] = [
  ['the client resets the connection', (client) => client.connection.destroy()],
  ['the client ends its stream', (client) => client.connection.end()],
  ['the broker abandons the session', (_, bench) => bench.broker.endpoints.get(bench.broker.session)!.abandon()],
  [
    'the broker closes the session',
    (_, bench) => {
      const { session } = bench.broker;
      bench.broker.give({ type: 'closeSession', session, code: 'slow-consumer', message: 'too slow' });
    },
  ],
  ['the client sends too large a frame', (client) => client.send(Buffer.alloc(3 * mebibyte, 'y'))],
];

for (const [name, go] of CONNECTION_ENDS) {
  for (const [kind, begin] of INCOMPLETE_INPUTS.entries()) {
    t.test(`the input budget of ${INPUT_NAMES[kind]!} is released when ${name}`, async (t) => {
      const bench = await ConnectionBench.start({ budgetMax: 8 * mebibyte, limits: { bodyBytes: 2 * mebibyte } });
      const client = await bench.connected();
      begin(client);
      await bench.pass(100);
      t.ok(bench.budget.used >= 0.9 * mebibyte);
      go(client, bench);
      await bench.pass(100);
      t.equal(bench.budget.used, 0);
      await bench.pass(20_000);
      t.equal(bench.budget.used, 0);
    });
  }
}

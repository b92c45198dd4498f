import t from 'tap';
import { ConnectionBench } from './support.ts';
import { delivery, errorOf } from '../session/support.ts';
import type { SimRawClient, ServerSettings } from './support.ts';

/** A client with the unacknowledged messages 1 to `count`. */
async function worker(settings: ServerSettings = {}, count = 2): Promise<[ConnectionBench, SimRawClient]> {
  const bench = await ConnectionBench.start(settings);
  const client = await bench.connected();
  client.send('SUBSCRIBE\nid:s\nack:client-individual\ndestination:/queue/a\n\n\0');
  await bench.until(() => bench.broker.requests.length === 1);
  const { session } = bench.broker;
  for (let position = 1; position <= count; position++) bench.broker.give(delivery(session, { position }));
  await bench.until(() => client.frames.length === 1 + count);
  bench.broker.requests.length = 0;
  client.chunks.length = 0;
  return [bench, client];
}

const send = (receipt: number, body = 'x', to = '/queue/b'): string =>
  `SEND\ndestination:${to}\nreceipt:${receipt}\n\n${body}\0`;
const ack = (id: number): string => `ACK\nid:${id}\nreceipt:ack-${id}\n\n\0`;

t.test('the ACKs of a blocked producer overtake its SENDs, and all other frames keep their order', async () => {
  const [bench, client] = await worker();
  bench.broker.isAccepting = false;
  client.send(`${send(1)}${ack(1)}${send(2)}SUBSCRIBE\nid:t\ndestination:/queue/c\n\n\0${ack(2)}`);
  await bench.until(() => client.frames.length === 2);
  t.same(client.frames, ['RECEIPT\nreceipt-id:ack-1', 'RECEIPT\nreceipt-id:ack-2']);
  t.same(bench.broker.asked, ['settle 1 ack 1,2']);
  t.ok(bench.producers.parkedBytes > 1000);
  t.equal(bench.budget.used, bench.producers.parkedBytes, 'waiting frames count in the input budget of the node');
  await bench.pass(500);
  t.equal(bench.producers.connections, 1);
  bench.broker.acceptAgain();
  await bench.until(() => client.frames.length === 4);
  t.same(bench.broker.asked.slice(1), [
    'send /queue/b "" x',
    'send /queue/b "" x',
    'subscribe 2 /queue/c 1000 16777216',
  ]);
  const throttled = 'throttled:/queue/b the test says so';
  t.same(client.frames.slice(2), [`RECEIPT\nreceipt-id:1\n${throttled}`, `RECEIPT\nreceipt-id:2\n${throttled}`]);
  t.same([bench.producers.connections, bench.producers.parkedBytes, bench.budget.used], [0, 0, 0]);
  client.send(send(3));
  await bench.until(() => client.frames.length === 5);
  t.equal(client.frames[4], 'RECEIPT\nreceipt-id:3', 'the client is no longer blocked');
});

t.test('the broker processes the ACKs of a blocked producer behind any number of waiting SENDs', async () => {
  const [bench, client] = await worker({ limits: { parkedBytes: 400_000 } }, 100);
  bench.broker.isAccepting = false;
  // The client sends a large message before each ACK. A broker that stopped reading would never get the ACKs.
  for (let id = 1; id <= 100; id++) client.send(`${send(id, 'y'.repeat(3000))}${ack(id)}`);
  const { requests } = bench.broker;
  await bench.until(() => requests.flatMap((one) => (one.type === 'settle' ? one.settlement.tags : [])).length === 100);
  t.same([...new Set(requests.map(({ type }) => type))], ['settle']);
});

t.test('an ACK does not overtake the COMMIT of a blocked producer', async () => {
  const [bench, client] = await worker({}, 3);
  client.send('BEGIN\ntransaction:t\n\n\0ACK\nid:1\ntransaction:t\nreceipt:in\n\n\0');
  await bench.until(() => client.frames.length === 1);
  bench.broker.isAccepting = false;
  client.send(`COMMIT\ntransaction:t\n\n\0${ack(2)}`);
  await bench.pass(1000);
  t.same(bench.broker.asked, []);
  bench.broker.acceptAgain();
  await bench.until(() => bench.broker.requests.length === 2);
  t.same(bench.broker.asked, ['commit [] [1 ack 1]', 'settle 1 ack 2']);
});

t.test('a blocked producer that exceeds limits.parkedBytes gets an ERROR, unless the wait is short', async () => {
  const [bench, client] = await worker({ limits: { parkedBytes: 10_000 }, flow: { parkedFullMs: 2000 } });
  const many = Array.from({ length: 8 }, (_, i) => send(i, 'z'.repeat(5000))).join('');
  bench.broker.isAccepting = false;
  client.send(many);
  await bench.pass(1500);
  t.notOk(client.ended);
  t.ok(bench.producers.parkedBytes < 20_000, 'the broker stops reading');
  bench.broker.acceptAgain();
  await bench.until(() => client.frames.length === 8);
  bench.broker.isAccepting = false;
  client.send(many);
  await bench.until(() => client.ended);
  t.equal(
    errorOf(client.frames),
    'SEND /queue/b: not taken within 30000 ms: more than 10000 bytes wait (limits.parkedBytes): the test says so',
  );
  t.same([...bench.producers.refused], [['parked-bytes', 1]]);
});

t.test('a waiting SEND that exceeds the input budget is answered with an ERROR', async () => {
  const [bench, client] = await worker({ budgetMax: 3000 });
  bench.broker.isAccepting = false;
  client.send(send(1, 'z'.repeat(5000)));
  await bench.until(() => client.ended);
  t.match(errorOf(client.frames), /^SEND: this node holds 0 bytes .* limits.halfSentBytes allows 3000/);
});

t.test('the waiting SENDs of a client that crashes are processed, like its ACKs', async () => {
  const [bench, client] = await worker();
  bench.broker.isAccepting = false;
  client.send(`${send(1)}${ack(1)}`);
  await bench.until(() => bench.broker.requests.length === 1);
  client.connection.destroy();
  await bench.until(() => bench.count.open === 0);
  t.same(bench.broker.asked, ['settle 1 ack 1', 'drain 1', 'send /queue/b "" x', 'endSession lost']);
  t.same([bench.budget.used, bench.producers.connections], [0, 0]);
});

t.test('a full queue blocks its own producers, and no others', async () => {
  const bench = await ConnectionBench.start();
  const [one, other] = [await bench.connected(), await bench.connected()];
  bench.broker.intakes.set('/queue/b', { isFull: true, reason: 'the queue is full' });
  one.send(send(1) + send(2, 'x', '/queue/c'));
  other.send(send(3, 'x', '/queue/c'));
  await bench.until(() => other.frames.length === 2);
  await bench.pass(1000);
  t.equal(one.frames.length, 1, 'a later SEND to another queue waits too');
  bench.broker.makeRoom('/queue/b');
  await bench.until(() => one.frames.length === 3);
  t.match(one.frames[1], 'throttled:/queue/b the queue is full');
  t.same(bench.broker.asked, ['send /queue/c "" x', 'send /queue/b "" x', 'send /queue/c "" x']);
});

t.test('a SEND waits for a full queue beside a temporary one, and for one whose name looks temporary', async (t) => {
  for (const [written, full] of [
    ['/queue/b,/temp-queue/r', '/queue/b'],
    ['/queue/logs/temp-files', '/queue/logs/temp-files'],
  ] as const) {
    const bench = await ConnectionBench.start();
    const client = await bench.connected();
    bench.broker.intakes.set(full, { isFull: true, reason: 'the queue is full' });
    client.send(send(1, 'x', written));
    await bench.pass(1000);
    t.same(bench.broker.asked, [], `${written}: nothing is sent or created`);
    bench.broker.makeRoom(full);
    await bench.until(() => client.frames.length === 2);
    t.match(client.frames[1], 'RECEIPT');
  }
});

t.test('a SEND or COMMIT that waits too long for a full queue is answered with an ERROR', async () => {
  for (const [frames, what] of [
    [send(1), 'SEND /queue/b'],
    [
      `BEGIN\ntransaction:t\n\n\0SEND\ntransaction:t\ndestination:/queue/b\n\nx\0COMMIT\ntransaction:t\nreceipt:1\n\n\0`,
      'COMMIT',
    ],
  ] as const) {
    const bench = await ConnectionBench.start({ limits: { sendWaitMs: 3000 } });
    const client = await bench.connected();
    bench.broker.intakes.set('/queue/b', { isFull: true, reason: 'the queue is full' });
    client.send(frames);
    await bench.pass(2900);
    t.notOk(client.ended);
    await bench.until(() => client.ended);
    t.equal(errorOf(client.frames), `${what}: not taken within 3000 ms: the queue is full`);
    t.match(client.frames.at(-1), '\nerror-code:queue-full\n');
    t.match(client.frames.at(-1), 'receipt-id:1');
    t.same(bench.broker.asked, ['endSession clean']);
  }
});

t.test('each RECEIPT for a SEND to a throttled destination has a throttled header', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected();
  bench.broker.intakes.set('/queue/b', { isFull: false, reason: 'room is scarce: 1 MiB left' });
  client.send(send(1) + send(2, 'x', '/queue/c'));
  await bench.until(() => client.frames.length === 3);
  t.same(client.frames.slice(1), [
    'RECEIPT\nreceipt-id:1\nthrottled:/queue/b room is scarce: 1 MiB left',
    'RECEIPT\nreceipt-id:2',
  ]);
});

t.test('a client at its limit of unanswered requests gets an ERROR if the broker does not answer in time', async () => {
  const bench = await ConnectionBench.start({ limits: { sendWaitMs: 3000 }, flow: { unansweredRequests: 2 } });
  bench.broker.answersAtOnce = false;
  const client = await bench.connected();
  client.send(send(1) + send(2) + send(3));
  await bench.until(() => client.ended);
  t.match(errorOf(client.frames), /^SEND \/queue\/b: not taken within 3000 ms: /);
});

t.test('a transaction without new frames for limits.transactionAge ends with an ERROR', async () => {
  const bench = await ConnectionBench.start({ limits: { transactionAgeMs: 4000 } });
  const [idle, busy] = [await bench.connected(), await bench.connected()];
  for (const client of [idle, busy]) client.send('BEGIN\ntransaction:t\n\n\0');
  for (let i = 0; i < 10; i++) {
    busy.send('SEND\ntransaction:t\ndestination:/queue/a\n\nx\0');
    await bench.pass(1000);
    if (i === 2) t.notOk(idle.ended);
  }
  t.ok(idle.ended);
  t.equal(errorOf(idle.frames), 'Transaction t: open for 4000 ms without a further frame (limits.transactionAge)');
  t.match(idle.frames.at(-1), '\nerror-code:rolled-back\n');
  t.notOk(busy.ended);
  busy.send('COMMIT\ntransaction:t\nreceipt:1\n\n\0');
  await bench.until(() => busy.frames.length === 2);
  t.equal(busy.frames[1], 'RECEIPT\nreceipt-id:1');
});

t.test('a transaction does not time out while the broker does not read from its client', async () => {
  const bench = await ConnectionBench.start({ limits: { transactionAgeMs: 4000 } });
  const client = await bench.connected();
  client.send('BEGIN\ntransaction:t\n\n\0');
  await bench.pass(1000);
  bench.broker.isAccepting = false;
  client.send('SEND\ntransaction:t\ndestination:/queue/a\n\nx\0COMMIT\ntransaction:t\nreceipt:1\n\n\0');
  await bench.pass(20_000);
  t.same([client.ended, client.frames.slice(1)], [false, []]);
  bench.broker.acceptAgain();
  await bench.until(() => client.frames.length === 2);
  t.match(client.frames[1], /^RECEIPT\nreceipt-id:1/);
});

t.test('a blocked WebSocket that consumes with ack:auto is read up to the limit, and may wait on', async () => {
  const bench = await ConnectionBench.start({
    limits: { parkedBytes: 10_000 },
    wrap(connection) {
      const writeMessage = (parts: readonly Uint8Array[]): boolean => connection.write(Buffer.concat(parts));
      return Object.assign(connection, { writeMessage });
    },
  });
  const client = await bench.connected();
  client.send('SUBSCRIBE\nid:s\ndestination:/queue/a\n\n\0');
  await bench.until(() => bench.broker.requests.length === 1);
  bench.broker.intakes.set('/queue/b', { isFull: true, reason: 'is full' });
  for (let n = 1; n <= 20; n++) client.send(send(n, 'y'.repeat(1000)));
  await bench.pass(20_000);
  const { parkedBytes } = bench.producers;
  t.ok(parkedBytes >= 10_000 && parkedBytes < 12_000, `${parkedBytes} bytes wait`);
  bench.broker.makeRoom('/queue/b');
  await bench.pass(1000);
  t.equal(client.frames.filter((frame) => frame.startsWith('RECEIPT')).length, 20);
});

t.test('a consumer that leaves while there is no master is not kept for the next one', async (t) => {
  for (const [last, isInFlight, request] of [
    ['\n', false, 'endSession'],
    [send(1), false, 'drain'],
    [send(1), true, 'drain'],
  ] as const) {
    const [bench, client] = await worker({}, 0);
    bench.broker.isAccepting = isInFlight;
    bench.broker.answersAtOnce = false;
    client.send(last);
    await bench.pass(5);
    bench.broker.isAccepting = false;
    client.connection.end();
    await bench.pass(20);
    t.equal(bench.broker.requests.at(-1)?.type, request);
  }
});

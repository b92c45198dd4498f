/** What client threads add to the listeners. The tests of the layers, and of the network port, also run in threads. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { mock } from 'node:test';
import type { Worker } from 'node:worker_threads';

import { InputBudget, silentLogger } from '@lockstep/kernel';
import t from 'tap';
import type { Test } from 'tap';

import { canSharePorts, countClientThreads, usableCores } from '../../src/clients/threads/machine.ts';
import { SocketSlots } from '../../src/socket-slots.ts';
import { anyOrigin, createTransport, openListener, readAll, tcp, webSocket } from './support.ts';
import type { AcceptedConnection, OpenListener } from './support.ts';

const mebibyte = 1024 * 1024;
const noBudget = new InputBudget(Infinity);

/** Returns the threads that start during the test. */
function watchWorkers(t: Test): Worker[] {
  const workers: Worker[] = [];
  const add = (worker: Worker): void => void workers.push(worker);
  process.on('worker', add);
  t.teardown(() => void process.off('worker', add));
  return workers;
}

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => void setImmediate(resolve));
}

async function pair(t: Test, made: OpenListener): Promise<[Socket, AcceptedConnection]> {
  return [await tcp(t, made.address), await made.next()];
}

/** Resolves when the thread has handled everything that the main thread has told it, and the other way round. */
async function settle(t: Test, made: OpenListener): Promise<void> {
  const [socket, accepted] = await pair(t, made);
  for (let i = 1; i <= 5; i++) {
    accepted.connection.write(Buffer.from('x'));
    await once(socket, 'data');
    socket.write('x');
    await accepted.until(() => accepted.received.length === i);
  }
}

t.test('auto is 0 below four cores, and otherwise half of the cores, at most 4', async (t) => {
  const counts = [1, 3.5, 4, 6, 8, 64].map((cores) => countClientThreads('auto', () => cores));
  t.same(counts, [0, 0, 2, 3, 4, 4]);
  t.equal(
    countClientThreads(3, () => 1),
    3,
  );
});

t.test('the CPU limit of a container with cgroup v1 reduces the cores', async (t) => {
  const cores = (files: Record<string, string>): number => usableCores((path) => files[path] ?? '');
  t.ok(cores({}) >= 1);
  const period = { '/sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n' };
  t.equal(cores({ ...period, '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '75000\n' }), 0.75);
  t.equal(cores({ ...period, '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '-1\n' }), cores({}));
});

t.test('a port is served by all threads if they can share it, and another node cannot join them', async (t) => {
  const workers = watchWorkers(t);
  const made = await openListener(t, { threads: 2 });
  t.equal(workers.length, canSharePorts() ? 2 : 1);
  const other = createTransport(t, { threads: 2 });
  await t.rejects(
    other.listen(made.address, () => {}, noBudget),
    { code: 'in-use' },
  );
});

t.test('output of any size arrives whole and in order, also if many connections get the same bytes', async (t) => {
  const made = await openListener(t, { threads: 1 });
  const memory = Buffer.from(Array.from({ length: 300_000 }, (_, i) => 32 + (i % 89)));
  const sizes = [1, 16_384, 16_385, 0, 200_000, 200_000, ...Array.from({ length: 30 }, () => 9000)];
  const chunks = sizes.map((size, i) => memory.subarray(i, i + size));
  const pairs = [await pair(t, made), await pair(t, made), await pair(t, made)];
  const texts = pairs.map(([socket]) => readAll(socket));
  for (const chunk of chunks) for (const [, { connection }] of pairs) connection.write(chunk);
  for (const [, { connection }] of pairs) connection.end();
  for (const text of await Promise.all(texts)) t.ok(text === Buffer.concat(chunks).toString('latin1'));
});

t.test('a thread reads little ahead of a main thread that does not take the input', async (t) => {
  const transport = createTransport(t, { threads: 1 });
  const { promise, resolve } = Promise.withResolvers<AcceptedConnection['connection']>();
  const listener = await transport.listen({ host: '127.0.0.1', port: 0 }, resolve, noBudget);
  const socket = await tcp(t, listener.address);
  const connection = await promise;
  socket.write(Buffer.alloc(64 * mebibyte));
  for (let i = 0; i < 50; i++) {
    connection.write(Buffer.from('x'));
    await once(socket, 'data');
  }
  let received = 0;
  connection.start({ data: ({ length }) => void (received += length), drain() {}, end() {}, close() {} });
  await Promise.resolve();
  t.ok(received > 0 && received < 1.25 * mebibyte, `${received} bytes were waiting`);
  await until(() => received === 64 * mebibyte);
});

t.test('a paused connection learns of a reset', async (t) => {
  const made = await openListener(t, { threads: 1 });
  const [socket, accepted] = await pair(t, made);
  accepted.connection.pause();
  socket.write('unread');
  await settle(t, made);
  socket.resetAndDestroy();
  await accepted.until(() => accepted.closed);
  t.match(accepted, { received: '', error: { code: 'reset' } });
});

t.test('the limit on sockets applies to all threads together', async (t) => {
  const slots = new SocketSlots(3);
  const [one, other] = [await openListener(t, { threads: 1, slots }), await openListener(t, { threads: 1, slots })];
  const [[, first]] = [await pair(t, one), await pair(t, other), await pair(t, other)];
  t.equal(await readAll(await tcp(t, one.address)), '');
  t.same([slots.used, slots.refused], [3, 1]);
  first.connection.destroy();
  await until(() => slots.used === 2);
  await pair(t, other);
});

t.test('stop sends the remaining output, and then closes sockets and ports', async (t) => {
  const made = await openListener(t, { threads: 2 });
  const [socket, accepted] = await pair(t, made);
  const text = readAll(socket);
  accepted.connection.write(Buffer.from('last words'));
  await made.network.threads!.stop();
  t.equal(await text, 'last words');
  t.ok(accepted.closed);
  await t.rejects(tcp(t, made.address), { code: 'ECONNREFUSED' });
});

t.test('a failed thread closes its connections, frees their memory, raises an alarm, and is replaced', async (t) => {
  const workers = watchWorkers(t);
  const [slots, budget, errors] = [new SocketSlots(10), new InputBudget(mebibyte), [] as string[]];
  const log = { ...silentLogger, error: (text: string) => void errors.push(text) };
  const made = await openListener(t, { threads: 1, webSocket: anyOrigin(), slots, log }, budget);
  const [findAlarms] = made.network.threads!.alarms();
  const client = webSocket(t, made.address);
  await once(client, 'open');
  const accepted = await made.next();
  client.send(Buffer.alloc(600_000), { fin: false });
  await until(() => budget.used > 0);
  t.same(findAlarms!(), []);
  await Promise.all([once(client, 'close'), workers[0]!.terminate()]);
  await accepted.until(() => accepted.closed);
  t.equal(accepted.error?.code, 'reset');
  t.same([slots.used, budget.used], [0, 0]);
  t.match(errors, [/a client thread has failed/]);
  t.match(findAlarms!(), [{ code: 'client-thread', severity: 'warning' }]);
  await until(() =>
    once(webSocket(t, made.address), 'open').then(
      () => true,
      () => false,
    ),
  );
  await made.next();
});

t.test('a port that is taken after a failure raises a critical alarm, and opens when it is free', async (t) => {
  const workers = watchWorkers(t);
  const made = await openListener(t, { threads: 1 });
  const [findAlarms] = made.network.threads!.alarms();
  await workers[0]!.terminate();
  const other = createServer().listen(made.address.port, '127.0.0.1');
  await until(() => findAlarms!()[0]?.severity === 'critical');
  t.match(findAlarms!()[0]?.reason, /EADDRINUSE/);
  other.close();
  await until(() => findAlarms!()[0]?.severity === 'warning');
  await pair(t, made);
});

t.test('a thread that answers no ping is ended', async (t) => {
  mock.timers.enable({ apis: ['setInterval'] });
  t.teardown(() => mock.timers.reset());
  const errors: string[] = [];
  const made = await openListener(t, { threads: 1, log: { ...silentLogger, error: (text) => void errors.push(text) } });
  const [, accepted] = await pair(t, made);
  for (let i = 0; i < 6; i++) {
    mock.timers.tick(5000);
    await settle(t, made);
  }
  t.same(errors, []);
  // The answers can't arrive within one turn.
  mock.timers.tick(25_000);
  await accepted.until(() => accepted.closed);
  t.match(errors, [/did not respond for 20 s/]);
});

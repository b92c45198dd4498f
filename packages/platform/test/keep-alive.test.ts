import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { mock } from 'node:test';

import t from 'tap';
import type { Test } from 'tap';

import { KeepAlive } from '../src/keep-alive.ts';
import { connectionKey, parseTcpTable, readTcpTable } from '../src/tcp-table.ts';
import type { UnacknowledgedData, TcpTable } from '../src/tcp-table.ts';

/** Opens a connection with a silent client. */
async function connection(t: Test, host = '127.0.0.1'): Promise<{ socket: Socket; client: Socket }> {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const client = connect((server.address() as { port: number }).port, host);
  const [socket] = (await once(server, 'connection')) as [Socket];
  t.teardown(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });
  return { socket, client };
}

const tableWith = (socket: Socket, unacknowledged: UnacknowledgedData | null) => async (): Promise<TcpTable> =>
  new Map(unacknowledged === null ? [] : [[connectionKey(socket), unacknowledged]]);

t.test('connections with unacknowledged data or probes are read from the TCP table of the system', (t) => {
  const table = parseTcpTable(
    [
      '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode',
      '   0: 00000000:1388 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 26853 1 00000000ee8cb551 100 0 0 10 0',
      '   1: 01014D0A:1388 02014D0A:EA30 01 00000000:00000000 02:0000001F 00000000     0        3 27678 2 000000004131bcb2 20 4 30 10 -1',
      '   2: 01014D0A:1388 02014D0A:EA3C 01 00000005:00000000 01:000000EE 00000004     0        0 27683 3 00000000e172029d 326 4 30 1 -1',
      '   3: 01014D0A:1388 02014D0A:EA3D 01 00000000:00000000 02:000000EE 00000000     0        0 27684 3 00000000e172029d 326 4 30 1 -1',
      '10000: 0000000000000000FFFF00000100007F:1388 0000000000000000FFFF00000100007F:0001 01 00000001:00000000 01:00000014 00000000     0        0 2 1 0 20 4 30 10 -1',
      '   5: 00000000000000000000000001000000:1388 B80D0120000000000000000001000000:0002 01 00000001:00000000 01:00000014 00000000     0        0 2 1 0 20 4 30 10 -1',
      '',
    ].join('\n'),
  );
  t.strictSame(
    [...table],
    [
      ['10.77.1.1 5000 10.77.1.2 59952', { bytes: 0, unanswered: 3 }],
      ['10.77.1.1 5000 10.77.1.2 59964', { bytes: 5, unanswered: 4 }],
      ['127.0.0.1 5000 127.0.0.1 1', { bytes: 1, unanswered: 0 }],
      ['::1 5000 2001:db8::1 2', { bytes: 1, unanswered: 0 }],
    ],
  );
  t.end();
});

t.test('a connection whose client does not read is in the TCP table of this machine', async (t) => {
  for (const host of ['127.0.0.1', '::1']) {
    const { socket, client } = await connection(t, host);
    client.pause();
    // More than the buffers of both ends hold, so some of it stays unacknowledged.
    socket.write(Buffer.alloc(64 * 1024 * 1024));
    let unacknowledged: UnacknowledgedData | undefined;
    while (unacknowledged === undefined) unacknowledged = (await readTcpTable())?.get(connectionKey(socket));
    t.ok(unacknowledged.bytes > 0, host);
  }
});

t.test('a connection ends if its data is never acknowledged', async (t) => {
  const { socket } = await connection(t);
  new KeepAlive(20, { readTable: tableWith(socket, { bytes: 5, unanswered: 6 }) }).watch(socket);
  socket.write('hello');
  const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
  t.equal(error.code, 'ETIMEDOUT');
});

t.test('a connection stays open if all data is acknowledged or few packets are lost', async (t) => {
  for (const unacknowledged of [null, { bytes: 5, unanswered: 1 }]) {
    const { socket } = await connection(t);
    let looks = 0;
    const { promise: looked, resolve: enough } = Promise.withResolvers<void>();
    const table = tableWith(socket, unacknowledged);
    const readTable = (): Promise<TcpTable> => {
      if (++looks === 50) enough();
      socket.write('more');
      return table();
    };
    new KeepAlive(20, { readTable }).watch(socket);
    socket.write('hello');
    await looked;
    t.notOk(socket.destroyed);
  }
});

/** Counts how often a `KeepAlive` reads the TCP table, in which everything is acknowledged. */
class CountedReads {
  readonly #checkMs = 5;
  readonly keepAlive: KeepAlive;
  count = 0;

  constructor(t: Test, isOneMachinePerAddress: boolean) {
    mock.timers.enable({ apis: ['setInterval'] });
    t.teardown(() => mock.timers.reset());
    const readTable = async (): Promise<TcpTable> => {
      this.count++;
      return new Map();
    };
    this.keepAlive = new KeepAlive(4 * this.#checkMs, { readTable, isOneMachinePerAddress });
  }

  async check(): Promise<void> {
    mock.timers.tick(this.#checkMs);
    await new Promise((resolve) => void setImmediate(resolve));
  }
}

t.test('the TCP table is not read again for an idle connection that has acknowledged everything', async (t) => {
  const { socket } = await connection(t);
  const reads = new CountedReads(t, false);
  reads.keepAlive.watch(socket);
  await reads.check();
  t.equal(reads.count, 0);
  for (const text of ['hello', 'more']) {
    const before = reads.count;
    socket.write(text);
    for (let check = 0; check < 10; check++) await reads.check();
    t.equal(reads.count, before + 1, text);
  }
});

t.test('what is written just after the last input is checked, too', async (t) => {
  const { socket, client } = await connection(t);
  const reads = new CountedReads(t, false);
  reads.keepAlive.watch(socket);
  client.write('the last input');
  await once(socket.resume(), 'data');
  socket.write('the client does not get this');
  await reads.check();
  t.equal(reads.count, 0, 'there was input');
  await reads.check();
  t.equal(reads.count, 1);
});

t.test('the TCP table is not read for a node that sends data on another connection', async (t) => {
  for (const isOneMachinePerAddress of [true, false]) {
    const [output, input] = [await connection(t), await connection(t)];
    const reads = new CountedReads(t, isOneMachinePerAddress);
    for (const { socket } of [output, input]) reads.keepAlive.watch(socket);
    output.socket.write('request');
    input.client.write('answer');
    await once(input.socket.resume(), 'data');
    await reads.check();
    t.equal(reads.count, isOneMachinePerAddress ? 0 : 1);
    output.socket.write('request');
    await reads.check();
    t.equal(reads.count, isOneMachinePerAddress ? 1 : 2, 'the node no longer sends data');
    mock.timers.reset();
  }
});

t.test('isAnswering is false if the other side leaves probes unanswered', async (t) => {
  for (const [unacknowledged, isAnswering] of [
    [null, true],
    [{ bytes: 5, unanswered: 0 }, true],
    [{ bytes: 0, unanswered: 4 }, false],
  ] as const) {
    const { socket } = await connection(t);
    t.equal(
      await new KeepAlive(60_000, { readTable: tableWith(socket, unacknowledged) }).isAnswering(socket),
      isAnswering,
    );
  }
  const { socket } = await connection(t);
  t.equal(
    await new KeepAlive(60_000, { readTable: () => Promise.resolve(null) }).isAnswering(socket),
    true,
    'the system has no TCP table',
  );
});

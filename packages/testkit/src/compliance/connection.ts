import type { Test } from 'tap';

import { withFixture } from './network.ts';
import type { NetworkSetup, NetworkTest } from './network.ts';
import type { MakePortSetup } from './port-setup.ts';
import type { RecordedConnection } from './recorder.ts';

const chunk = new Uint8Array(256 * 1024).fill(0x78);
/** Together far more than the operating system buffers for a peer that does not read. */
const chunkCount = 128;
const allBytes = chunkCount * chunk.length;

function write({ connection }: RecordedConnection, count: number): void {
  for (let i = 0; i < count; i++) {
    if (connection.writeMessage === undefined) connection.write(chunk);
    else connection.writeMessage([chunk.subarray(0, 10), chunk.subarray(10)]);
  }
}

function hasNoticedEnd({ recorder }: RecordedConnection): boolean {
  return recorder.outputCloses + recorder.closes.length > 0;
}

/** `server` is the connection under test. */
const tests: Readonly<Record<string, NetworkTest>> = {
  async 'output is counted as sent, and each count is reported'(t, { pair }) {
    const { client, server } = await pair();
    t.equal(server.connection.sentBytes, 0);
    for (const [count, total] of [
      [1, 1],
      [32, 33],
    ] as const) {
      write(server, count);
      await server.recorder.until(() => server.connection.sentBytes >= total * chunk.length);
      t.same([server.connection.sentBytes, server.connection.bufferedBytes], [total * chunk.length, 0]);
    }
    await client.recorder.until(() => client.recorder.receivedBytes === 33 * chunk.length);
  },

  async 'output that the peer does not read counts as buffered at once, and not as sent'(t, { pair, settle }) {
    const { client, server } = await pair();
    const { connection } = server;
    client.connection.pause();
    for (let i = 1; i <= chunkCount; i++) {
      write(server, 1);
      if (connection.sentBytes + connection.bufferedBytes < i * chunk.length) t.fail(`chunk ${i} is not counted`);
    }
    await settle();
    t.ok(connection.sentBytes < allBytes / 2, `${connection.sentBytes} bytes are sent`);
    client.connection.resume();
    await server.recorder.until(() => connection.sentBytes === allBytes);
  },

  async 'output that is discarded when either side closes never counts as sent'(t, { pair, settle }) {
    for (const side of ['client', 'server'] as const) {
      const ends = await pair();
      const { client, server } = ends;
      client.connection.pause();
      write(server, chunkCount);
      await settle();
      ends[side].connection.destroy();
      await server.recorder.until(() => hasNoticedEnd(server));
      await settle();
      const { sentBytes } = server.connection;
      t.ok(sentBytes < allBytes / 2, `${sentBytes} bytes are sent after the ${side} has closed`);
      write(server, 1);
      await settle();
      t.equal(server.connection.sentBytes, sentBytes);
    }
  },

  async 'a peer that closes its output and keeps reading gets every byte that counts as sent'(t, { pair, settle }) {
    const { client, server } = await pair();
    client.connection.pause();
    write(server, 4);
    client.connection.end();
    await settle();
    write(server, 4);
    client.connection.resume();
    await server.recorder.until(() => server.recorder.ends > 0);
    write(server, 4);
    server.connection.end();
    await client.recorder.until(() => client.recorder.closes.length > 0);
    await server.recorder.until(() => server.recorder.closes.length > 0);
    const [{ sentBytes }, { receivedBytes }] = [server.connection, client.recorder];
    t.ok(sentBytes <= receivedBytes, `${sentBytes} bytes are sent, and ${receivedBytes} received`);
    t.ok(server.recorder.outputCloses === 1 || receivedBytes === 12 * chunk.length, 'a closed output is reported');
  },

  async 'after end, a peer that keeps sending gets all output'(t, { pair, settle }) {
    const { client, server } = await pair();
    client.connection.pause();
    write(server, 32);
    server.connection.end();
    client.recorder.onData = () => void client.connection.write(chunk.subarray(0, 1));
    client.recorder.onEnd = () => client.connection.end();
    await settle();
    client.connection.resume();
    await client.recorder.until(() => client.recorder.closes.length > 0);
    await server.recorder.until(() => server.recorder.closes.length > 0);
    t.same([client.recorder.receivedBytes, server.connection.sentBytes], [32 * chunk.length, 32 * chunk.length]);
  },

  async 'a paused connection with unread input notices a dead peer when it writes'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.connection.pause();
    write(client, 1);
    await settle();
    client.connection.destroy();
    let chunks = 0;
    for (; chunks < chunkCount && !hasNoticedEnd(server); chunks++) {
      write(server, 1);
      await settle();
    }
    await server.recorder.until(() => hasNoticedEnd(server));
    const { sentBytes } = server.connection;
    t.ok(sentBytes < allBytes / 2, `${sentBytes} bytes are sent`);
  },
};

/**
 * The contract on which `ack:auto` rests: `Connection.sentBytes` counts only what the operating system has accepted on an
 * open connection. Every transport of clients must pass it. The tests need no half-open connections.
 */
export function connectionCompliance(t: Test, make: MakePortSetup<NetworkSetup>): void {
  for (const [name, body] of Object.entries(tests)) {
    t.test(name, async (t) => {
      const { port, host, run } = await make(t);
      await run(() => withFixture(port, host, (fixture) => body(t, fixture)));
    });
  }
}

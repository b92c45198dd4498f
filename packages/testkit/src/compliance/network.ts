import { NetworkError } from '@lockstep/kernel';
import type { Address, Connection, Listener, Network } from '@lockstep/kernel';
import type { Test } from 'tap';

import { startRecording, Recorder } from './recorder.ts';
import type { RecordedConnection } from './recorder.ts';
import { concatBytes, patternBytes, assertSameBytes } from './port-setup.ts';
import type { MakePortSetup, PortSetup } from './port-setup.ts';

export interface NetworkSetup extends PortSetup<Network> {
  /** A host name at which the port can listen and to which it can connect. */
  readonly host: string;
}

const connectMs = 10_000;

/** Together more than an operating system buffers for a peer that does not read. */
const manyChunks = 24;
const largeChunk = 1024 * 1024;

interface Fixture {
  readonly network: Network;
  readonly host: string;
  readonly listener: Listener;
  /** Opens a new connection and returns both ends. */
  pair(): Promise<{ readonly client: RecordedConnection; readonly server: RecordedConnection }>;
  /** Waits until data in transit has arrived, by exchanging some bytes over a separate connection. */
  settle(): Promise<void>;
}

export type NetworkTest = (t: Test, fixture: Fixture) => Promise<void>;

/** A queue of the connections that a listener accepts. */
class AcceptedConnections {
  readonly #connections: Connection[] = [];
  readonly #waiters: ((connection: Connection) => void)[] = [];

  take(connection: Connection): void {
    const waiter = this.#waiters.shift();
    if (waiter === undefined) this.#connections.push(connection);
    else waiter(connection);
  }

  next(): Promise<Connection> {
    const connection = this.#connections.shift();
    if (connection !== undefined) return Promise.resolve(connection);
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
    });
  }
}

export async function withFixture(
  network: Network,
  host: string,
  body: (fixture: Fixture) => Promise<void>,
): Promise<void> {
  const open: Connection[] = [];
  const accepted = new AcceptedConnections();
  const listener = await network.listen({ host, port: 0 }, (connection) => accepted.take(connection));
  const pair: Fixture['pair'] = async () => {
    const [client, server] = await Promise.all([
      network.connect(listener.address, connectMs).then(startRecording),
      accepted.next().then(startRecording),
    ]);
    open.push(client.connection, server.connection);
    return { client, server };
  };
  const echo = await network.listen({ host, port: 0 }, (connection) => {
    const end = startRecording(connection);
    end.recorder.onData = (chunk) => void connection.write(chunk);
    open.push(connection);
  });
  const probe = startRecording(await network.connect(echo.address, connectMs));
  open.push(probe.connection);
  const settle = async (): Promise<void> => {
    for (let i = 0; i < 5; i++) {
      const wanted = probe.recorder.receivedBytes + 1;
      probe.connection.write(patternBytes(1));
      await probe.recorder.until(() => probe.recorder.receivedBytes >= wanted);
    }
  };
  try {
    await body({ network, host, listener, pair, settle });
  } finally {
    for (const connection of open) connection.destroy();
    await listener.close();
    await echo.close();
  }
}

async function expectError(t: Test, work: Promise<unknown>, code: string): Promise<void> {
  const error = await work.then(
    () => null,
    (reason: unknown) => reason,
  );
  t.ok(error instanceof NetworkError, `a NetworkError, not ${String(error)}`);
  t.match(error, { code });
}

const opening: Readonly<Record<string, NetworkTest>> = {
  async 'port 0 selects a free port and returns it'(t, { network, host, listener }) {
    const other = await network.listen({ host, port: 0 }, () => {});
    t.ok(other.address.port > 0);
    t.not(other.address.port, listener.address.port);
    await other.close();
  },

  async 'a second listener on a port is refused until the first one has closed'(t, { network, host }) {
    const first = await network.listen({ host, port: 0 }, () => {});
    await expectError(
      t,
      network.listen(first.address, () => {}),
      'in-use',
    );
    await first.close();
    await first.close();
    const second = await network.listen(first.address, () => {});
    t.equal(second.address.port, first.address.port);
    await second.close();
  },

  async 'a connection to a port without a listener is refused'(t, { network, host }) {
    const gone = await network.listen({ host, port: 0 }, () => {});
    await gone.close();
    await expectError(t, network.connect(gone.address, connectMs), 'refused');
  },

  async 'a connect to an invalid port rejects instead of throwing'(t, { network, host }) {
    await t.rejects(network.connect({ host, port: 70_000 }, connectMs), NetworkError);
  },

  async 'both ends of a connection know both addresses'(t, { pair, listener }) {
    const { client, server } = await pair();
    const same = (one: Address, other: Address): boolean => t.same(one, other);
    same(client.connection.remote, server.connection.local);
    same(client.connection.local, server.connection.remote);
    t.equal(client.connection.remote.port, listener.address.port);
  },

  async 'a closed listener accepts no connections, and established ones stay open'(t, { network, pair, listener }) {
    const { client, server } = await pair();
    await listener.close();
    await expectError(t, network.connect(listener.address, connectMs), 'refused');
    client.connection.write(patternBytes(10));
    await server.recorder.until(() => server.recorder.receivedBytes === 10);
    assertSameBytes(t, server.recorder.received, patternBytes(10), 'bytes');
  },

  async 'data received before start is not lost'(t, { network, host, settle }) {
    const accepted = new AcceptedConnections();
    const late = await network.listen({ host, port: 0 }, (connection) => accepted.take(connection));
    const client = startRecording(await network.connect(late.address, connectMs));
    client.connection.write(patternBytes(1000));
    const connection = await accepted.next();
    await settle();
    const server = startRecording(connection);
    await server.recorder.until(() => server.recorder.receivedBytes === 1000);
    assertSameBytes(t, server.recorder.received, patternBytes(1000), 'bytes');
    client.connection.destroy();
    connection.destroy();
    await late.close();
  },
};

const flowing: Readonly<Record<string, NetworkTest>> = {
  async 'bytes arrive in order, in both directions'(t, { pair }) {
    const { client, server } = await pair();
    const there: Uint8Array[] = [];
    const back: Uint8Array[] = [];
    for (let i = 0; i < 200; i++) {
      there.push(patternBytes((i * 37) % 3000, i));
      back.push(patternBytes((i * 53) % 2000, i + 1));
    }
    there.forEach((chunk, i) => {
      client.connection.write(chunk);
      server.connection.write(back[i] as Uint8Array);
    });
    const [wantedThere, wantedBack] = [concatBytes(there), concatBytes(back)];
    await server.recorder.until(() => server.recorder.receivedBytes >= wantedThere.length);
    await client.recorder.until(() => client.recorder.receivedBytes >= wantedBack.length);
    assertSameBytes(t, server.recorder.received, wantedThere, 'data from client to server');
    assertSameBytes(t, client.recorder.received, wantedBack, 'data from server to client');
  },

  async 'the receiver can keep and change received bytes'(t, { pair }) {
    const { client, server } = await pair();
    server.recorder.onData = (chunk) => chunk.fill(0);
    const sent = patternBytes(5000);
    for (let i = 0; i < 20; i++) client.connection.write(sent);
    await server.recorder.until(() => server.recorder.receivedBytes === 100_000);
    assertSameBytes(t, sent, patternBytes(5000), 'the sender’s bytes');
  },

  async 'a writer gets back-pressure while the peer does not read, and drain when it does'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.connection.pause();
    let refusals = 0;
    for (let i = 0; i < manyChunks; i++) if (!client.connection.write(patternBytes(largeChunk, i))) refusals++;
    await settle();
    t.ok(refusals > 0, 'write reports a full buffer');
    t.ok(client.connection.bufferedBytes > 0);
    t.equal(client.recorder.drains, 0);
    t.equal(server.recorder.receivedBytes, 0, 'no data while paused');
    let bufferedAtDrain = -1;
    client.recorder.onDrain = () => {
      bufferedAtDrain = client.connection.bufferedBytes;
    };
    server.connection.resume();
    await client.recorder.until(() => client.recorder.drains === 1);
    t.equal(bufferedAtDrain, 0);
    await server.recorder.until(() => server.recorder.receivedBytes === manyChunks * largeChunk);
    const wanted = concatBytes(Array.from({ length: manyChunks }, (_, i) => patternBytes(largeChunk, i)));
    assertSameBytes(t, server.recorder.received, wanted, 'nothing lost');
    t.equal(client.connection.write(patternBytes(1)), true, 'there is capacity again');
  },

  async 'a connection that is paused in its data handler gets no data until it is resumed'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.recorder.onData = () => server.connection.pause();
    for (let i = 0; i < 100; i++) client.connection.write(patternBytes(10_000, i));
    await server.recorder.until(() => server.recorder.chunks.length === 1);
    await settle();
    t.equal(server.recorder.chunks.length, 1);
    server.recorder.onData = () => {};
    server.connection.resume();
    await server.recorder.until(() => server.recorder.receivedBytes === 1_000_000);
    t.ok(server.recorder.chunks.length > 1);
  },

  async 'corked writes are sent after the last uncork'(t, { pair, settle }) {
    const { client, server } = await pair();
    client.connection.cork();
    client.connection.write(patternBytes(10, 1));
    client.connection.cork();
    client.connection.write(patternBytes(20, 2));
    client.connection.uncork();
    await settle();
    t.equal(server.recorder.receivedBytes, 0);
    client.connection.write(new Uint8Array(0));
    client.connection.write(patternBytes(30, 3));
    client.connection.uncork();
    await server.recorder.until(() => server.recorder.receivedBytes === 60);
    assertSameBytes(
      t,
      server.recorder.received,
      concatBytes([patternBytes(10, 1), patternBytes(20, 2), patternBytes(30, 3)]),
      'bytes',
    );
  },
};

const closing: Readonly<Record<string, NetworkTest>> = {
  async 'one side can end and still receive'(t, { pair }) {
    const { client, server } = await pair();
    client.connection.write(patternBytes(largeChunk, 1));
    client.connection.end();
    let receivedAtEnd = -1;
    server.recorder.onEnd = () => {
      receivedAtEnd = server.recorder.receivedBytes;
    };
    await server.recorder.until(() => server.recorder.ends === 1);
    t.equal(receivedAtEnd, largeChunk, 'the end follows all written data');
    t.equal(client.recorder.closes.length, 0);
    server.connection.write(patternBytes(largeChunk, 2));
    await client.recorder.until(() => client.recorder.receivedBytes === largeChunk);
    t.equal(server.recorder.closes.length, 0);
    server.connection.end();
    await client.recorder.until(() => client.recorder.closes.length > 0);
    await server.recorder.until(() => server.recorder.closes.length > 0);
    t.same([client.recorder.ends, server.recorder.ends], [1, 1]);
    t.same([client.recorder.closes, server.recorder.closes], [[null], [null]], 'orderly close');
  },

  async 'a paused reader is notified of the end only after it has read everything'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.connection.pause();
    client.connection.write(patternBytes(10));
    client.connection.end();
    await settle();
    t.same([server.recorder.receivedBytes, server.recorder.ends], [0, 0]);
    server.connection.resume();
    await server.recorder.until(() => server.recorder.ends === 1);
    t.equal(server.recorder.receivedBytes, 10);
  },

  async 'a write after end does nothing'(t, { pair }) {
    const { client, server } = await pair();
    client.connection.write(patternBytes(10));
    client.connection.end();
    client.connection.end();
    client.connection.write(patternBytes(99));
    await server.recorder.until(() => server.recorder.ends === 1);
    t.equal(server.recorder.receivedBytes, 10);
    server.connection.end();
    await client.recorder.until(() => client.recorder.closes.length > 0);
    t.same(client.recorder.closes, [null]);
  },

  async 'destroy closes immediately and calls close once, and the peer is notified'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.recorder.onEnd = () => server.connection.end();
    client.connection.destroy();
    t.equal(client.recorder.closes.length, 0, 'not during the call');
    client.connection.destroy();
    await client.recorder.until(() => client.recorder.closes.length > 0);
    await server.recorder.until(() => server.recorder.closes.length > 0);
    client.connection.write(patternBytes(10));
    client.connection.cork();
    client.connection.uncork();
    client.connection.pause();
    client.connection.resume();
    client.connection.end();
    client.connection.destroy();
    server.connection.write(patternBytes(10));
    await settle();
    t.same(client.recorder.closes, [null]);
    t.equal(server.recorder.closes.length, 1);
    t.equal(client.connection.bufferedBytes, 0);
  },

  async 'a connection that is destroyed in its data handler gets no more data'(t, { pair }) {
    const { client, server } = await pair();
    server.recorder.onData = () => server.connection.destroy();
    for (let i = 0; i < 100; i++) client.connection.write(patternBytes(10_000, i));
    await server.recorder.until(() => server.recorder.closes.length > 0);
    t.equal(server.recorder.chunks.length, 1);
    t.same(server.recorder.closes, [null]);
  },

  async 'a connection that is destroyed in its data handler gets no buffered data'(t, { network, host, settle }) {
    const accepted = new AcceptedConnections();
    const late = await network.listen({ host, port: 0 }, (connection) => accepted.take(connection));
    const client = startRecording(await network.connect(late.address, connectMs));
    const connection = await accepted.next();
    for (let i = 0; i < 5; i++) {
      client.connection.write(patternBytes(1000));
      await settle();
    }
    const recorder = new Recorder();
    recorder.onData = () => connection.destroy();
    connection.start(recorder);
    await recorder.until(() => recorder.closes.length > 0);
    t.equal(recorder.chunks.length, 1);
    client.connection.destroy();
    await late.close();
  },

  async 'a connection is reset when it writes to a closed peer'(t, { pair, settle }) {
    const { client, server } = await pair();
    server.connection.destroy();
    while (client.recorder.closes.length === 0) {
      client.connection.write(patternBytes(1000));
      await settle();
    }
    t.match(client.recorder.closes, [{ code: 'reset' }]);
    t.equal(client.recorder.closes.length, 1);
  },
};

/** Tests that every `Network` implementation must pass, as far as a single host can run them. */
export function networkCompliance(t: Test, make: MakePortSetup<NetworkSetup>): void {
  for (const [name, body] of Object.entries({ ...opening, ...flowing, ...closing })) {
    t.test(name, async (t) => {
      const { port, host, run } = await make(t);
      await run(() => withFixture(port, host, (fixture) => body(t, fixture)));
    });
  }
}

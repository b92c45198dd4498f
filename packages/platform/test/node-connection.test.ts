import type { Connection } from '@lockstep/kernel';
import t from 'tap';

import { NodeNetwork } from '../src/node-network.ts';

const bytes = 8 * 1024 * 1024;

function quiet(data: (chunk: Uint8Array) => void): Parameters<Connection['start']>[0] {
  return { data, drain() {}, end() {}, close() {} };
}

interface Pair {
  readonly sender: Connection;
  readonly receiver: Connection;
  readonly close: () => Promise<void>;
}

async function connected(): Promise<Pair> {
  const network = new NodeNetwork();
  const { promise: accepted, resolve: accept } = Promise.withResolvers<Connection>();
  const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) => accept(connection));
  const sender = await network.connect(listener.address, 5000);
  return { sender, receiver: await accepted, close: () => listener.close() };
}

t.test('memory can be reused after the callback of its write without changing the data sent', async (t) => {
  const { sender, receiver, close } = await connected();
  sender.start(quiet(() => {}));
  const memory = new Uint8Array(bytes).fill(1);
  let taken = false;
  // More than the system accepts at once, so the callback waits until the other side reads.
  sender.write(memory, () => {
    taken = true;
    memory.fill(9);
  });
  await new Promise((resolve) => setImmediate(resolve));
  t.notOk(taken);
  let received = 0;
  let wrong = 0;
  await new Promise<void>((resolve) => {
    receiver.start(
      quiet((chunk) => {
        received += chunk.length;
        wrong += chunk.reduce((count, byte) => (byte === 1 ? count : count + 1), 0);
        if (received === bytes) resolve();
      }),
    );
  });
  t.equal(wrong, 0);
  t.ok(taken);
  sender.destroy();
  receiver.destroy();
  await close();
});

t.test('a port is found to be free or taken without listening at it', async (t) => {
  const network = new NodeNetwork();
  for (const host of ['127.0.0.1', '0.0.0.0', 'localhost']) {
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) => connection.destroy());
    const address = { host, port: listener.address.port };
    t.equal(await network.isFree(address), false, host);
    await listener.close();
    t.equal(await network.isFree(address), true, host);
    await t.resolves(network.listen(address, () => {}).then((again) => again.close()));
  }
});

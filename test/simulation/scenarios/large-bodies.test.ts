import type { Connection } from '@lockstep/kernel';
import type { BrokerNodeOptions } from '@lockstep/node';
import { FrameParser } from '@lockstep/stomp-server/codec';
import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';

const body = 'abcdefg'.repeat(20_000);
const counted = { 'content-length': String(body.length) };

/** The memory of each large piece that a node has written, by the node's name and `disk` or `socket`. */
class LargeWrites {
  readonly #written = new Map<string, ArrayBufferLike[]>();

  of(node: string, target: 'disk' | 'socket'): readonly ArrayBufferLike[] {
    return this.#written.get(`${node} ${target}`) ?? [];
  }

  readonly watch = (options: BrokerNodeOptions): BrokerNodeOptions => {
    const { node, disk, network } = options;
    const open = disk.open.bind(disk);
    disk.open = async (...args) => {
      const file = await open(...args);
      const write = file.write.bind(file);
      file.write = (chunks, position) => (this.#note(`${node} disk`, chunks), write(chunks, position));
      return file;
    };
    const watched = (connection: Connection): Connection => {
      const write = connection.write.bind(connection);
      connection.write = (chunk, taken) => (this.#note(`${node} socket`, [chunk]), write(chunk, taken));
      return connection;
    };
    return {
      ...options,
      network: {
        listen: (address, onConnection, tls) => network.listen(address, (one) => onConnection(watched(one)), tls),
        connect: async (...args) => watched(await network.connect(...args)),
      },
    };
  };

  #note(key: string, chunks: readonly Uint8Array[]): void {
    const large = chunks.filter(({ length }) => length >= body.length).map(({ buffer }) => buffer);
    this.#written.set(key, [...(this.#written.get(key) ?? []), ...large]);
  }
}

/** The memory of the body of each SEND that a node has parsed. */
const parsed: ArrayBufferLike[] = [];
const { next } = FrameParser.prototype;
t.teardown(() => Object.assign(FrameParser.prototype, { next }));
FrameParser.prototype.next = function (this: FrameParser) {
  const frame = next.call(this);
  if (frame?.command === 'SEND') parsed.push(frame.body.buffer);
  return frame;
};

const areAll = (pieces: readonly ArrayBufferLike[], memory: unknown): boolean[] => pieces.map((one) => one === memory);

t.test('the master writes a large body to its disk, slaves and consumer from where the parser put it', async (t) => {
  const writes = new LargeWrites();
  const sim = await ScriptedCluster.start(writes.watch);
  const [master, slave] = sim.nodes;
  const consumers = [await sim.subscribe(master, '/queue/a'), await sim.subscribe(slave, '/queue/b')];
  await sim.request(await sim.connect(master), 'SEND', { destination: '/queue/a,/queue/b', ...counted }, body);
  await sim.until('the messages', () => consumers.every(({ messages }) => messages.length > 0));
  await sim.pass(500);
  t.ok(consumers.every(({ bodies }) => bodies[0] === body));
  t.same(areAll(writes.of(master.name, 'disk'), parsed.at(-1)), [true]);
  t.same(areAll(writes.of(master.name, 'socket'), parsed.at(-1)), [true, true, true]);
  t.same(areAll(writes.of(slave.name, 'socket'), writes.of(slave.name, 'disk')[0]), [true], 'nor does a slave copy it');
});

t.test('a slave sends a large body to the master from where the parser put it', async (t) => {
  const writes = new LargeWrites();
  const sim = await ScriptedCluster.start(writes.watch);
  const [master, slave] = sim.nodes;
  await sim.request(await sim.connect(slave), 'SEND', { destination: '/queue/a', ...counted }, body);
  t.same(areAll(writes.of(slave.name, 'socket'), parsed.at(-1)), [true]);
  const consumer = await sim.subscribe(master, '/queue/a');
  await sim.until('the message', () => consumer.messages.length > 0);
  t.ok(consumer.bodies[0] === body);
});

t.test('a large body reaches the subscribers of a topic from where the parser put it', async (t) => {
  const writes = new LargeWrites();
  const sim = await ScriptedCluster.start(writes.watch);
  const [master] = sim.nodes;
  const subscriber = await sim.subscribe(master, '/topic/a');
  await sim.request(await sim.connect(master), 'SEND', { destination: '/topic/a', ...counted }, body);
  await sim.until('the message', () => subscriber.messages.length > 0);
  t.ok(subscriber.bodies[0] === body);
  t.same(areAll(writes.of(master.name, 'socket'), parsed.at(-1)), [true]);
});

t.test('a large body that a deposed master has put into its log reaches the next master unchanged', async (t) => {
  const sim = await ScriptedCluster.start();
  const [first] = sim.nodes;
  const producer = await sim.connect(first);
  for (const { name } of sim.nodes.slice(1)) sim.world.wires.cut(first.name, name);
  producer.send('SEND', { destination: '/queue/a', receipt: 'sent', ...counted }, body);
  await sim.until('the next master', () => ![first, undefined].includes(sim.cluster.leader));
  sim.world.wires.healAll();
  await sim.until('the RECEIPT', () => producer.hasReceipt('sent'));
  const consumer = await sim.subscribe(first, '/queue/a');
  await sim.pass(500);
  t.same(
    consumer.bodies.map((received) => received === body),
    [true],
  );
});

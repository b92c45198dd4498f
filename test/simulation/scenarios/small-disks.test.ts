/** Producers keep trying at three nodes whose disks have different sizes. */
import type { NodeId } from '@lockstep/kernel';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { fullDiskError } from '../run-seed.ts';
import { bodyText } from '../sim-client.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

const segmentBytes = 128 * 1024;
const destination = '/queue/backlog';

function start(seed: number): Promise<ScriptedCluster> {
  return ScriptedCluster.start(
    (options) => ({ ...options, journal: { ...options.journal, segmentBytes, snapshotBytes: segmentBytes } }),
    `small disks ${seed}`,
  );
}

/** Sends bursts of numbered messages, and keeps the numbers of the confirmed ones. */
class Producers {
  readonly confirmed = new Set<number>();
  readonly errors: string[] = [];
  readonly #sim: ScriptedCluster;
  #next = 0;

  constructor(sim: ScriptedCluster) {
    this.#sim = sim;
  }

  /** Returns whether the whole burst was confirmed. */
  async send(client: ScriptedClient, count: number, bodyBytes: number): Promise<boolean> {
    const numbers = Array.from({ length: count }, () => this.#next++);
    for (const number of numbers)
      client.send('SEND', { destination, receipt: String(number) }, String(number).padEnd(bodyBytes));
    const isConfirmed = (): boolean => client.hasReceipt(String(numbers.at(-1)));
    await this.#sim.until('the answers', () => client.error !== undefined || isConfirmed());
    for (const number of numbers) if (client.hasReceipt(String(number))) this.confirmed.add(number);
    if (client.error !== undefined) this.errors.push(client.error);
    client.stop();
    return isConfirmed();
  }
}

for (let seed = 1; seed <= (isShortRun ? 2 : 30); seed++) {
  t.test(`the two larger disks keep running, and a consumer drains the broker (seed ${seed})`, async (t) => {
    const sim = await start(seed);
    const random = sim.clients.random.fork('disks');
    const [master, ...slaves] = sim.nodes;
    // The master's own limits are far away in every other run.
    master.host.device.capacityBytes = (seed % 2 === 1 ? 100 : random.pick([20, 24, 40])) * segmentBytes;
    for (const { host } of slaves) host.device.capacityBytes = random.pick([16, 17, 20, 30]) * segmentBytes;
    const [smallest, ...larger] = sim.nodes.toSorted(
      (a, b) => a.host.device.capacityBytes - b.host.device.capacityBytes,
    );
    // Nobody restarts a node that its disk has stopped.
    for (const node of sim.nodes) node.diskFails = true;
    await sim.pass(3000);

    const producers = new Producers(sim);
    const bodyBytes = random.pick([4000, 16_000, 60_000]);
    for (let refusals = 0; refusals < 16;) {
      const count = random.pick([1, 10, Math.floor((5 * segmentBytes) / bodyBytes)]);
      if (await producers.send(await sim.connect(random.pick(larger)), count, bodyBytes)) {
        // The master's own limits are checked only once a second.
        if (seed % 2 === 0) await sim.pass(1000);
        continue;
      }
      // A master with a full disk hands over meanwhile.
      await sim.pass(1000);
      if (++refusals === 8) {
        void sim.cluster.leader?.node?.transfer(null);
        await sim.pass(1000);
      }
    }
    const unexpected = producers.errors.filter((error) => !fullDiskError.test(error));
    t.same(unexpected, []);
    const storedBytes = producers.confirmed.size * bodyBytes;
    const smallerBytes = larger[0]!.host.device.capacityBytes;
    t.ok(storedBytes > smallerBytes / 2, `${storedBytes} bytes are stored, whatever room ${smallest!.name} has`);

    const consumer = await sim.subscribe(random.pick(larger), destination);
    const got: number[] = [];
    while (got.length < producers.confirmed.size) {
      await sim.until('a message', () => consumer.messages.length > 0);
      const messages = consumer.messages;
      consumer.frames.length = 0;
      for (const message of messages) {
        got.push(Number(bodyText(message)));
        consumer.send('ACK', { id: message.header('ack')! });
      }
    }
    t.same(got, [...producers.confirmed]);
    await sim.pass(5000);
    t.ok(await producers.send(await sim.connect(random.pick(larger)), 1, bodyBytes), 'SENDs pass again');
    for (const { name, process } of larger) t.not(process, null, `${name} runs`);
  });
}

t.test('a worker that replaces each message by a smaller one goes on while the slaves are full', async (t) => {
  const sim = await start(0);
  const [master, ...slaves] = sim.nodes;
  for (const { host } of slaves) host.device.capacityBytes = 16 * segmentBytes;
  await sim.pass(3000);
  const producers = new Producers(sim);
  while (await producers.send(await sim.connect(master), 10, 8000));
  t.match(producers.errors, [/the disk is full on a slave that the majority needs/]);
  const worker = await sim.subscribe(master, destination);
  await sim.until('a job', () => worker.messages.length > 0);
  worker.send('BEGIN', { transaction: 't' });
  worker.send('ACK', { id: worker.messages[0]!.header('ack')!, transaction: 't' });
  worker.send('SEND', { destination, transaction: 't' }, 'result'.padEnd(7900));
  worker.send('COMMIT', { transaction: 't', receipt: 'swap' });
  await sim.until('the answer', () => worker.hasReceipt('swap') || worker.error !== undefined);
  t.equal(worker.error, undefined);
});

t.test('a paused slave is behind for itself and for the master, and can be removed', async (t) => {
  const sim = await start(0);
  const [master, , small] = sim.nodes;
  small.host.device.capacityBytes = 16 * segmentBytes;
  await sim.pass(3000);
  const producers = new Producers(sim);
  while (!small.node!.isBehind) t.ok(await producers.send(await sim.connect(master), 10, 8000));
  const { log } = master.node!;
  const behind = (): readonly string[] => log.status.members.filter(({ isBehind }) => isBehind).map(({ id }) => id);
  await sim.until('the master to know', () => behind().length > 0);
  t.same(behind(), [small.name]);
  void log.members.change({ remove: [small.name as NodeId] });
  await sim.until('the removal', () => log.status.members.length === 2);
  t.ok(await producers.send(await sim.connect(master), 1, 8000));
});

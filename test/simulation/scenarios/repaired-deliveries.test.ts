import { isDeepStrictEqual } from 'node:util';

import { repairDisk } from '@lockstep/cli/offline';
import { inspectCommand } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import { createRecoveryMachine } from '@lockstep/node';
import type { BrokerNodeOptions } from '@lockstep/node';
import { recordHeaderBytes, takeOver } from '@lockstep/raft-log/offline';
import type { ClientCommand } from '@lockstep/stomp-server/codec';
import { isShortRun, SimWorld } from '@lockstep/testkit';
import type { SimDevice, SimHost, SimProcess } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { survey } from '../networks/interventions.ts';
import { settingsOf } from '../networks/sim-broker.ts';
import { bodyText } from '../sim-client.ts';
import { SimCluster } from '../sim-cluster.ts';
import { ScriptedClient, scenario } from './scripted-cluster.ts';

type Headers = Readonly<Record<string, string>>;

const topic = '/topic/t';
const queues = ['held', 'acked', 'nacked', 'committed', 'earlier', 'idle'].map((name) => `/queue/${name}`);

/** A single-node broker on a simulated disk, with one client. */
class Bench {
  readonly world: SimWorld;
  /** Each delivery, as its body and whether it has `redelivered:true`. */
  readonly deliveries: (readonly [string, boolean])[] = [];
  readonly host: SimHost;
  #cluster!: SimCluster;
  #clients!: SimProcess;
  #client!: ScriptedClient;
  #receipts = 0;

  constructor(disk?: SimDevice) {
    // With the same seed, a process on the copied disk would draw the id of a process that the log already knows.
    this.world = new SimWorld(disk === undefined ? 'original' : 'copy');
    this.host = this.world.host('n1');
    if (disk !== undefined) this.host.replaceDisk(disk.crashClone(1));
  }

  async start(options = (plain: BrokerNodeOptions): BrokerNodeOptions => plain): Promise<void> {
    this.#cluster = new SimCluster(this.world, { ...scenario, nodes: ['n1'] }, { options }, null);
    const node = this.#cluster.nodes[0]!;
    this.#cluster.start(node);
    this.#clients = this.world.host('clients').start();
    this.#client = new ScriptedClient(this.#clients, this.#cluster, node, [['client-id', 'c']]);
    await this.#until('CONNECTED', () => this.#client.connections > 0);
  }

  async stop(how: 'killed' | 'cleanly'): Promise<void> {
    const member = this.#cluster.nodes[0]!;
    if (how === 'cleanly') await this.world.simulation.run(() => member.node!.stop());
    this.#cluster.kill(member);
    this.world.host('clients').kill(this.#clients);
    for (const frame of this.#client.messages)
      this.deliveries.push([bodyText(frame), frame.header('redelivered') === 'true']);
  }

  async request(command: ClientCommand, headers: Headers, body?: string): Promise<void> {
    const receipt = `r${++this.#receipts}`;
    this.#client.send(command, { ...headers, receipt }, body);
    await this.#until(`the RECEIPT of ${command}`, () => this.#client.hasReceipt(receipt));
  }

  send(destination: string, body: string): Promise<void> {
    return this.request('SEND', { destination }, body);
  }

  subscribe(destination: string): Promise<void> {
    const durable = destination === topic ? { 'activemq.subscriptionName': 's' } : {};
    return this.request('SUBSCRIBE', { id: destination, destination, ack: 'client-individual', ...durable });
  }

  /** Waits for a message, and returns the id for its ACK. */
  async receive(body: string): Promise<string> {
    await this.#until(body, () => this.#client.bodies.includes(body));
    return this.#client.messages.find((frame) => bodyText(frame) === body)!.header('ack')!;
  }

  /** Runs a command on the machine of the stopped node. */
  async offline<Result>(command: (process: SimProcess) => Promise<Result>): Promise<Result> {
    const process = this.host.start();
    const result = await this.world.simulation.run(() => command(process));
    this.host.kill(process);
    return result;
  }

  repair(): Promise<void> {
    return this.offline(async (process) => repairDisk(process.disk, await survey(process), async () => {}, process));
  }

  /** Runs the command, and returns the disks that a kill and a power failure leave before each of its changes. */
  async interrupt(
    command: (process: SimProcess) => Promise<unknown>,
  ): Promise<readonly (readonly [string, SimDevice])[]> {
    const { device } = this.host;
    const disks: [string, SimDevice][] = [];
    device.onOperation = (operation, path) => {
      if (['read', 'size', 'list', 'space', 'close'].includes(operation)) return;
      const name = `before ${operation} ${path} (${disks.length})`;
      if (operation !== 'open' || path.endsWith('.tmp')) disks.push([`killed ${name}`, device.crashClone(1)]);
      if (operation.startsWith('sync')) {
        for (const survival of [0, 0.5]) disks.push([`power failure ${name}`, device.crashClone(survival)]);
      }
    };
    await this.offline(command);
    device.onOperation = null;
    return disks;
  }

  /** Starts the node, and receives all waiting messages and a new one from each destination. */
  async drain(): Promise<{ readonly marked: readonly string[]; readonly unmarked: readonly string[] }> {
    await this.start();
    for (const destination of [...queues, topic]) {
      await this.subscribe(destination);
      await this.send(destination, `new ${destination}`);
      await this.receive(`new ${destination}`);
    }
    await this.stop('killed');
    const bodies = (isMarked: boolean): string[] =>
      this.deliveries.filter(([, has]) => has === isMarked).map(([body]) => body);
    return { marked: bodies(true), unmarked: bodies(false) };
  }

  async #until(what: string, isReached: () => boolean): Promise<void> {
    if (await this.world.simulation.runUntil(isReached, 20_000)) return;
    throw this.#cluster.failure ?? new Error(`waiting for ${what}: ${this.#client.error}`);
  }
}

/** Leaves a log with every kind of trace of a delivery. Only the message `idle` is never delivered. */
async function play(ending: 'killed' | 'cleanly'): Promise<Bench> {
  const bench = new Bench();
  await bench.start();
  for (const queue of queues) await bench.send(queue, queue.slice('/queue/'.length));
  await bench.subscribe('/queue/earlier');
  await bench.receive('earlier');
  await bench.stop('killed');

  await bench.start();
  for (const [body, command] of [
    ['acked', 'ACK'],
    ['nacked', 'NACK'],
  ] as const) {
    await bench.subscribe(`/queue/${body}`);
    await bench.request(command, { id: await bench.receive(body) });
    await bench.request('UNSUBSCRIBE', { id: `/queue/${body}` });
  }
  await bench.subscribe('/queue/committed');
  await bench.request('BEGIN', { transaction: 'x' });
  await bench.request('ACK', { transaction: 'x', id: await bench.receive('committed') });
  await bench.request('SEND', { transaction: 'x', destination: '/queue/replies' }, 'reply');
  await bench.request('COMMIT', { transaction: 'x' });
  await bench.request('UNSUBSCRIBE', { id: '/queue/committed' });
  for (const destination of ['/queue/held', topic]) {
    await bench.subscribe(destination);
    await bench.send(destination, `after the mark of ${destination}`);
    await bench.receive(`after the mark of ${destination}`);
  }
  await bench.send('/queue/other', 'last');
  await bench.stop(ending);
  return bench;
}

/** The records of the log, with the kinds of their commands. */
async function listRecords(bench: Bench) {
  const { records, paths } = (await bench.offline(survey)).survey;
  return Array.from({ length: records.count }, (_, row) => {
    const [path, offset] = [paths[records.file(row)]!, records.offset(row)];
    const payload = bench.host.device.contentOf(path).slice(offset + recordHeaderBytes, offset + records.length(row));
    const kind = inspectCommand(payload)?.kind;
    return { path, offset, payload, kind, name: `entry ${records.index(row)} (${kind})` };
  });
}

function sample<Item>(items: readonly Item[]): readonly Item[] {
  return isShortRun ? items.filter((_, i) => i % 13 === 2) : items;
}

function recover({ disk, clock, random }: SimProcess): Promise<string> {
  return takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock));
}

const original = await play('killed');
const records = await listRecords(original);
const delivered = new Set(original.deliveries.map(([body]) => body));

/** Returns the messages whose header `redelivered` is wrong, whichever record the repair has lost. */
function findWrong({ marked, unmarked }: Awaited<ReturnType<Bench['drain']>>): readonly string[] {
  return [...unmarked.filter((body) => delivered.has(body)), ...marked.filter((body) => body.startsWith('new'))];
}

async function repairFlipped(path: string, offset: number, mask: number): ReturnType<Bench['drain']> {
  const bench = new Bench(original.host.device);
  bench.host.device.rot(path, offset, mask);
  await bench.repair();
  return bench.drain();
}

t.test('whichever entry is lost, repeated deliveries are marked, and new messages are not', async (t) => {
  // Damage in the last write counts as a torn tail.
  for (const { path, offset, name } of sample(records.slice(0, -1)))
    t.same(findWrong(await repairFlipped(path, offset + recordHeaderBytes, 1)), [], name);
});

t.test('the loss of a message marks no other one', async (t) => {
  const messages = records.slice(0, -1).filter(({ kind }) => kind === 'message');
  t.equal(messages.length, 8);
  for (const { path, offset, payload, name } of sample(messages)) {
    const result = await repairFlipped(path, offset + recordHeaderBytes + payload.length - 1, 1);
    t.same([findWrong(result), result.marked.includes('idle')], [[], false], name);
  }
});

t.test('an unreadable entry counts as a message if a later one settles it', async (t) => {
  const { path, offset } = records.filter(({ kind }) => kind === 'message')[queues.indexOf('/queue/acked')]!;
  t.ok((await repairFlipped(path, offset + recordHeaderBytes, 1)).unmarked.includes('idle'));
});

t.test('a transaction that has lost its message marks what it has acknowledged', async (t) => {
  const { path, offset, payload } = records.find(({ kind }) => kind === 'part')!;
  const { marked } = await repairFlipped(path, offset + recordHeaderBytes + payload.length - 1, 1);
  t.ok(marked.includes('committed'));
});

t.test('a mark does not pass for a message when a flipped bit gives it that type', async (t) => {
  const [markType, messageType] = [10, 2];
  const { path, offset } = records.findLast(({ payload }) => payload[1] === markType)!;
  t.same(findWrong(await repairFlipped(path, offset + recordHeaderBytes + 1, markType ^ messageType)), []);
});

t.test('wherever the log has lost its end, repeated deliveries are marked', async (t) => {
  const stopped = await play('cleanly');
  for (const { path, offset, name } of sample(await listRecords(stopped))) {
    const bench = new Bench(stopped.host.device);
    await bench.offline(async ({ disk }) => {
      const file = await disk.open(path, 'update');
      await file.truncate(offset);
      await file.close();
    });
    await bench.repair();
    t.same(findWrong(await bench.drain()), [], name);
  }
});

t.test('`recover` marks the messages of durable subscriptions', async (t) => {
  const bench = new Bench();
  await bench.start();
  await bench.subscribe(topic);
  await bench.stop('cleanly');
  await bench.start();
  await bench.send(topic, 'waiting');
  await bench.stop('killed');
  await bench.offline(recover);
  t.same((await bench.drain()).marked, ['waiting']);
});

/** Adds a stream and a link to the original log, and stops cleanly. */
async function addStreamAndLink(): Promise<Bench> {
  const plan = { name: 'l', from: 'a', to: 'b', duplex: true, include: [], inFlightMax: 1, preferLocal: true };
  const settings = [settingsOf(plan, { brokers: new Map([['b', { ...scenario, nodes: ['clients'] }]]) })];
  const bench = new Bench(original.host.device);
  await bench.start((plain) => ({ ...plain, links: { settings } }));
  await bench.request('SEND', { destination: '/queue/stream', 'x-queue-type': 'stream' }, 'streamed');
  await bench.send('/queue/other', 'final');
  await bench.stop('cleanly');
  return bench;
}

/** Everything that a repair or `recover` must achieve. */
async function describeResult(process: SimProcess) {
  const { survey: found, state, damages } = await survey(process);
  const { replica, status } = state.broker;
  const { queues: all, links, messages } = replica.state;
  const { records: ofStreams, isEndLost } = messages.streams;
  const waiting = [...replica.messages()].map(({ destination, position }) => {
    const queue = all.get(destination)!;
    return `${position} ${queue.list.find(position) ? queue.foundCounts : 'unlisted'}`;
  });
  return {
    damages: damages.filter(({ kind }) => kind !== 'torn').map(({ detail }) => detail),
    waiting,
    counts: [...all.keys()].toSorted().map((queue) => status.accountOf(queue)),
    hasJumped: found.log.lastIndex > 1e9,
    hasGap: isEndLost || ofStreams.shared.lost > 0 || ofStreams.capture().holes.length > 0,
    incarnation: links.self.incarnation,
    members: found.members,
  };
}

/** Repeats the command after each interruption, and compares the result and the report with those of a single run. */
async function checkInterruptions(t: Test, bench: Bench, command: (process: SimProcess) => Promise<unknown>) {
  const { incarnation: former } = await bench.offline(describeResult);
  const describe = async (one: Bench) => {
    const result = await one.offline(describeResult);
    return { ...result, incarnation: result.incarnation > former };
  };
  let report: unknown;
  const disks = await bench.interrupt(async (process) => (report = await command(process)));
  const expected = await describe(bench);
  t.same([expected.damages, expected.incarnation], [[], true]);
  const wrong = [];
  for (const [name, disk] of isShortRun ? disks.filter((_, i) => i % 4 === 0) : disks) {
    const repeated = new Bench(disk);
    // A repeated command returns null if it finds nothing to do. That is right only if the interruption came after the
    // command had written its report.
    const again = (await repeated.offline(command)) ?? (/repair.json|syncDirectory \./.test(name) ? report : null);
    if (!isDeepStrictEqual([await describe(repeated), again], [expected, report])) wrong.push(name);
  }
  t.same(wrong, [], `${disks.length} interruptions`);
  return expected;
}

/** Returns what `repair` reports. */
async function repairAndReport(process: SimProcess): Promise<unknown> {
  const found = await survey(process);
  if (found.damages.every(({ kind }) => kind === 'torn')) return null;
  let report: unknown = null;
  await repairDisk(
    process.disk,
    found,
    async () => {},
    process,
    async ({ damages, abandoned, lossText }) => {
      report = { damages, abandoned, lossText };
    },
  );
  return report;
}

const linked = await addStreamAndLink();

t.test('wherever a repair is interrupted, the next one has the same result and report', async (t) => {
  await t.test('a lost mark and a lost message', async (t) => {
    const bench = new Bench(linked.host.device);
    const mark = records.findLast(({ payload }) => payload[1] === 10)!;
    const message = records.findLast(({ kind }) => kind === 'message')!;
    for (const { path, offset, payload } of [mark, message])
      bench.host.device.rot(path, offset + recordHeaderBytes + payload.length - 1);
    const { counts } = await checkInterruptions(t, bench, repairAndReport);
    t.equal(counts.filter((one) => one?.left.lost === 1).length, 1);
    t.same(findWrong(await bench.drain()), []);
  });

  await t.test('a lost end', async (t) => {
    const bench = new Bench(linked.host.device);
    const { path, offset } = (await listRecords(bench)).findLast(({ kind }) => kind === 'message')!;
    await bench.offline(async ({ disk }) => {
      const file = await disk.open(path, 'update');
      await file.truncate(offset);
      await file.sync();
      await file.close();
    });
    t.ok((await checkInterruptions(t, bench, repairAndReport)).hasGap);
  });

  await t.test('a damaged file of the record store', async (t) => {
    const bench = new Bench(linked.host.device);
    await bench.offline(recover);
    const { path } = (await bench.offline(survey)).survey.stored[0]!;
    bench.host.device.rot(path, Buffer.from(bench.host.device.contentOf(path)).indexOf('final'));
    await checkInterruptions(t, bench, repairAndReport);
  });
});

t.test('wherever `recover` is interrupted, the next one has the same result', async (t) => {
  await checkInterruptions(t, new Bench(linked.host.device), async (process) => {
    const { damages } = (await survey(process)).survey;
    // The command refuses damaged data.
    return damages.every(({ kind }) => kind === 'torn') && (await recover(process)) !== '';
  });
});

t.test('no node starts after an interrupted repair, whose damaged plan marks all messages', async (t) => {
  const bench = new Bench(original.host.device);
  const { path, offset, payload } = records.find(({ kind }) => kind === 'message')!;
  bench.host.device.rot(path, offset + recordHeaderBytes + payload.length - 1);
  const [, disk] = (await bench.interrupt(repairAndReport)).find(([name]) => name.includes('remove repair.json ('))!;
  await t.rejects(new Bench(disk).start(), /interrupted: finish it with "lockstep repair --yes"/);
  const repeated = new Bench(disk);
  repeated.host.device.rot('repair.json', 50);
  t.match(await repeated.offline(repairAndReport), { lossText: /losses of the interrupted repair are unknown/ });
  t.ok((await repeated.drain()).marked.includes('idle'));
});

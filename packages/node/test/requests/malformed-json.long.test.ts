/** Whole nodes get damaged requests and replies. A rejection that nothing handles, which ends a node, fails the test. */
import { encodeText, isObject, silentLogger } from '@lockstep/kernel';
import type { BrokerId, NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { BrokerNode } from '../../src/assembly/broker-node.ts';
import { encodeRows, encodeSample, noFigures } from '../../src/history/sample.ts';
import { wireSamples } from './wire-samples.ts';

t.setTimeout(600_000);

const mebibyte = 1024 * 1024;
const oddValues = [undefined, null, true, -1, 0, 0.5, 1e300, '', '(', '/topic/t', 'x'.repeat(70_000), [], [null], {}];

/** The value with each of its parts replaced by each odd value. */
function* damage(json: unknown): Generator {
  yield* oddValues;
  if (Array.isArray(json)) {
    for (const [i, item] of json.entries()) for (const odd of damage(item)) yield json.with(i, odd ?? null);
  } else if (isObject(json)) {
    for (const [key, value] of Object.entries(json)) for (const odd of damage(value)) yield { ...json, [key]: odd };
  }
}

/** A master and a slave. */
class Cluster {
  readonly world = new SimWorld('malformed');
  readonly failures: Error[] = [];
  readonly #nodes: BrokerNode[] = [];

  static async start(): Promise<Cluster> {
    const cluster = new Cluster();
    await cluster.run(() => Promise.all(['a', 'b'].map((name) => cluster.#startNode(name))));
    await cluster.world.simulation.runUntil(() => cluster.#nodes.every((node) => node.readiness().ready));
    await cluster.pass(3000);
    return cluster;
  }

  get master(): BrokerNode {
    return this.#nodes.find(({ log }) => log.leading)!;
  }

  get slave(): BrokerNode {
    return this.#nodes.find(({ log }) => !log.leading)!;
  }

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.world.simulation.run(work);
  }

  pass(ms: number): Promise<void> {
    return this.run(() => this.world.simulation.sleep(ms));
  }

  /** Sends a message that the selector of the samples selects. */
  async send(): Promise<boolean> {
    const message = { destination: '/queue/q', headers: [['n', '1']] as const, body: encodeText('x') };
    return (await this.run(() => this.slave.services.publisher.publish(message, { host: 'c', port: 1 }))).done;
  }

  async #startNode(name: string): Promise<void> {
    const { clock, random, disk, network } = this.world.host(name).start();
    const node = await BrokerNode.start({
      broker: 'test' as BrokerId,
      node: name as NodeId,
      version: '0.0.0',
      hostName: name,
      clock,
      random,
      disk,
      network,
      log: silentLogger,
      listeners: [],
      slaveClients: 'serve',
      alarms: { finders: [] },
      cluster: {
        members: ['a', 'b'].map((id) => ({ id: id as NodeId, address: { host: id, port: 1 } })),
        listen: { host: name, port: 1 },
        secret: null,
        refusedMeansDead: true,
        electionMs: 2000,
        heartbeatMs: 500,
        leaseMs: 10_000,
        masterWaitMs: 10_000,
      },
      journal: {
        fsync: 'always',
        segmentBytes: 8 * mebibyte,
        snapshotBytes: 64 * mebibyte,
        softLimitBytes: null,
        hardLimitBytes: null,
        cacheBytes: mebibyte,
      },
      limits: {
        headerBytes: 1024,
        headers: 10,
        bodyBytes: mebibyte,
        halfSentBytes: 8 * mebibyte,
        indexBytes: mebibyte,
        connections: 10,
        subscriptions: 10,
        transactions: 10,
        transactionFrames: 10,
        transactionBytes: mebibyte,
        connectMs: 10_000,
        sendWaitMs: 10_000,
        parkedBytes: mebibyte,
        transactionAgeMs: 0,
        topicBacklogBytes: mebibyte,
      },
    });
    node.onFailure((error) => this.failures.push(error));
    this.#nodes.push(node);
  }
}

t.test('no request ends a node', async (t) => {
  const cluster = await Cluster.start();
  const { questions } = cluster.slave.log.members;
  const master = cluster.master.status().node;
  const orders = ['purge', 'retry', 'pause', 'resume', 'delete'].map((type) => ({
    to: 'master',
    request: JSON.stringify({ care: { order: { type, queue: '/queue/q', forced: true }, cursor: null } }),
  }));
  for (const { to, request } of [...Object.values(wireSamples), ...orders]) {
    await cluster.send();
    const ask = (json: unknown): ReturnType<typeof questions.ask> =>
      cluster.run(() => (to === 'master' ? questions.askLeader(json) : questions.ask(master, json, 60_000)));
    for (const json of damage(JSON.parse(request))) await ask(json);
    // These nodes have no access control.
    const getsDeliveries = !/users/i.test(request.slice(0, 12));
    t.equal(typeof (await ask(JSON.parse(request))) === 'object', getsDeliveries, request.slice(0, 60));
  }
  t.ok(await cluster.send(), 'the broker still works');
  t.same(cluster.failures, []);
});

const query = wireSamples.listQueues.args[0];
const [revision] = wireSamples.addSettings.args;

/** What makes a node send each request and use the reply. */
const uses: Partial<Record<keyof typeof wireSamples, (services: BrokerNode['services']) => Promise<unknown>>> = {
  changeQueue: ({ queueAdmin }) => queueAdmin.carryOut(wireSamples.changeQueue.args[0].order),
  browseQueue: ({ queueAdmin }) => queueAdmin.page(...wireSamples.browseQueue.args),
  describeQueue: ({ queueAdmin }) => queueAdmin.queue('/queue/q'),
  listQueues: ({ queueAdmin }) => queueAdmin.list(query),
  removeJob: ({ schedules }) => schedules.remove('1'),
  listConnections: ({ clients }) => clients.list('connections', { ...query, search: 'b' }),
  listSubscriptions: ({ clients }) => clients.list('subscriptions', { ...query, search: 'b' }),
  listTopics: ({ clients }) => clients.list('topics', query),
  closeConnection: ({ clients }) => clients.forgetLogins(null),
  appliedPosition: ({ backups }) => backups.begin(),
  readSettings: ({ settings }) => settings.read(null),
  settingsHistory: ({ settings }) => settings.history(),
  addSettings: ({ settings }) => settings.add(revision),
  checkSettings: ({ settings }) => settings.check('{}'),
  previewSettings: ({ effects }) => effects.find('{}', [[], []]),
  forecastLosses: ({ effects }) => effects.find('{}', [[], []]),
  listLinks: ({ links }) => links.list(),
  commandLink: ({ links }) => links.execute({ type: 'pause', link: 'hub' }),
  listBacklogs: ({ backlogs }) => backlogs.list(),
  discardBacklog: ({ backlogs }) => backlogs.discard('lyon'),
  discardOversized: ({ backlogs }) => backlogs.discardOversized('lyon'),
  explain: ({ explainer }) => explainer.explain('q'),
  alarms: ({ alarms }) => alarms.list(),
  figures: ({ overview }) => overview.versions(),
  topicDrops: ({ topicDrops }) => topicDrops.list(),
  clocks: ({ clocks }) => clocks.list(),
  setTime: ({ clocks }) => clocks.set({ force: false }),
};

t.test('no reply ends a node or makes a service fail', async (t) => {
  const cluster = await Cluster.start();
  const { master, slave } = cluster;
  let reply: unknown = null;
  master.log.members.questions.onQuestion(async () => reply);
  slave.services.events.subscribe(() => {});
  for (const [name, use] of Object.entries(uses)) {
    const replies = [...damage(JSON.parse(wireSamples[name as keyof typeof uses].reply))];
    const useAll = async (): Promise<void> => {
      for (reply of replies) await use(slave.services);
    };
    await t.resolves(cluster.run(useAll), name);
  }
  t.same(cluster.failures, []);
});

t.test('the master explains a topic whatever a slave reports about its clients', async (t) => {
  const cluster = await Cluster.start();
  const { master, slave } = cluster;
  const byMaster = new Set<boolean | undefined>();
  for (const reply of damage(JSON.parse(wireSamples.clientsView.reply))) {
    slave.log.members.questions.onQuestion(async () => reply);
    byMaster.add((await cluster.run(() => master.explain('/topic/t')))?.confirmed);
  }
  t.same([...byMaster], [true]);
});

t.test('a slave ignores samples of the history that have a valid checksum and impossible contents', async (t) => {
  const cluster = await Cluster.start();
  const { master, slave } = cluster;
  const rowOf = (key: number): DataView => {
    const steps = encodeRows(new Map([[key, noFigures]]));
    for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
  };
  for (const [rows, spanMs] of [
    [new DataView(new ArrayBuffer(9)), 1],
    [rowOf(NaN), 1],
    [rowOf(0), NaN],
  ] as const) {
    // The oldest of these are merged.
    const samples = [1, 2, 3, 1e9].map((fromMs) => ({ fromMs, toMs: fromMs + spanMs, isComplete: true, rows }));
    master.log.members.questions.onQuestion(async () => samples.map((one) => encodeSample(one).toString('base64')));
    await cluster.pass(12_000);
    t.same(slave.services.history.ofBroker(Infinity), []);
  }
});

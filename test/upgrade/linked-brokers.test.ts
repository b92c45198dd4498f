import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import type { Act } from '../chaos/conductor.ts';
import { startNetwork } from '../chaos/systems/network.ts';
import type { NetworkSystem } from '../chaos/systems/network.ts';
import { testScenario } from '../chaos/testing.ts';
import { Network } from '../federation/network.ts';
import { alarmOf, bodiesOf, cut, numbered, send, subscribe, subscribeFor } from '../federation/outage-steps.ts';
import type { Launch } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased, isBefore, newestRelease, testedReleases } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const today = {};
/** The messages in each direction during each upgrade, and before and after it. */
const count = isShortRun ? 80 : 200;

function upgrades({ network, places }: NetworkSystem, order: readonly string[]): Act {
  return {
    workload: (clients) => {
      for (const [i, to] of places.entries()) {
        const queue = { destination: `/queue/to-${to.node}`, channel: to.node };
        clients.consume({ name: to.node, ...queue }, clients.at(to));
        clients.produce({ name: `to.${to.node}`, ...queue, paceMs: 0, isUnique: true }, clients.at(places[1 - i]!));
      }
    },
    faults: async (run) => {
      const hasArrived = (channel: string, from: number): boolean =>
        run.history.events.slice(from).some((event) => event.type === 'delivered' && event.channel === channel);
      const pass = async (): Promise<void> => {
        const from = run.history.events.length;
        run.clients.send(count);
        await until('messages in both directions', () => places.every(({ node }) => hasArrived(node, from)));
      };
      await pass();
      for (const name of order) {
        const broker = network.broker(name);
        const [node] = broker.nodes;
        node!.launch = today;
        await run.fault('upgrade', `upgrade of ${name}`, async () => broker.kill(node!, 'SIGTERM'), count);
        broker.revive(node!);
        await pass();
      }
    },
  };
}

/** Upgrades the broker that dials the link first, or the other one. */
async function upgradeInTurn(t: Test, launch: Launch, order: readonly string[]): Promise<void> {
  const plan = [
    { name: 'paris', launch },
    { name: 'rome', launch, links: ['paris'] },
  ];
  await testScenario(t, {
    name: 'upgrade',
    start: async () => startNetwork(plan),
    acts: (system) => [upgrades(system, order)],
  });
}

const orders = [
  ['paris', 'rome'],
  ['rome', 'paris'],
];

for (const [i, version] of testedReleases.filter((one) => !isBefore(one, '0.9.0')).entries()) {
  const build = await buildReleased(version);
  // Each release is tested with one order of upgrades, and the orders alternate. In a full run, the newest release is
  // tested with both.
  for (const order of version === newestRelease && !isShortRun ? orders : [orders[i % orders.length]!])
    t.test(
      `linked brokers of ${version} deliver each message once while ${order.join(', then ')} are upgraded`,
      async (t) => upgradeInTurn(t, { build }, order),
    );
}

async function upgrade(network: Network, name: string, launch: Launch = today): Promise<void> {
  const broker = network.broker(name);
  const node = broker.nodes[0]!;
  await broker.kill(node, 'SIGTERM');
  node.launch = launch;
  broker.revive(node);
  await broker.settled();
}

interface OlderHub {
  readonly version: ReleasedVersion;
  /** The version that founds the broker, whose feature level it then holds. A new broker ignores a hold. */
  readonly founder?: ReleasedVersion;
  readonly level: number;
  /** The brokers whose subscribers learn of a message that Paris has dropped. */
  readonly told: readonly string[];
}

const olderHubs: readonly OlderHub[] = [
  { version: '0.11.0', level: 11, told: ['hub', 'rome'] },
  { version: '0.11.0', founder: '0.10.0', level: 10, told: ['rome'] },
  { version: '0.10.0', level: 10, told: [] },
];

/** Starts today's brokers Paris and Rome, which link to the hub. */
async function startAround(t: Test, { version, founder, level }: OlderHub): Promise<Network> {
  const network = await Network.start([
    { name: 'hub', launch: { build: await buildReleased(founder ?? version) } },
    { name: 'paris', links: ['hub'] },
    { name: 'rome', links: ['hub'] },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const hub = network.broker('hub');
  if (founder !== undefined) {
    const variables = { LOCKSTEP_HOLD_FEATURE_LEVEL: 'true' };
    await upgrade(network, 'hub', { build: await buildReleased(version), variables });
  }
  // Version 0.10.0 does not report its level.
  await until(`level ${level}`, async () => {
    const status = await hub.status(hub.nodes[0]!);
    return status?.version === version && (status.featureLevel?.inUse ?? 10) === level;
  });
  return network;
}

for (const older of olderHubs.slice(0, isShortRun ? 1 : undefined))
  t.test(`messages and gaps pass a hub of ${older.version} at level ${older.level}`, async (t) => {
    const network = await startAround(t, older);
    await subscribeFor(network, 'paris', '/topic/back', ['hub', 'rome']).then((client) => client.drop());
    const producer = await RawClient.connected(network.port('paris'));
    const publish = (body: string): void => producer.say(`SEND\ndestination:/topic/t\npersistent:false\n\n${body}\0`);
    const names = ['hub', 'rome'];
    const subscribers = await Promise.all(names.map(async (name) => RawClient.connected(network.port(name))));
    for (const one of subscribers) one.say('SUBSCRIBE\nid:1\ndestination:/topic/t\n\n\0');
    await until('the subscribers to be known', () => {
      publish('probe');
      return subscribers.every((one) => one.count('MESSAGE') > 0);
    });

    const heal = await cut(network, 'paris', 'hub');
    publish('dropped');
    const sent = numbered('m', 20);
    await send(network.port('paris'), '/topic/t', sent);
    await send(network.port('rome'), '/topic/back', sent);
    heal();
    const readers = [...subscribers, await subscribe(network.port('paris'), '/topic/back')];
    await until('the stored messages', () => readers.every((one) => bodiesOf(one).length >= sent.length));
    t.same(readers.map(bodiesOf), [sent, sent, sent]);
    const told = names.filter((_, i) => subscribers[i]!.frames.some(({ headers }) => headers['gap'] === 'true'));
    t.same(told, older.told);
    const hub = network.broker('hub');
    t.notMatch(hub.log(hub.nodes[0]!), /protocol|can't be read|cannot be read/);
  });

// The hello of 0.8.0 lacks only one ability. Version 0.5.0 stores its backlog in another form.
const refused = [
  ['0.8.0', 'paris', 'rome'],
  ['0.5.0', 'rome', 'paris'],
] as const;

for (const [version, first, second] of refused.slice(0, isShortRun ? 1 : undefined))
  t.test(`${first} refuses ${second} while that runs ${version}, and the backlogs of both wait`, async (t) => {
    const launch = { build: await buildReleased(version) };
    const network = await Network.start([
      { name: 'paris', launch },
      { name: 'rome', launch, links: ['paris'] },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    await subscribeFor(network, first, `/topic/to-${first}`, [second]);
    await subscribeFor(network, second, `/topic/to-${second}`, [first]);

    await upgrade(network, first);
    const { reason, remedy } = await alarmOf(network, first, 'link-down');
    t.match(reason, 'runs a version before 0.9.0');
    t.match(remedy, `upgrade broker ${second}`);
    await until('the old broker to learn the reason', async () =>
      (await network.links(second)).some(({ lastError }) => lastError?.reason.includes('upgrade the older broker')),
    );
    const sent = numbered('m', 50);
    await send(network.port(first), `/topic/to-${second}`, sent);
    await send(network.port(second), `/topic/to-${first}`, sent);
    t.equal(await network.depth(first, `/forward/${second}`), sent.length);

    await upgrade(network, second);
    const readers = await Promise.all(
      [first, second].map(async (at) => subscribe(network.port(at), `/topic/to-${at}`)),
    );
    await until('both backlogs', () => readers.every((one) => bodiesOf(one).length >= sent.length));
    t.same(readers.map(bodiesOf), [sent, sent]);
  });

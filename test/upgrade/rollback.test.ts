/** Follows the steps of "Roll back" in docs/operate/upgrades.md, from the production guide's broker to a released version. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { MembersAnswer } from '@lockstep/node';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';
import { parse } from 'yaml';

import { Guide } from '../harness/guide.ts';
import { commandsIn, printedBlock } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { spawnProgram } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { access } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';
import { furtherSettings, passcode, RollbackData } from './rollback-data.ts';

t.setTimeout(0);

type Document = Readonly<Record<string, object>>;

/** The hash of `passcode`. */
const { password } = access.users[0] as { readonly password: string };
/** Step 6 of the production guide makes these users and permissions. */
const guideSettings = {
  users: [
    { name: 'ann', password, groups: ['ops'] },
    { name: 'shop', password, groups: ['shop'] },
  ],
  permissions: [
    { host: 'team', match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
    { match: '/queue/orders.>', read: ['shop', 'ops'], write: ['shop', 'ops'], admin: ['ops'] },
    { match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
  ],
};
const strictPolicy = { match: '/queue/in-order', strictGroupOrder: true, rateLimit: 100, maxUnacknowledged: 3 };

/** The three machines of the production guide. Each has its own data directory, file and installed version. */
class Machines {
  readonly cluster: ProcessCluster;

  constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
  }

  static async start(t: Test): Promise<Machines> {
    const cluster = await ProcessCluster.prepare({ secured: true, login: `root:${passcode}`, age: null });
    t.teardown(() => cluster.stop(!t.passing()));
    t.comment(`logs in ${cluster.directory} if this fails`);
    const guide = parse(
      printedBlock('start/production-cluster', 'broker: shop').replace('scrypt$…', () => password),
    ) as Document;
    const members = Object.fromEntries(
      cluster.nodes.map(({ id, peerPort }) => [id, `${cluster.hostOf(id)}:${peerPort}`]),
    );
    for (const node of cluster.nodes) {
      // Only names, addresses, paths and timeouts differ from the guide.
      const own = parse(readFileSync(`${node.data}.yaml`, 'utf8')) as Document;
      const file = {
        ...guide,
        broker: 'test',
        data: node.data,
        tls: own['tls'],
        listeners: own['listeners'],
        admin: { ...guide['admin'], ...own['admin'] },
        cluster: { ...own['cluster'], listen: `127.0.0.1:${node.peerPort}`, members },
      };
      writeFileSync(`${node.data}.yaml`, JSON.stringify(file));
      cluster.revive(node);
    }
    await cluster.settled();
    return new Machines(cluster);
  }

  async applySettings(...policies: readonly object[]): Promise<void> {
    const destinations = [...furtherSettings.destinations, ...policies];
    const file = join(this.cluster.directory, 'settings.yaml');
    writeFileSync(file, JSON.stringify({ ...guideSettings, ...furtherSettings, destinations }));
    await this.require(this.cluster.nodes[0]!, `lockstep settings apply ${file} --yes`);
  }

  /** Runs a command of `lockstep` with the version that the machine has, and with the variables of the guide. */
  async lockstep(node: ProcessNode, command: string): Promise<Ended> {
    const { secured } = this.cluster;
    const variables = {
      LOCKSTEP_ADMIN_URL: `${secured === null ? 'http' : 'https'}://127.0.0.1:${node.adminPort}`,
      ...(secured && { NODE_EXTRA_CA_CERTS: secured.caFile }),
      LOCKSTEP_LOGIN: 'root',
      LOCKSTEP_PASSCODE: passcode,
    };
    const child = spawnProgram(this.#wordsOf(node, command).slice(1), { ...node.launch, variables });
    const ended = new Promise<number | null>((resolve) => void child.once('close', resolve));
    const [stdout, stderr, code] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
    return { code, stdout, stderr };
  }

  async require(node: ProcessNode, command: string): Promise<string> {
    const { code, stdout, stderr } = await this.lockstep(node, command);
    if (code !== 0) throw new Error(`${command}: ${stderr}`);
    return stdout;
  }

  /** Does on one machine what a line of the page says. `old`: the program in the old version's package. */
  async follow(node: ProcessNode, command: string, old: string): Promise<void> {
    const [program, ...args] = this.#wordsOf(node, command);
    if (program === 'lockstep') await this.require(node, command);
    else if (program === 'mv') renameSync(args[0]!, args[1]!);
    else if (command === 'npm install --global ./lockstep-OLD_VERSION.tgz') node.launch = { build: old };
    else if (command === 'systemctl stop lockstep@b') await this.cluster.kill(node, 'SIGTERM');
    else if (command === 'systemctl start lockstep@b') this.cluster.revive(node);
    else throw new Error(`the test does not know this command: ${command}`);
  }

  #wordsOf({ id, data }: ProcessNode, command: string): readonly string[] {
    return command
      .replaceAll('/var/lib/lockstep', data)
      .replace('rollback.jsonl', `${data}-rollback.jsonl`)
      .replace('--node b', `--node ${id}`)
      .split(' ');
  }
}

/** Follows the page's numbered steps in order, each on the machines that it names. */
async function rollBack(machines: Machines, old: string, standby: readonly ProcessNode[] = []): Promise<void> {
  const { cluster } = machines;
  const page = readFileSync(new URL('../../docs/operate/upgrades.md', import.meta.url), 'utf8');
  const section = page.slice(page.indexOf('## Roll back'), page.indexOf('## Feature levels'));
  const steps = section.match(/^\d+\. .*/gm)!;
  const blocks = new Guide('docs/operate/upgrades.md', 'Roll back').rest;
  if (steps.length !== blocks.length) throw new Error('each step needs one block of commands');
  const master = await cluster.master();
  for (const [i, step] of steps.entries()) {
    if (step.includes('each standby member')) {
      await untilVoters(cluster, master, cluster.nodes.length - standby.length);
      for (const { id, peerPort } of standby)
        await machines.require(master, blocks[i]!.trim().replace('ID=HOST:PORT', `${id}=127.0.0.1:${peerPort}`));
      continue;
    }
    const others = /on each machine/i.test(step) ? cluster.nodes.filter((node) => node !== master) : [];
    for (const node of [...others, master])
      for (const command of commandsIn(blocks[i]!)) await machines.follow(node, command, old);
  }
}

async function untilVoters(cluster: ProcessCluster, master: ProcessNode, count: number): Promise<void> {
  await until('all nodes to vote', async () => {
    const response = await cluster.ask(master, '/api/v1/members').catch(() => null);
    const { members = [] } = (response?.ok === true ? await response.json() : {}) as Partial<MembersAnswer>;
    return members.filter(({ part, alive }) => part === 'voter' && alive).length === count;
  });
}

/** A broker with one of everything, including a backlog for a linked broker that is away. */
async function startFilled(t: Test): Promise<{ machines: Machines; data: RollbackData; node: ProcessNode }> {
  const machines = await Machines.start(t);
  const node = machines.cluster.nodes[0]!;
  await machines.applySettings(strictPolicy);
  const data = new RollbackData(machines.cluster);
  await data.fill();
  await data.fillKeys();
  const backlog = { queue: '/topic/branch', forLinks: ['lyon'], timestamp: 1, envelope: 6, headers: '', body: 'far' };
  const file = join(machines.cluster.directory, 'backlog.jsonl');
  writeFileSync(file, `${JSON.stringify(backlog)}\n`);
  await machines.require(node, `lockstep import ${file} --partial`);
  return { machines, data, node };
}

async function checkRolledBack(t: Test, { cluster }: Machines, data: RollbackData, version: string): Promise<void> {
  await cluster.settled();
  for (const node of cluster.nodes) t.equal((await cluster.status(node))?.version, version);
  await data.check(t);
  const backup = await (await cluster.ask(cluster.nodes[0]!, '/api/v1/backup')).text();
  t.match(backup, /"forLinks":\["lyon"\].*"body":"far"/, 'the backlog for a linked broker');
  t.match(backup, /"queue":"\/queue\/later".*"body":"later"/, 'the delayed message');
}

t.test(`the steps lead back to ${newestRelease}, with one of everything`, async (t) => {
  const old = await buildReleased(newestRelease);
  const { machines, data } = await startFilled(t);
  await rollBack(machines, old);
  await checkRolledBack(t, machines, data, newestRelease);
  await data.checkKeys(t);
  t.match(
    await (await machines.cluster.ask(machines.cluster.nodes[0]!, '/api/v1/settings')).text(),
    'strictGroupOrder',
  );
});

/** Returns the client when the broker has confirmed the frames. */
async function say(t: Test, { stompPort }: ProcessNode, frames: string): Promise<RawClient> {
  const client = await RawClient.connected(stompPort);
  t.teardown(() => client.drop());
  client.say(`${frames}SEND\ndestination:/queue/other\nreceipt:said\n\n\0`);
  await client.receipt('said');
  return client;
}

/** The hub has the members a to d, of which d has joined later and is the master, and the standby member e. */
async function startHub(t: Test): Promise<{ machines: Machines; d: ProcessNode; e: ProcessNode }> {
  const hub = await ProcessCluster.start({ age: null });
  t.teardown(() => hub.stop(!t.passing()));
  const machines = new Machines(hub);
  const addressOf = ({ id, peerPort }: ProcessNode): string => `${id}=127.0.0.1:${peerPort}`;
  const d = await hub.join('d');
  await machines.require(hub.nodes[0]!, `lockstep members add ${addressOf(d)}`);
  await untilVoters(hub, d, 4);
  await machines.require(d, 'lockstep transfer d');
  // The last step of the guide's "Add a fourth node".
  const members = hub.nodes.map(addressOf).join();
  for (const node of hub.nodes) Object.assign(node, { flags: ['--members', members] });
  const e = await hub.join('e');
  Object.assign(e, { flags: ['--members', `${members},${addressOf(e)}`] });
  await machines.require(d, `lockstep members add ${addressOf(e)} --standby`);
  return { machines, d, e };
}

if (!isShortRun)
  t.test(`the steps lead back to ${newestRelease} for a hub with a fourth node and a standby member`, async (t) => {
    const { machines, d, e } = await startHub(t);
    const config = JSON.stringify({
      links: [{ name: 'hub', uri: machines.cluster.uriOf(d), duplex: true }],
      destinations: [{ match: '/queue/prices', topics: ['/topic/prices'] }],
    });
    const branch = await ProcessCluster.start({ nodes: 1, flags: ['--broker', 'lyon'], config, age: null });
    t.teardown(() => branch.stop(!t.passing()));
    const lyon = branch.nodes[0]!;
    const untilLinked = (): Promise<unknown> =>
      until('the link', async () => /lyon.* up /.test(await machines.require(d, 'lockstep links')));
    await untilLinked();
    await branch.kill(lyon, 'SIGTERM');
    await say(t, d, 'SEND\ndestination:/topic/prices\n\nbefore\0SEND\ndestination:/queue/job\n\njob\0');
    const subscribe = 'SUBSCRIBE\nid:0\ndestination:/queue/job\nack:client\n\n\0';
    const worker = await say(t, d, subscribe);
    const { headers } = await worker.frame('MESSAGE');
    worker.say(`NACK\nid:${headers['ack']}\naction:delay\ndelay:3600000\nreceipt:failed\n\n\0`);
    await worker.receipt('failed');

    await rollBack(machines, await buildReleased(newestRelease), [e]);
    t.match(await machines.require(d, 'lockstep members'), /^e +standby/m);
    await t.resolves((await say(t, d, subscribe)).frame('MESSAGE'), 'the job does not wait for its retry');
    await say(t, d, 'SEND\ndestination:/topic/prices\n\ntoo early\0');
    branch.revive(lyon);
    await untilLinked();
    await say(t, d, 'SEND\ndestination:/topic/prices\n\nafter\0');
    const reader = await say(t, lyon, 'SUBSCRIBE\nid:0\ndestination:/queue/prices\n\n\0');
    await reader.frameWhere('the last message', ({ body }) => String(body) === 'after');
    const bodies = reader.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => String(body));
    t.same(bodies, ['before', 'after'], 'only a producer that starts before the last step loses a message');
  });

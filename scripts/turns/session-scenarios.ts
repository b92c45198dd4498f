import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { ProcessCluster, RawClient, until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import type { LoadClient } from '../growth/load-client.ts';
import { inBatches, send, subscriber } from './clients.ts';
import { ask, depth, password, patienceMs, persistent } from './stage.ts';
import type { Stage, TurnScenario } from './stage.ts';

async function subscribeMany({ amount }: Stage, { stompPort }: ProcessNode, login = ''): Promise<LoadClient[]> {
  return inBatches(amount(9500), async (i) =>
    subscriber(stompPort, '', `destination:/queue/q${i % 1000}\nack:client`, login),
  );
}

/** Changes these keys of the configuration file, and makes the master read it. */
async function reconfigure({ cluster, master }: Stage, changes: object): Promise<void> {
  const file = join(cluster.directory, 'lockstep.yaml');
  const config = JSON.parse(await readFile(file, 'utf8')) as object;
  await writeFile(file, JSON.stringify({ ...config, ...changes }));
  await ask(master, 'POST', 'reload');
}

const users = [{ name: 'u', password, groups: ['all'] }];
const rights = { read: ['all'], write: ['all'], admin: ['all'] };

const access: TurnScenario = {
  name: 'access',
  what: 'changed and then revoked permissions of 9,500 clients',
  config: { users, permissions: [{ match: '>', ...rights }], admin: { anonymous: true } },
  prepare: async (stage) => {
    const all = await subscribeMany(stage, stage.master, 'login:u\npasscode:secret\n');
    return async () => {
      await reconfigure(stage, { permissions: [{ match: '/queue/>', ...rights }] });
      await reconfigure(stage, { permissions: [{ match: '/topic/>', ...rights }] });
      await until('the clients to be disconnected', () => all.every(({ hasEnded }) => hasEnded), patienceMs);
    };
  },
};

async function transfer({ cluster, master }: Stage, to: ProcessNode): Promise<void> {
  await ask(master, 'POST', 'transfer', { to: to.id });
  await until('the new master', async () => (await cluster.settled()) === to, patienceMs);
}

const attach: TurnScenario = {
  name: 'attach',
  what: 'a node with 9,500 clients attaches to a new master',
  prepare: async (stage) => {
    const [slave, next] = stage.slaves;
    await subscribeMany(stage, slave!);
    return async () => transfer(stage, next!);
  },
};

const retry: TurnScenario = {
  name: 'retry',
  what: 'a million dead letters return to their queue',
  config: { destinations: [{ match: '/queue/full', maxMessages: 1, whenFull: 'dead-letter' }] },
  prepare: async (stage) => {
    const { master, amount } = stage;
    const count = amount(1_000_000);
    await send(master.stompPort, count, () => `destination:/queue/full\n${persistent}`);
    await until('the dead letters', async () => (await depth(master, '/queue/full')) <= 1, patienceMs);
    await reconfigure(stage, { destinations: [] });
    return async () => {
      await ask(master, 'POST', 'retry');
      await until(
        'the dead letters to return',
        async () => (await depth(master, '/queue/full')) >= count - 1,
        patienceMs,
      );
    };
  },
};

const install: TurnScenario = {
  name: 'install',
  what: 'a slave that was suspended receives a snapshot of a million messages',
  config: { journal: { segmentBytes: '1MiB', snapshotBytes: '16MiB' } },
  prepare: async ({ cluster, master, slaves, amount }) => {
    const count = amount(1_000_000);
    const slave = slaves[0]!;
    cluster.signal(slave, 'SIGSTOP');
    await send(master.stompPort, count, (i) => `destination:/queue/s${i % 10}\n${persistent}`);
    return async () => {
      cluster.signal(slave, 'SIGCONT');
      await until(
        'the messages of the slave',
        async () => (await depth(slave, '/queue/s0')) === count / 10,
        patienceMs,
      );
    };
  },
};

const link: TurnScenario = {
  name: 'link',
  what: 'a link with consumers for 1,000 queues reconnects',
  prepare: async ({ cluster, master, amount }) => {
    const uri = `failover:(${cluster.nodes.map(({ stompPort }) => `tcp://127.0.0.1:${stompPort}`).join(',')})`;
    const config = JSON.stringify({ links: [{ name: 'near', uri, duplex: true }] });
    const far = await ProcessCluster.start({ nodes: 1, config, flags: ['--broker', 'far'] });
    const node = far.nodes[0]!;
    const count = amount(1000);
    const wanted = async (): Promise<void> => {
      const consumer = await RawClient.connected(node.stompPort);
      for (let i = 0; i < count; i++) consumer.say(`SUBSCRIBE\nid:${i}\ndestination:/queue/w${i}\nreceipt:${i}\n\n\0`);
      await consumer.receipt(String(count - 1));
      await send(master.stompPort, count, (i) => `destination:/queue/w${i}\n${persistent}`);
      await until('the messages to leave', async () => (await depth(master, `/queue/w${count - 1}`)) === 0, patienceMs);
    };
    await wanted();
    return async () => {
      await far.kill(node);
      far.revive(node);
      await far.settled();
      await wanted();
      await far.stop();
    };
  },
};

export const sessionScenarios: readonly TurnScenario[] = [access, attach, retry, install, link];

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { Worker } from 'node:worker_threads';

import { Authority, RawClient, until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import type { LoadClient } from '../growth/load-client.ts';
import { inBatches, send, subscriber } from './clients.ts';
import { ask, drop, password, patienceMs, persistent } from './stage.ts';
import type { Stage, TurnScenario } from './stage.ts';

const connect = 'CONNECT\naccept-version:1.2\nhost:h\n\n\0';

/** Returns the measured part: the event, while another client of the master waits for one receipt after the other. */
async function withBystander({ master }: Stage, event: () => Promise<unknown>): Promise<() => Promise<string>> {
  const worker = new Worker(new URL('bystander-worker.js', import.meta.url), { workerData: master.stompPort });
  await once(worker, 'message');
  return async () => {
    worker.postMessage('start');
    try {
      await event();
      worker.postMessage('stop');
      const [longestMs] = (await once(worker, 'message')) as [number];
      return `others wait up to ${longestMs.toFixed(0)} ms`;
    } finally {
      await worker.terminate();
    }
  };
}

/** The CPU time of the node's main thread during the event, milliseconds. Linux. */
async function cpuMsOf(node: ProcessNode, event: () => Promise<unknown>): Promise<number> {
  const pid = node.process!.pid!;
  const read = (): number => Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1'), 10) / 1e6;
  const before = read();
  await event();
  return read() - before;
}

async function fillQueues({ master, amount }: Stage): Promise<number> {
  const count = amount(100_000);
  await send(master.stompPort, count, (i) => `destination:/queue/orders.${i}\n${persistent}`);
  return count;
}

async function subscribeToAll({ stompPort }: ProcessNode, count: number): Promise<LoadClient> {
  const client = await subscriber(stompPort, '', 'destination:/queue/orders.*\nack:auto');
  await until('all messages', () => client.messages === count, patienceMs);
  return client;
}

const pattern: TurnScenario = {
  name: 'pattern',
  what: 'a client of a slave subscribes to 100,000 queues, empties them, and unsubscribes',
  prepare: async (stage) => {
    const count = await fillQueues(stage);
    return withBystander(stage, async () => {
      const client = await subscribeToAll(stage.slaves[0] ?? stage.master, count);
      await client.request('UNSUBSCRIBE\nid:0\n\n\0');
      drop([client]);
    });
  },
};

const patternAttach: TurnScenario = {
  name: 'pattern-attach',
  what: 'a node with a subscription to 100,000 queues attaches to a new master',
  prepare: async (stage) => {
    const { cluster, master, slaves } = stage;
    const count = await fillQueues(stage);
    const client = await subscriber(slaves[0]!.stompPort, '', 'destination:/queue/orders.*\nack:client');
    const last = `queues/${encodeURIComponent(`/queue/orders.${'9'.repeat(String(count - 1).length)}`)}`;
    await until(
      'the last consumer',
      async () => (await ask(master, 'GET', last)).includes('"consumers":1'),
      patienceMs,
    );
    return async () => {
      await ask(master, 'POST', 'transfer', { to: slaves[1]!.id });
      await until(
        'the consumers',
        async () => (await ask(await cluster.settled(), 'GET', last)).includes('"consumers":1'),
        patienceMs,
      );
      drop([client]);
    };
  },
};

const connects: TurnScenario = {
  name: 'connect',
  what: '9,000 connected clients send CONNECT together',
  config: { limits: { connections: 20_000, connectMs: '300s' } },
  prepare: async (stage) => {
    const { cluster, master, amount } = stage;
    const all = await inBatches(amount(9000), () => RawClient.open(master.stompPort));
    await until('the connections', async () => (await cluster.status(master))?.connections === all.length, patienceMs);
    return withBystander(stage, async () => {
      for (const client of all) client.say(connect);
      await until('CONNECTED', () => all.every((client) => client.count('CONNECTED') === 1), patienceMs);
    });
  },
};

const leave: TurnScenario = {
  name: 'leave',
  what: '10,000 clients that hold a message leave together',
  prepare: async (stage) => {
    const { cluster, master, amount } = stage;
    const count = amount(10_000);
    await send(master.stompPort, count, () => `destination:/queue/q\n${persistent}`);
    const all = await inBatches(count, async () =>
      subscriber(master.stompPort, '', 'destination:/queue/q\nack:client\nprefetch-count:1'),
    );
    return withBystander(stage, async () => {
      drop(all);
      await until('the disconnects', async () => (await cluster.status(master, 5000))?.connections === 1, patienceMs);
    });
  },
};

const tls: TurnScenario = {
  name: 'tls',
  what: '1,600 TLS clients connect together',
  // All clients share one thread, which needs more time for their handshakes than the node.
  config: { limits: { connectMs: '300s' } },
  prepare: async (stage) => {
    const { cluster, amount } = stage;
    const { cert, key, ca } = await (await Authority.create('clients')).certify(cluster.directory, 'host');
    const config = JSON.parse(await readFile(join(cluster.directory, 'lockstep.yaml'), 'utf8')) as object;
    await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
    for (const node of cluster.nodes) {
      const listeners = [{ stomp: `127.0.0.1:${node.stompPort}` }, { stomps: `127.0.0.1:${node.wsPort}` }];
      const admin = { listen: `127.0.0.1:${node.adminPort}` };
      await writeFile(`${node.data}.yaml`, JSON.stringify({ ...config, tls: { cert, key }, listeners, admin }));
      cluster.revive(node, ['--config', `${node.data}.yaml`], true);
    }
    const master = await cluster.settled();
    const secureContext = createSecureContext({ ca: await readFile(ca) });
    const open = async (): Promise<void> => {
      const socket = connectTls({ host: '127.0.0.1', port: master.wsPort, secureContext });
      socket.write(connect);
      await once(socket, 'data');
      socket.on('error', () => {});
    };
    return withBystander({ ...stage, master }, async () => Promise.all(Array.from({ length: amount(1600) }, open)));
  },
};

const backup: TurnScenario = {
  name: 'backup',
  what: 'a backup of 300,000 messages',
  prepare: async ({ master, amount }) => {
    await send(master.stompPort, amount(300_000), () => `destination:/queue/q\n${persistent}`);
    return async () => `${(await ask(master, 'GET', 'backup')).split('\n').length - 3} messages`;
  },
};

const longLists: TurnScenario = {
  name: 'long-lists',
  what: 'complete lists of 100,000 queues and 30,000 topics, and ten of the queues for a user with few rights',
  config: {
    limits: { subscriptions: 30_000 },
    users: ['all', 'few'].map((name) => ({ name, password, groups: [name] })),
    permissions: [
      { match: '/queue/few.>', read: ['all', 'few'], write: ['all'] },
      { match: '>', read: ['all'], write: ['all'], admin: ['all'] },
    ],
  },
  login: 'all:secret',
  prepare: async ({ master, slaves, amount }) => {
    const login = 'login:all\npasscode:secret\n';
    await send(master.stompPort, amount(100_000), (i) => `destination:/queue/${i < 10 ? 'few' : 'q'}.${i}`, login);
    const topics = Array.from(
      { length: amount(30_000) - 1 },
      (_, i) => `SUBSCRIBE\nid:t${i}\ndestination:/topic/t${i}\n\n\0`,
    );
    const client = await subscriber((slaves[0] ?? master).stompPort, '', 'destination:/topic/t', login);
    client.say(`${topics.join('')}SEND\ndestination:/topic/t\n\n\0`);
    await until('the subscriptions', () => client.messages === 1, patienceMs);
    const list = async (user: string, path: string): Promise<string> => {
      const headers = { authorization: `Basic ${btoa(`${user}:secret`)}` };
      let rows: unknown[] = [];
      const cpuMs = await cpuMsOf(master, async () => {
        rows = (await (await fetch(`http://127.0.0.1:${master.adminPort}/api/v1/${path}`, { headers })).json()) as [];
      });
      return `${rows.length} ${path} in ${cpuMs.toFixed(0)} ms of CPU`;
    };
    return async () =>
      [
        await list('all', 'queues'),
        await list('few', 'queues'),
        await list('all', 'topics'),
        await list('all', 'subscriptions'),
      ].join(', ');
  },
};

const permissions: TurnScenario = {
  name: 'permissions',
  what: '50,000 SENDs that match the last of 2,000 permission entries',
  config: {
    users: [{ name: 'u', password, groups: ['all'] }],
    permissions: Array.from({ length: 2000 }, (_, i) => ({ match: `/queue/team${i}.>`, write: ['all'] })),
    admin: { anonymous: true },
  },
  prepare: async ({ master, amount }) => {
    const count = amount(50_000);
    const sendAll = async (): Promise<void> =>
      send(master.stompPort, count, () => 'destination:/queue/team1999.q', 'login:u\npasscode:secret\n');
    return async () => `${(((await cpuMsOf(master, sendAll)) * 1000) / count).toFixed(0)} µs of CPU for a SEND`;
  },
};

const heldMessages: TurnScenario = {
  name: 'held-messages',
  what: '5,000 transactions acknowledge one of 65,000 unacknowledged messages each',
  prepare: async ({ master, amount }) => {
    const [count, transactions] = [amount(65_000), amount(5000)];
    await send(master.stompPort, count, () => `destination:/queue/q\n${persistent}`);
    const client = await RawClient.connected(master.stompPort);
    client.say('SUBSCRIBE\nid:0\ndestination:/queue/q\nack:client-individual\nprefetch-count:65000\n\n\0');
    await until('all messages', () => client.frames.length > count, patienceMs);
    const frames = client.frames
      .slice(count / 2, count / 2 + transactions)
      .map(
        ({ headers }) =>
          `BEGIN\ntransaction:t\n\n\0ACK\nid:${headers['ack']!}\ntransaction:t\n\n\0COMMIT\ntransaction:t\nreceipt:c\n\n\0`,
      );
    const commitAll = async (): Promise<void> => {
      client.say(frames.join(''));
      await until('the receipts', () => client.frames.length > count + transactions, patienceMs);
    };
    return async () => `${(((await cpuMsOf(master, commitAll)) * 1000) / transactions).toFixed(0)} µs of CPU for one`;
  },
};

const delayed: TurnScenario = {
  name: 'delayed',
  what: 'a million delayed messages arrive at a queue with a consumer',
  prepare: async ({ master, amount }) => {
    const client = await subscriber(master.stompPort, '', 'destination:/queue/q');
    return async () => {
      await send(master.stompPort, amount(1_000_000), () => 'destination:/queue/q\nAMQ_SCHEDULED_DELAY:3600000');
      await send(master.stompPort, 1, () => 'destination:/queue/q');
      await until('the message without a delay', () => client.messages === 1, patienceMs);
    };
  },
};

const hungSubscriber: TurnScenario = {
  name: 'hung-subscriber',
  what: '700,000 empty messages for a topic subscriber that acknowledges none',
  prepare: async ({ master, amount }) => {
    const client = await subscriber(master.stompPort, '', 'destination:/topic/t\nack:client');
    const producer = await RawClient.connected(master.stompPort);
    return async () => {
      const frame = 'SEND\ndestination:/topic/t\n';
      producer.say(`${`${frame}\n\0`.repeat(amount(700_000))}${frame}receipt:r\n\n\0`);
      await producer.receipt('r');
      const peak = /VmHWM:\s*(\d+)/.exec(await readFile(`/proc/${master.process!.pid!}/status`, 'latin1'))![1]!;
      return `${client.hasEnded ? 'disconnected' : 'still connected'}, at most ${(Number(peak) / 1024).toFixed(0)} MiB resident`;
    };
  },
};

export const scaleScenarios: readonly TurnScenario[] = [
  pattern,
  patternAttach,
  connects,
  leave,
  tls,
  backup,
  longLists,
  permissions,
  heldMessages,
  delayed,
  hungSubscriber,
];

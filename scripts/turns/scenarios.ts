import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { RawClient, until } from '@lockstep/test/harness';

import { inBatches, send, subscriber } from './clients.ts';
import { ask, depth, drop, patienceMs, persistent } from './stage.ts';
import type { Stage, TurnScenario } from './stage.ts';

/** A scenario that fills a queue, and measures an operation on all of its messages. */
function withMessages(name: string, what: string, act: (stage: Stage) => Promise<unknown>, headers = ''): TurnScenario {
  return {
    name,
    what,
    prepare: async (stage) => {
      const { master, amount } = stage;
      await send(master.stompPort, amount(1_000_000), () => `destination:/queue/full\n${persistent}${headers}`);
      return async () => void (await act(stage));
    },
  };
}

const fanOut: TurnScenario = {
  name: 'fan-out',
  what: '500 messages to a topic with 1,000 durable subscribers',
  prepare: async ({ master, amount }) => {
    const all = await inBatches(amount(1000), async (i) =>
      subscriber(master.stompPort, `c${i}`, 'destination:/topic/t\nactivemq.subscriptionName:s\nack:auto'),
    );
    return async () => {
      await send(master.stompPort, 500, () => `destination:/topic/t\n${persistent}`);
      await until('all messages', () => all.every(({ messages }) => messages === 500), patienceMs);
      drop(all);
    };
  },
};

const plainFanOut: TurnScenario = {
  name: 'plain-fan-out',
  what: '500 messages to a topic with 1,000 plain subscribers',
  prepare: async ({ master, amount }) => {
    const all = await inBatches(amount(1000), async () => subscriber(master.stompPort, '', 'destination:/topic/t'));
    return async () => {
      await send(master.stompPort, 500, () => 'destination:/topic/t');
      await until('all messages', () => all.every(({ messages }) => messages === 500), patienceMs);
      drop(all);
    };
  },
};

const virtualTopic: TurnScenario = {
  name: 'virtual-topic',
  what: '500 messages to a virtual topic with 1,000 queues without consumers',
  prepare: async ({ master, amount }) => {
    const count = amount(1000);
    const consumer = (i: number): string => `destination:/queue/Consumer.${i}.VirtualTopic.t`;
    drop(await inBatches(count, async (i) => subscriber(master.stompPort, '', consumer(i))));
    return async () => {
      await send(master.stompPort, 500, () => `destination:/topic/VirtualTopic.t\n${persistent}`);
      await until(
        'the last queue',
        async () => (await depth(master, `/queue/Consumer.${count - 1}.VirtualTopic.t`)) === 500,
        patienceMs,
      );
    };
  },
};

const composite: TurnScenario = {
  name: 'composite',
  what: '500 messages to 500 queues each, by one destination',
  prepare: async ({ master, amount }) => {
    const all = Array.from({ length: amount(500) }, (_, i) => `/queue/c${i}`).join(',');
    return async () => send(master.stompPort, 500, () => `destination:${all}\n${persistent}`);
  },
};

const wildcard: TurnScenario = {
  name: 'wildcard',
  what: 'a consumer subscribes to a pattern of 1,000 queues with 100 messages each',
  prepare: async ({ master, amount }) => {
    const queues = amount(1000);
    await send(master.stompPort, queues * 100, (i) => `destination:/queue/w.${i % queues}\n${persistent}`);
    return async () => {
      const client = await subscriber(master.stompPort, '', 'destination:/queue/w.>\nack:auto');
      await until('all messages', () => client.messages === queues * 100, patienceMs);
      drop([client]);
    };
  },
};

const disconnect: TurnScenario = {
  name: 'disconnect',
  what: '9,500 clients with one subscription each disconnect at once',
  prepare: async ({ master, amount, cluster }) => {
    const all = await inBatches(amount(9500), async (i) =>
      subscriber(master.stompPort, '', `destination:/queue/q${i % 100}\nack:client`),
    );
    return async () => {
      drop(all);
      await until(
        'the broker to notice the disconnects',
        async () => (await cluster.status(master, 5000))?.connections === 0,
      );
    };
  },
};

const consumers: TurnScenario = {
  name: 'consumers',
  what: '100,000 messages to a queue with 1,000 consumers',
  prepare: async ({ master, amount }) => {
    const count = amount(100_000);
    const all = await inBatches(1000, async () => subscriber(master.stompPort, '', 'destination:/queue/q\nack:auto'));
    return async () => {
      await send(master.stompPort, count, () => `destination:/queue/q\n${persistent}`);
      await until('all messages', () => all.reduce((sum, { messages }) => sum + messages, 0) === count, patienceMs);
      drop(all);
    };
  },
};

const transaction: TurnScenario = {
  name: 'transaction',
  what: 'a transaction of 10,000 SENDs, ten times',
  prepare: async ({ master, amount }) => {
    const one = `SEND\ntransaction:t\ndestination:/queue/q\n${persistent}\n\nx\0`;
    const whole = `BEGIN\ntransaction:t\n\n\0${one.repeat(amount(10_000) - 2)}COMMIT\ntransaction:t\nreceipt:R\n\n\0`;
    return async () => {
      const producer = await RawClient.connected(master.stompPort);
      for (let i = 0; i < 10; i++) {
        await producer.pour(whole.replace('receipt:R', `receipt:${i}`));
        await producer.receipt(String(i));
      }
      producer.drop();
    };
  },
};

const unsubscribe: TurnScenario = {
  name: 'unsubscribe',
  what: 'a durable subscription with a million messages is deleted',
  prepare: async ({ master, amount }) => {
    const durable = 'destination:/topic/t\nactivemq.subscriptionName:s';
    drop([await subscriber(master.stompPort, 'c', durable)]);
    await send(master.stompPort, amount(1_000_000), () => `destination:/topic/t\n${persistent}`);
    return async () => {
      const client = await RawClient.open(master.stompPort);
      client.say('CONNECT\naccept-version:1.2\nhost:h\nclient-id:c\n\n\0');
      client.say('UNSUBSCRIBE\nid:0\nactivemq.subscriptionName:s\nreceipt:u\n\n\0');
      await client.receipt('u');
      client.drop();
    };
  },
};

const expiry: TurnScenario = {
  name: 'expiry',
  what: 'a million messages expire at the same moment',
  prepare: async ({ master, amount }) => {
    const count = amount(1_000_000);
    const expiresMs = Date.now() + 20_000 + count / 10;
    await send(master.stompPort, count, () => `destination:/queue/e\n${persistent}\nexpires:${expiresMs}`);
    return async () =>
      void (await until('the messages to expire', async () => (await depth(master, '/queue/e')) === 0, patienceMs));
  },
};

const reload: TurnScenario = {
  name: 'reload',
  what: 'SIGHUP with 5,000 users and 1,000 clients',
  prepare: async ({ master, cluster, amount }) => {
    const all = await inBatches(1000, async () => subscriber(master.stompPort, '', 'destination:/queue/q'));
    const hash = 'scrypt$ln=14,r=8,p=1$3ys8Fre/8xaEoz3gKx8Bhw$mjg26Cbyo5toGg07tVhb9Iq3oDsPzIiIUrtemOoHflM';
    const users = Array.from({ length: amount(5000) }, (_, i) => `  - { name: u${i}, password: '${hash}' }`);
    const file = join(cluster.directory, 'lockstep.yaml');
    return async () => {
      await writeFile(file, `users:\n${users.join('\n')}\n`);
      await ask(master, 'POST', 'reload');
      drop(all);
    };
  },
};

const lists: TurnScenario = {
  name: 'lists',
  what: 'the lists of the admin API with 5,000 clients and 20,000 queues',
  prepare: async ({ master, amount }) => {
    const clients = amount(5000);
    const all = await inBatches(clients, async (i) => subscriber(master.stompPort, '', `destination:/queue/l${i}`));
    await send(master.stompPort, amount(20_000), (i) => `destination:/queue/m${i}\n${persistent}`);
    return async () => {
      const paths = ['connections', 'subscriptions', 'topics', 'queues', 'queues?limit=100&sort=-depth', 'alarms'];
      for (const path of [...paths, 'connections?limit=100', 'diagnosis']) await ask(master, 'GET', path);
      drop(all);
    };
  },
};

const restart: TurnScenario = {
  name: 'restart',
  what: 'a node with a million messages takes a snapshot, and restarts',
  prepare: async ({ master, cluster, amount }) => {
    const count = amount(1_000_000);
    await send(master.stompPort, count, (i) => `destination:/queue/s${i % 10}\n${persistent}`);
    return async () => {
      await cluster.kill(master);
      cluster.revive(master);
      await cluster.settled();
      await until(
        'the messages of the restarted node',
        async () => (await depth(master, '/queue/s0')) === count / 10,
        patienceMs,
      );
    };
  },
};

const queue = encodeURIComponent('/queue/full');

export const scenarios: readonly TurnScenario[] = [
  fanOut,
  plainFanOut,
  virtualTopic,
  composite,
  wildcard,
  disconnect,
  consumers,
  transaction,
  withMessages('purge', 'a queue with a million messages is purged', async ({ master }) =>
    ask(master, 'DELETE', `queues/${queue}/messages`),
  ),
  withMessages('move', 'a million messages are moved to another queue', async ({ master }) =>
    ask(master, 'POST', `queues/${queue}/move`, { to: '/queue/other' }),
  ),
  unsubscribe,
  expiry,
  reload,
  lists,
  restart,
];

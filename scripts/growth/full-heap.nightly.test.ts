/** Clients fill every use of a small heap at once. The nodes must refuse or close some, live, and let a worker drain. */
import { until } from '@lockstep/test/harness';
import type { ProcessCluster } from '@lockstep/test/harness';
import t from 'tap';

import { withCluster } from '../harness/brokers.ts';
import { frame, LoadClient, range } from '../harness/load-client.ts';
import { askProbe, probeOptions } from '../harness/probe.ts';

const heapMebibytes = 128;
const rounds = 20;
const queuesPerRound = 500;

/** Creates a client that stays, and sends the frames. False: the node has refused or closed it. */
type Ask = (frames: readonly string[]) => Promise<boolean>;

const send = (to: string, ...headers: readonly string[]): string => frame('SEND', `destination:${to}`, ...headers);
const subscribe = (id: number, to: string, ...headers: readonly string[]): string =>
  frame('SUBSCRIBE', `id:${id}`, `destination:${to}`, 'ack:client', ...headers);

/** One round of each use. Each gets a fifth of the heap or more, unless the node refuses it. */
const uses: Readonly<Record<string, (ask: Ask, round: number) => Promise<boolean>>> = {
  subscriptions: (ask, round) => ask(range(0, 300, (i) => subscribe(i, `/queue/idle.${round}.${i}`))),
  deliveries: (ask, round) =>
    ask([
      subscribe(0, `/queue/held.${round}`, 'prefetch-count:4000'),
      ...range(0, 4000, (i) => send(`/queue/held.${round}`, `JMSXGroupID:${i}`)),
    ]),
  topicMessages: (ask, round) =>
    ask([
      subscribe(0, `/topic/${round}.*`, 'prefetch-count:1'),
      ...range(0, 2000, (i) => send(`/topic/${round}.${i}`)),
    ]),
  transactions: (ask) =>
    ask([frame('BEGIN', 'transaction:t'), ...range(0, 3000, () => send('/queue/never', 'transaction:t'))]),
  connections: async (ask) =>
    (await Promise.all(range(0, 150, () => ask([subscribe(0, '/topic/none')])))).every(Boolean),
};

async function fillAndDrain(cluster: ProcessCluster): Promise<readonly number[]> {
  const master = await cluster.settled();
  // The master does not know what the clients of a slave have taken when it admits the queues.
  const node = cluster.nodes.find((one) => one !== master) ?? master;
  const clients: LoadClient[] = [];
  const connect = (port: number): LoadClient => clients[clients.push(new LoadClient(port)) - 1]!;
  const request = (client: LoadClient, frames: readonly string[]): Promise<boolean> =>
    client.request(frames.join('')).then(
      () => true,
      () => false,
    );
  try {
    const [producer, worker] = [connect(master.stompPort), connect(master.stompPort)];
    await producer.request(range(0, 1000, () => send('/queue/work')).join(''));
    const open = new Map(Object.entries(uses));
    for (let round = 0; round < rounds; round++) {
      for (const [name, use] of open)
        if (!(await use((frames) => request(connect(node.stompPort), frames), round))) open.delete(name);
    }
    const queuesOf = (round: number): string[] => range(0, queuesPerRound, (i) => send(`/queue/q.${round}.${i}`));
    let filled = 0;
    while (await request(producer, queuesOf(filled))) filled++;
    const weigh = (): Promise<number[]> => Promise.all(cluster.nodes.map(async (one) => askProbe(one, 'heap')));
    const full = await weigh();
    await worker.request(frame('SUBSCRIBE', 'id:0', 'destination:/queue/work'));
    await until('the drained queue', () => worker.messages === 1000);
    await worker.request(frame('SUBSCRIBE', 'id:1', 'destination:/queue/q.>'));
    await until('the drained queues', () => worker.hasEnded || worker.messages >= 1000 + filled * queuesPerRound);
    // This rejects with the node's ERROR if the worker was closed.
    await worker.request(frame('UNSUBSCRIBE', 'id:0'));
    return [...full, ...(await weigh())];
  } finally {
    for (const client of clients) client.drop();
  }
}

for (const nodes of [1, 3]) {
  t.test(`a broker of ${nodes} survives clients that fill all shares of the heap`, async (t) => {
    const launch = { nodeOptions: [...probeOptions, `--max-old-space-size=${heapMebibytes}`] };
    for (const bytes of await withCluster({ nodes, launch, isPatient: true }, fillAndDrain))
      t.ok(bytes < 0.85 * heapMebibytes * 2 ** 20, `${Math.round(bytes / 2 ** 20)} MiB leave room for garbage`);
  });
}

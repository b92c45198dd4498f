import { until } from '../../harness/index.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { measureSilences } from '../../history/silence-rules.ts';
import { Producer } from '../clients/producer.ts';
import { awaitMaster, pauseBetween, pickNode } from './nemesis.ts';
import type { Arena } from './nemesis.ts';

/** The default of `cluster.lease`, which the brokers of these runs keep. */
const leaseMs = 10_000;
/** The pace of each producer. The rule needs receipts at much shorter intervals than the lease. */
const paceMs = 250;
/** The worker at the silent node can hold only this many messages, so the other workers must get the rest. */
const prefetch = 2;

/**
 * Suspends a node for about a lease, counted from the moment when the other nodes confirm messages again. Each node has
 * a producer and a worker of a new queue, and the rule `idleWorkers` checks that the workers at the healthy nodes go on.
 */
export async function silence(arena: Arena): Promise<string> {
  const { system, random, run } = arena;
  const { clients, history } = run;
  const channel = `silence${history.events.length}`;
  const queue = { destination: `/queue/chaos-${channel}`, channel };
  const workers = system.places.map((place) =>
    clients.consume({ name: `${channel}.worker.${place.node}`, ...queue, prefetch }, clients.at(place)),
  );
  const producerAt = (node: string): string => `${channel}.producer.${node}`;
  const producers = system.places.map((place) => {
    const plan = { name: producerAt(place.node), ...queue, paceMs, first: 0 };
    return clients.add(new Producer(clients.at(place), plan));
  });
  // A node may end some time after an earlier fault. The other nodes would then have no majority.
  const hasLostNode = (): boolean => system.nodes.some((node) => !node.isUp());
  try {
    await until('a message for each worker', () => hasLostNode() || workers.every(({ deliveries }) => deliveries > 0));
    const node = await pickNode(arena);
    const victim = (await awaitMaster(system)) === node.id ? `the master ${node.id}` : node.id;
    if (hasLostNode()) return 'no silence, because a node has ended';
    const healthy = system.places.filter((place) => place.node !== node.id).map((place) => producerAt(place.node));
    node.signal('SIGSTOP');
    const began = history.events.length;
    history.add({ type: 'silenceBegan', node: node.id, channel, producers: healthy, leaseMs });
    try {
      await until(
        'a receipt from each healthy node',
        () => hasLostNode() || healthy.every((producer) => hasNewReceipt(history.events.slice(began), producer)),
      );
      await pauseBetween(random, 0.8 * leaseMs, 1.2 * leaseMs);
    } finally {
      history.add({ type: 'silenceEnded' });
      if (node.isUp()) node.signal('SIGCONT');
    }
    const { idleMs } = measureSilences(history.events).at(-1)!;
    return `silence of ${victim}: the other workers waited ${Math.round(idleMs)} ms`;
  } finally {
    for (const producer of producers) producer.stop();
  }
}

/** Whether a message of the producer was both sent and confirmed within these events. */
function hasNewReceipt(events: readonly HistoryEvent[], producer: string): boolean {
  const sent = new Set(events.flatMap((event) => (event.type === 'sent' ? [event.id] : [])));
  return events.some(
    (event) => event.type === 'confirmed' && sent.has(event.id) && event.id.startsWith(`${producer}-`),
  );
}

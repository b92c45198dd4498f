import type { SimRandom } from '../../harness/index.ts';
import { AutoRounds } from '../clients/auto-rounds.ts';
import type { Clients } from '../clients/clients.ts';
import { Connection } from '../clients/connection.ts';
import type { Consumer, Source } from '../clients/consumer.ts';
import { idOf } from '../clients/message-body.ts';
import { installedPrograms, ProgramClient } from '../clients/program-client.ts';
import { Relay } from '../clients/relay.ts';
import { StreamClients } from '../clients/stream-clients.ts';
import { topicChannel } from '../../history/history.ts';
import { monotonicMs } from '../timed-history.ts';
import type { Place } from '../systems/system.ts';

export interface FeatureOptions {
  /** The time between two messages of a producer. */
  readonly paceMs: number;
  readonly random: SimRandom;
  /** The nodes behind a link. */
  readonly linked: readonly Place[] | null;
}

/** Adds clients for every feature that the broker has. */
export async function addFeatureClients(clients: Clients, { paceMs, random, linked }: FeatureOptions): Promise<void> {
  const { context } = clients;
  const { has } = context.dialect;
  // Each run has its own names, because another broker may keep its data.
  const run = Math.round(monotonicMs()).toString(36);
  const queue = (channel: string): Source => ({ destination: `/queue/chaos-${run}-${channel}`, channel });
  addQueueClients(clients, queue, paceMs);

  const news = { destination: `/topic/chaos-${run}`, channel: 'subscription' };
  if (has.has('durable')) clients.consume({ name: `subscriber-${run}`, ...news, isDurable: true });
  if (has.has('topics')) {
    const topic = { destination: `/topic/plain-${run}`, channel: topicChannel, isTransient: true };
    for (const first of context.places.keys()) addSubscriber(clients, topic.destination, first);
    for (const name of ['t1', 't2']) clients.produce({ name, ...topic, paceMs });
  }
  if (has.has('streams')) clients.add(new StreamClients(context, queue('stream').destination, paceMs));
  if (has.has('dead-letters')) addRejecter(clients, queue('rejected'), paceMs);
  if (linked !== null) {
    clients.consume({ name: 'far', ...queue('linked') }, { ...context, places: linked }, true);
    clients.produce({ name: 'near', ...queue('linked'), paceMs, isUnique: has.has('duplicate-id') });
    clients.expect({ ...queue('linked'), passesOn: 'forwarded' });
  }

  // A topic's messages are for those that have subscribed before.
  await clients.ready();
  if (has.has('durable')) clients.produce({ name: 'news', ...news, paceMs });
  /** Consumes what the consumers with `ack:auto` have left. */
  let collector: Consumer | null = null;
  const collect = (source: Source): void => {
    if (collector === null) collector = clients.consume({ name: 'collector', ...source });
    else collector.add(source);
    clients.expect(source);
  };
  if (has.has('auto')) clients.add(new AutoRounds(context, { run, paceMs, random, collect }));
}

function addQueueClients(clients: Clients, queue: (channel: string) => Source, paceMs: number): void {
  const { context } = clients;
  const { has } = context.dialect;
  const isUnique = has.has('duplicate-id');
  for (const name of ['c1', 'c2']) clients.consume({ name, ...queue('plain') });
  for (const name of ['p1', 'p2']) clients.produce({ name, ...queue('plain'), paceMs });

  for (const name of installedPrograms()) {
    clients.add(new ProgramClient(context, { name, ...queue(name), paceMs }));
    clients.expect(queue(name));
  }

  // More is sent than consumed, so that the master always has something to dispatch.
  const slow = { ...queue('backlog'), isSlow: true, prefetch: 2 };
  for (const name of ['b1', 'b2']) clients.consume({ name, ...slow });
  // This consumer reconnects regularly, and would also get messages from a former master.
  clients.consume({ name: 'b3', ...slow, renewMs: 2500 });
  clients.produce({ name: 'backlog', ...queue('backlog'), paceMs });

  if (has.has('transactions')) {
    const [input, to] = [queue('relay'), ['out1', 'out2'].map(queue)];
    for (const output of to) clients.consume({ name: output.channel, ...output });
    clients.add(new Relay(context, { name: 'relay', first: clients.first, from: input.destination, to }));
    clients.produce({ name: 'in', ...input, paceMs, isUnique });
    clients.expect(input);
  }
  if (isUnique) {
    clients.consume({ name: 'unique-c', ...queue('unique') });
    clients.produce({ name: 'unique', ...queue('unique'), paceMs, isUnique, renewMs: 3000 });
  }
  if (has.has('groups')) {
    for (const name of ['g1', 'g2']) clients.consume({ name, ...queue('groups'), isSlow: true });
    clients.produce({ name: 'grouped', ...queue('groups'), paceMs, groups: 4, isUnique });
  }
  if (has.has('ttl')) {
    clients.consume({ name: 'late', ...queue('expiring'), renewMs: 4000 });
    clients.produce({ name: 'brief', ...queue('expiring'), paceMs, ttlMs: 300 });
  }
}

/** Adds a plain subscriber that stays at its node until the node closes the connection. */
function addSubscriber(clients: Clients, destination: string, first: number): void {
  const { history } = clients.context;
  const connection: Connection = new Connection(clients.context, `listener${first}`, first, {
    isPatient: true,
    begin: () => connection.say(`SUBSCRIBE\nid:0\ndestination:${destination}\nreceipt:subscribed\n\n\0`),
    hear: ({ command, body }, consumer) => {
      if (command === 'RECEIPT') history.add({ type: 'subscribed', consumer, channel: topicChannel });
      else history.add({ type: 'delivered', id: idOf(body), channel: topicChannel, consumer, isMarked: false });
    },
  });
  clients.add(connection);
}

/** Adds a producer, a consumer that makes dead letters of its messages, and a consumer of the dead letters. */
function addRejecter(clients: Clients, { destination, channel }: Source, paceMs: number): void {
  const connection: Connection = new Connection(clients.context, 'rejecter', clients.first, {
    begin: () => connection.say(`SUBSCRIBE\nid:0\ndestination:${destination}\nack:client-individual\n\n\0`),
    hear: ({ headers }) => connection.say(`NACK\nid:${headers['ack']}\naction:dead-letter\n\n\0`),
  });
  clients.add(connection);
  clients.produce({ name: channel, destination, channel, paceMs, isUnique: true, isUnordered: true });
  clients.expect({ destination, channel, passesOn: 'deadLettered' });
  clients.consume({ name: 'dead-letters', destination: '/queue/ActiveMQ.DLQ', channel });
}
